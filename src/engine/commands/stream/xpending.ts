/** Implements XPENDING, which reports the entries that were delivered to a consumer group but not acknowledged. */
import { reportedDeliveryCount } from '#storage/data/stream/delivery.ts';
import { KEY, oneKey, streamCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { LOWEST, StreamId } from '#storage/data/stream/id.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { isIdleFor, replyOwner } from './consumers.ts';
import { readRangeEnd, readRangeStart, replyId } from './id-argument.ts';
import { findGroupOfKey } from './replies.ts';

const start = new StreamId();
const end = new StreamId();

function run(context: CommandContext): void {
  const { args, reply } = context;
  if (args.count !== 3 && (args.count < 6 || args.count > 9)) {
    reply.error(ERRORS.syntax);
    return;
  }
  const hasIdle = args.count > 3 && args.equalsIgnoreCase(3, 'IDLE');
  const minIdleMs = hasIdle ? args.clampedInteger(4) : 0;
  if (minIdleMs === undefined) {
    reply.error(ERRORS.notInteger);
    return;
  }
  const startAt = hasIdle ? 5 : 3;
  const count = args.count > 3 ? readRange(context, startAt) : 0;
  if (count === undefined) return;
  if (!findGroupOfKey(context)) return;
  if (args.count === 3) replyOverview(context);
  else replyPending(context, startAt + 3, count, minIdleMs);
}

/**
 * Parses start, end and count beginning at argument `at`, and returns the count. Writes an error and returns undefined
 * if they are invalid.
 */
function readRange(context: CommandContext, at: number): number | undefined {
  const { args, reply } = context;
  if (at + 2 >= args.count) {
    reply.error(ERRORS.syntax);
    return undefined;
  }
  const count = args.clampedInteger(at + 2);
  if (count === undefined) {
    reply.error(ERRORS.notInteger);
    return undefined;
  }
  if (!readRangeStart(context, at, start) || !readRangeEnd(context, at + 1, end)) return undefined;
  return count;
}

/** Writes the summary: the number of pending entries, their lowest and highest ID, and the count for each consumer. */
function replyOverview({ keyspace, reply }: CommandContext): void {
  const groups = keyspace.streamGroups;
  reply.array(4);
  reply.integer(groups.pendingCount);
  if (groups.pendingCount === 0) {
    reply.null();
    reply.null();
    reply.nullArray();
    return;
  }
  groups.seekPending(LOWEST, false);
  replyId(reply, groups.pendingId);
  groups.seekLastPending();
  replyId(reply, groups.pendingId);
  const at = reply.beginArray();
  let consumers = 0;
  for (let isThere = groups.firstConsumer(); isThere; isThere = groups.nextConsumer()) {
    if (groups.consumerPendingCount === 0) continue;
    consumers++;
    reply.array(2);
    reply.bulkRange(groups.consumerName);
    reply.bulkInteger(groups.consumerPendingCount);
  }
  reply.endArray(at, consumers);
}

/**
 * Writes up to `most` pending entries in the range. If argument `consumerAt` is present, includes only that consumer's
 * entries.
 */
function replyPending(
  context: CommandContext,
  consumerAt: number,
  most: number,
  minIdleMs: number,
): void {
  const { args, keyspace, reply } = context;
  const { streamGroups: groups, nowMs } = keyspace;
  const ofConsumer = consumerAt < args.count;
  const { bytes } = args;
  if (ofConsumer && !groups.findConsumer(bytes, args.start(consumerAt), args.end(consumerAt))) {
    reply.array(0);
    return;
  }
  const at = reply.beginArray();
  let count = 0;
  let isThere = most > 0 && groups.seekPending(start, ofConsumer);
  for (; isThere && count < most; isThere = groups.nextPending()) {
    if (groups.pendingId.compare(end) > 0) break;
    if (!isIdleFor(context, minIdleMs)) continue;
    count++;
    reply.array(4);
    replyId(reply, groups.pendingId);
    replyOwner(context);
    reply.integer(groups.isReleased ? -1 : Math.max(0, nowMs - groups.deliveredAtMs));
    reply.integer(reportedDeliveryCount(groups.deliveryCount));
  }
  reply.endArray(at, count);
}

export const xpending = streamCommand({
  name: 'xpending',
  arity: -3,
  since: '5.0.0',
  summary: 'Reports the entries that were delivered to a consumer group but not acknowledged.',
  complexity:
    'O(log(N) + M), N = pending entries, M = entries scanned; the summary form is O(consumers)',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
  arguments: [
    KEY,
    { name: 'group', type: 'string' },
    {
      name: 'filters',
      type: 'block',
      flags: ['optional'],
      arguments: [
        {
          name: 'min-idle-time',
          since: '6.2.0',
          type: 'integer',
          token: 'IDLE',
          flags: ['optional'],
        },
        { name: 'start', type: 'string' },
        { name: 'end', type: 'string' },
        { name: 'count', type: 'integer' },
        { name: 'consumer', type: 'string', flags: ['optional'] },
      ],
    },
  ],
  tips: ['nondeterministic_output'],
  run,
});
