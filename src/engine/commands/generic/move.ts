/** Implements MOVE, which moves a key to another database. It is not available in cluster mode. */
import { readDatabase } from '#engine/commands/database-argument.ts';
import { genericCommand, KEY, oneKey } from '#engine/commands/define.ts';
import { raise, raiseOn } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

function run(context: CommandContext): void {
  const { args, keyspace, node, reply, session } = context;
  if (node.clusterMode) {
    reply.error(ERRORS.notAllowedInCluster('MOVE'));
    return;
  }
  const database = readDatabase(context, 2);
  if (database === undefined) return;
  if (database === session.database) {
    reply.error(ERRORS.sameObject);
    return;
  }
  const { bytes } = args;
  const [start, end] = [args.start(1), args.end(1)];
  const target = context.keyInDatabase(1, database);
  const mayMove =
    keyspace.find(bytes, start, end) !== 'none' &&
    keyspace.find(target, 0, target.length) === 'none';
  if (mayMove) {
    keyspace.rename(bytes, start, end, target, 0, target.length);
    raise(context, 'move_from');
    raiseOn(context, 'move_to', target);
  }
  reply.integer(mayMove ? 1 : 0);
}

export const move = genericCommand({
  name: 'move',
  arity: 3,
  since: '1.0.0',
  summary:
    'Moves a key to another database unless it already exists there. Not available in cluster mode.',
  complexity: 'O(1)',
  flags: ['write', 'fast'],
  keys: [oneKey(1, ['RW', 'access', 'update'])],
  arguments: [KEY, { name: 'db', type: 'integer' }],
  run,
});
