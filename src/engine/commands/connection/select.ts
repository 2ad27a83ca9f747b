/** Implements SELECT, which switches the connection to another database. Cluster mode has only database 0. */
import { readDatabase } from '#engine/commands/database-argument.ts';
import { connectionCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

function run(context: CommandContext): void {
  const database = readDatabase(context, 1, ERRORS.selectInCluster);
  if (database === undefined) return;
  context.session.select(database);
  context.reply.ok();
}

export const select = connectionCommand({
  name: 'select',
  arity: 2,
  since: '1.0.0',
  summary: 'Switches the connection to another database; cluster mode has only database 0.',
  complexity: 'O(1)',
  flags: ['loading', 'stale', 'fast'],
  arguments: [{ name: 'index', type: 'integer' }],
  run,
});
