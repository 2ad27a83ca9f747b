/** Implements LOLWUT, which returns the server's name and engine version. */
import { serverCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';

function run({ reply, node }: CommandContext): void {
  const { name, version } = node.engine;
  const title = name === 'redis' ? 'Redis' : 'Valkey';
  reply.verbatim('txt', `Holdfast, ${title} ver. ${version}\n`);
}

export const lolwut = serverCommand({
  name: 'lolwut',
  arity: -1,
  since: '5.0.0',
  summary: "Returns the server's name and engine version.",
  complexity: 'O(1)',
  flags: ['readonly', 'fast'],
  categories: ['read'],
  arguments: [{ name: 'version', token: 'VERSION', type: 'integer', flags: ['optional'] }],
  run,
});
