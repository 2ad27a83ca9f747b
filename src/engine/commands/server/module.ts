/** Implements MODULE LIST, which tools send to detect features. Holdfast cannot load modules. */
import { serverCommand } from '#engine/commands/define.ts';
import { helpOf } from '#engine/commands/help.ts';
import type { ReplyWriter } from '#protocol/resp/reply.ts';

/** The Redis modules whose commands are built in. Clients enable features by this version, 2.8.10. */
export const MODULES = [
  { name: 'ReJSON', version: 20_810, group: 'json' },
  { name: 'search', version: 20_810, group: 'search' },
] as const;

function writeModules(reply: ReplyWriter): void {
  reply.array(MODULES.length);
  for (const { name, version } of MODULES) {
    reply.map(2);
    reply.bulkText('name');
    reply.bulkText(name);
    reply.bulkText('ver');
    reply.integer(version);
  }
}

const list = serverCommand({
  name: 'list',
  arity: 2,
  since: '4.0.0',
  summary: 'Returns the built-in modules, JSON and search.',
  complexity: 'O(1)',
  flags: ['admin', 'noscript'],
  categories: ['admin', 'dangerous'],
  tips: ['nondeterministic_output_order'],
  run: ({ reply }) => writeModules(reply),
});

const help = helpOf({
  container: 'module',
  group: 'server',
  since: '5.0.0',
  categories: [],
  lines: ['LIST', '    Return the built-in modules, JSON and search.'],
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
