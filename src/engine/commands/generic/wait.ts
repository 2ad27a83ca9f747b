/**
 * Implements WAIT, which blocks until a given number of replicas have the connection's writes on disk, and returns how
 * many do. Redis counts replicas that have received the writes; a Holdfast replica acknowledges them only once they are
 * on disk.
 */
import { answerOrBlock, timeoutArgument } from '#engine/commands/blocked-command.ts';
import { genericCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { ReplicationWait } from './await-replication.ts';

function run(context: CommandContext): void {
  const { args, reply, node, session } = context;
  if (node.role !== 'master') {
    reply.error(ERRORS.waitOnReplica);
    return;
  }
  const replicas = args.clampedInteger(1);
  if (replicas === undefined) {
    reply.error(ERRORS.notInteger);
    return;
  }
  const timeoutMs = timeoutArgument(context, args, 2);
  if (timeoutMs === undefined) return;
  const copies = { write: session.lastWrite, locals: 0, replicas };
  answerOrBlock(context, new ReplicationWait(copies, answer), timeoutMs);
}

function answer({ reply }: CommandContext, _locals: number, replicas: number): void {
  reply.integer(replicas);
}

export const wait = genericCommand({
  name: 'wait',
  arity: 3,
  since: '3.0.0',
  summary: "Waits until a given number of replicas have this connection's writes on disk.",
  complexity: 'O(1)',
  flags: [],
  categories: ['connection'],
  keys: [],
  scope: 'own-writes',
  arguments: [
    { name: 'numreplicas', type: 'integer' },
    { name: 'timeout', type: 'integer' },
  ],
  tips: ['request_policy:all_shards', 'response_policy:agg_min'],
  run,
});
