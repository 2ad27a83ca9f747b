/** Implements LOLWUT, which returns the server's name and engine version. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';

function run({ reply, node }: CommandContext): void {
  const { name, version } = node.engine;
  const title = name === 'redis' ? 'Redis' : 'Valkey';
  reply.verbatim('txt', `Holdfast, ${title} ver. ${version}\n`);
}

export const lolwut: CommandSpec = {
  name: 'lolwut',
  arity: -1,
  group: 'server',
  since: '5.0.0',
  summary: "Returns the server's name and engine version.",
  complexity: 'O(1)',
  flags: ['readonly', 'fast'],
  categories: ['read'],
  keys: [],
  scope: 'none',
  arguments: [{ name: 'version', token: 'VERSION', type: 'integer', flags: ['optional'] }],
  run,
};
