/** Implements MODULE LIST, which tools send to detect features. Holdfast cannot load modules. */
import { serverCommand } from '#engine/commands/define.ts';
import { helpOf } from '#engine/commands/help.ts';
import { isAtLeast } from '#base/engine-version.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import type { EngineIdentity } from './version.ts';

/** The Redis modules whose commands are built in. */
export const MODULES = [
  { name: 'ReJSON', group: 'json' },
  { name: 'search', group: 'search' },
  { name: 'bf', group: 'bloom' },
] as const;

/** Clients enable features by this number. From Redis 8 on, the modules have the version of the server. */
export function moduleVersionOf({ version }: EngineIdentity): number {
  return isAtLeast(version, '8.0') ? 80_000 : 20_810;
}

function writeModules({ node, reply }: CommandContext): void {
  reply.array(MODULES.length);
  for (const { name } of MODULES) {
    reply.map(2);
    reply.bulkText('name');
    reply.bulkText(name);
    reply.bulkText('ver');
    reply.integer(moduleVersionOf(node.engine));
  }
}

const list = serverCommand({
  name: 'list',
  arity: 2,
  since: '4.0.0',
  summary: 'Returns the built-in modules: JSON, search and Bloom filters.',
  complexity: 'O(1)',
  flags: ['admin', 'noscript'],
  categories: ['admin', 'dangerous'],
  tips: ['nondeterministic_output_order'],
  run: writeModules,
});

const help = helpOf({
  container: 'module',
  group: 'server',
  since: '5.0.0',
  categories: [],
  lines: ['LIST', '    Return the built-in modules: JSON, search and Bloom filters.'],
});

export const modules = serverCommand({
  name: 'module',
  arity: -2,
  since: '4.0.0',
  summary: 'Groups the subcommands that describe modules.',
  complexity: 'varies by subcommand',
  flags: [],
  subcommands: [list, help],
});
