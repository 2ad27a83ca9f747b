/**
 * Implements WAITAOF, which blocks until a given number of replicas, and optionally this member, have the connection's
 * writes on disk. It returns 1 or 0 for this member, and the number of replicas. The transaction log replaces the
 * append-only file and is always enabled.
 */
import { answerOrBlock, timeoutArgument } from '#engine/commands/blocked-command.ts';
import { genericCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { ReplicationWait } from './await-replication.ts';

function run(context: CommandContext): void {
  const { args, reply, node, session } = context;
  const locals = args.clampedInteger(1);
  if (locals === undefined) {
    reply.error(ERRORS.notInteger);
    return;
  }
  if (locals < 0 || locals > 1) {
    reply.error(ERRORS.valueNotBetween(0, 1));
    return;
  }
  const replicas = args.clampedInteger(2);
  if (replicas === undefined || replicas < 0) {
    reply.error(ERRORS.outOfRangePositive);
    return;
  }
  const timeoutMs = timeoutArgument(context, args, 3);
  if (timeoutMs === undefined) return;
  if (node.role !== 'master') {
    reply.error(ERRORS.waitAofOnReplica);
    return;
  }
  const copies = { write: session.lastWrite, locals, replicas };
  answerOrBlock(context, new ReplicationWait(copies, answer), timeoutMs);
}

function answer({ reply }: CommandContext, locals: number, replicas: number): void {
  reply.array(2);
  reply.integer(locals);
  reply.integer(replicas);
}

export const waitaof = genericCommand({
  name: 'waitaof',
  arity: 4,
  since: '7.2.0',
  summary:
    "Waits until the primary and a given number of replicas have this connection's writes on disk.",
  complexity: 'O(1)',
  flags: ['noscript'],
  categories: ['connection'],
  keys: [],
  scope: 'own-writes',
  arguments: [
    { name: 'numlocal', type: 'integer' },
    { name: 'numreplicas', type: 'integer' },
    { name: 'timeout', type: 'integer' },
  ],
  tips: ['request_policy:all_shards', 'response_policy:agg_min'],
  run,
});
