/** Implements MODULE LIST, which tools send to detect features. Holdfast cannot load modules. */
import { helpOf } from '#node/commands/help.ts';
import type { CommandSpec } from '#node/commands/spec.ts';

const SHARED = { group: 'server', since: '4.0.0', keys: [], scope: 'none' } as const;

const list: CommandSpec = {
  ...SHARED,
  name: 'list',
  arity: 2,
  summary: 'Returns an empty list, because Holdfast has no modules.',
  complexity: 'O(1)',
  flags: ['admin', 'noscript'],
  categories: ['admin', 'dangerous'],
  tips: ['nondeterministic_output_order'],
  run: ({ reply }) => reply.array(0),
};

const help = helpOf({
  container: 'module',
  group: 'server',
  since: '5.0.0',
  categories: [],
  lines: ['LIST', '    Return an empty list, because Holdfast has no modules.'],
});

export const modules: CommandSpec = {
  ...SHARED,
  name: 'module',
  arity: -2,
  summary: 'Groups the subcommands that describe modules.',
  complexity: 'varies by subcommand',
  flags: [],
  categories: [],
  subcommands: [list, help],
};
