/** Implements XAUTOCLAIM, which scans a consumer group's pending entries and transfers the idle ones to a consumer. */
import { ByteWriter } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import { KEY, oneKey, optionalToken, streamCommand } from '#engine/commands/define.ts';
import { mayGrow } from '#engine/commands/memory-limits.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { StreamId } from '#storage/data/stream/id.ts';
import { ID_BYTES } from '#storage/data/stream/parts.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import {
  incremented,
  isIdleFor,
  maxPendingChanges,
  useConsumer,
  mayNameConsumer,
} from './consumers.ts';
import { readRangeStart, replyId } from './id-argument.ts';
import { findGroupOfKey, replyEntry } from './replies.ts';

/** The maximum number of pending entries scanned per requested entry. */
const SCANNED_PER_ENTRY = 10;
const DEFAULT_COUNT = 100;
/** Redis rejects higher counts. */
const MAX_COUNT = 2 ** 59;

/** The scan cursor: the lowest pending ID that is still to be checked. */
const next = new StreamId();
const id = new StreamId();

function run(context: CommandContext): void {
  const { args, reply } = context;
  const minIdleMs = args.clampedInteger(4);
  if (minIdleMs === undefined) {
    reply.error(ERRORS.claimIdleTime('XAUTOCLAIM'));
    return;
  }
  if (!readRangeStart(context, 5, next)) return;
  let count = DEFAULT_COUNT;
  let onlyIds = false;
  for (let i = 6; i < args.count; i++) {
    if (i + 1 < args.count && args.equalsIgnoreCase(i, 'COUNT')) {
      const given = Number(args.integer(++i) ?? 0);
      if (given < 1 || given >= MAX_COUNT) {
        reply.error(ERRORS.claimCount);
        return;
      }
      count = given;
    } else if (args.equalsIgnoreCase(i, 'JUSTID')) {
      onlyIds = true;
    } else {
      reply.error(ERRORS.syntax);
      return;
    }
  }
  if (!findGroupOfKey(context) || !mayGrow(context)) return;
  if (!mayNameConsumer(context, 3)) return;
  useConsumer(context, 1, 3);
  claim(context, Math.min(count, maxPendingChanges(context, 2)), minIdleMs, onlyIds);
}

/**
 * Claims up to `most` entries starting at `next`. Writes the next cursor, the claimed entries and the IDs of deleted
 * entries.
 */
function claim(context: CommandContext, most: number, minIdleMs: number, onlyIds: boolean): void {
  const { args, keyspace, reply } = context;
  const { streams, streamGroups: groups, nowMs } = keyspace;
  const { bytes } = args;
  const [start, end] = [args.start(1), args.end(1)];
  const deleted = new ByteWriter(0);
  let claimed = 0;
  let scansLeft = most * SCANNED_PER_ENTRY;
  reply.array(3);
  const at = reply.beginArray();
  let isThere = groups.seekPending(next, false);
  while (isThere && scansLeft-- > 0 && claimed + deleted.length / ID_BYTES < most) {
    id.copyFrom(groups.pendingId);
    if (!streams.find(id)) {
      groups.acknowledge(bytes, start, end, id);
      deleted.view(id.view, 0, ID_BYTES);
    } else if (isIdleFor(context, minIdleMs)) {
      const deliveryCount = onlyIds ? groups.deliveryCount : incremented(groups.deliveryCount);
      if (onlyIds) replyId(reply, id);
      else replyEntry(context);
      groups.assignPending(bytes, start, end, id, nowMs, deliveryCount);
      claimed++;
    }
    next.copyFrom(id);
    isThere = next.increment() && groups.seekPending(next, false);
  }
  reply.endArray(at, claimed);
  if (isThere) next.copyFrom(groups.pendingId);
  else next.setLowest();
  const cursorAt = reply.length;
  replyId(reply, next);
  reply.moveBefore(at, cursorAt);
  reply.array(deleted.length / ID_BYTES);
  for (let from = 0; from < deleted.length; from += ID_BYTES) {
    id.readFrom(viewOf(deleted.bytes), from);
    replyId(reply, id);
  }
}

export const xautoclaim = streamCommand({
  name: 'xautoclaim',
  arity: -6,
  since: '6.2.0',
  summary:
    "Scans a consumer group's pending entries and transfers those that have been idle long enough to a consumer.",
  complexity: 'O(M*log(N)), M = entries scanned, N = pending entries',
  flags: ['write', 'fast'],
  keys: [oneKey(1, ['RW', 'delete'])],
  arguments: [
    KEY,
    { name: 'group', type: 'string' },
    { name: 'consumer', type: 'string' },
    { name: 'min-idle-time', type: 'string' },
    { name: 'start', type: 'string' },
    { name: 'count', type: 'integer', token: 'COUNT', flags: ['optional'] },
    optionalToken('JUSTID'),
  ],
  tips: ['nondeterministic_output'],
  run,
});
