/** Implements XCLAIM, which transfers pending stream entries to another consumer of the group. */
import { MAX_DELIVERY_COUNT } from '#storage/data/stream/delivery.ts';
import { KEY, oneKey, optionalToken, streamCommand } from '#engine/commands/define.ts';
import { mayGrow } from '#engine/commands/memory-limits.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { StreamId } from '#storage/data/stream/id.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { isIdleFor, maxPendingChanges, useConsumer, mayNameConsumer } from './consumers.ts';
import { parseId, readId, replyId } from './id-argument.ts';
import { findGroupOfKey, replyEntry, skipsEvents } from './replies.ts';

const id = new StreamId();
const lastId = new StreamId();

/** The options that follow the IDs. */
class ClaimOptions {
  /** Also claim entries that are not pending for any consumer. */
  force = false;
  onlyIds = false;
  /** The delivery time to record. */
  deliveredAtMs = 0;
  /** The delivery count to record. -1 means increment the current count. */
  deliveryCount = -1;

  /** Parses the options starting at argument `from`. Writes an error and returns false if they are invalid. */
  read(context: CommandContext, from: number): boolean {
    const { args, keyspace, reply } = context;
    const { nowMs } = keyspace;
    this.force = false;
    this.onlyIds = false;
    this.deliveredAtMs = nowMs;
    this.deliveryCount = -1;
    lastId.setLowest();
    for (let i = from; i < args.count; i++) {
      const hasMore = i + 1 < args.count;
      if (args.equalsIgnoreCase(i, 'FORCE')) {
        this.force = true;
      } else if (args.equalsIgnoreCase(i, 'JUSTID')) {
        this.onlyIds = true;
      } else if (hasMore && args.equalsIgnoreCase(i, 'LASTID')) {
        if (!readId(context, ++i, lastId)) return false;
      } else {
        const option = hasMore ? NUMBERS.find((name) => args.equalsIgnoreCase(i, name)) : undefined;
        const value = option === undefined ? undefined : args.clampedInteger(++i);
        if (option === undefined || value === undefined) {
          const isKnown = option !== undefined;
          reply.error(
            isKnown
              ? ERRORS.claimNumber(option)
              : ERRORS.claimOption(args.text(i).split('\0', 1)[0]),
          );
          return false;
        }
        if (option === 'RETRYCOUNT') this.deliveryCount = value;
        else this.deliveredAtMs = option === 'TIME' ? value : nowMs - value;
      }
    }
    // Use the current time instead of failing, because the client's clock may differ from the shard's.
    if (this.deliveredAtMs < 0 || (this.deliveredAtMs > nowMs && !keyspace.isReplicating))
      this.deliveredAtMs = nowMs;
    return true;
  }
}

const NUMBERS = ['IDLE', 'TIME', 'RETRYCOUNT'] as const;
const options = new ClaimOptions();

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  if (!findGroupOfKey(context)) return;
  const minIdleMs = args.clampedInteger(4);
  if (minIdleMs === undefined) {
    reply.error(ERRORS.claimIdleTime('XCLAIM'));
    return;
  }
  let idsEnd = 5;
  while (idsEnd < args.count && parseId(args, idsEnd, id)) idsEnd++;
  if (!options.read(context, idsEnd) || skipsEvents(context, 1, lastId)) return;
  // `holdfast copy` recreates a released entry with FORCE.
  if (!options.force && !mayNameConsumer(context, 3)) return;
  if (idsEnd - 5 > maxPendingChanges(context, 2)) {
    reply.limitError(ERRORS.tooManyForGroup);
    return;
  }
  if (!mayGrow(context)) return;
  const groups = keyspace.streamGroups;
  if (lastId.compare(groups.lastDeliveredId) > 0) {
    groups.setId(args.bytes, args.start(1), args.end(1), lastId, groups.entriesRead);
  }
  useConsumer(context, 1, 3);
  const at = reply.beginArray();
  let claimed = 0;
  for (let i = 5; i < idsEnd; i++) {
    parseId(args, i, id);
    if (claim(context, minIdleMs)) claimed++;
  }
  reply.endArray(at, claimed);
}

/** Claims the entry `id` for the current consumer and writes it. Returns false if the entry is not claimed. */
function claim(context: CommandContext, minIdleMs: number): boolean {
  const { args, keyspace, reply } = context;
  const { streams, streamGroups: groups, nowMs } = keyspace;
  const { bytes } = args;
  const [start, end] = [args.start(1), args.end(1)];
  if (!streams.find(id)) {
    // The entry was deleted, so remove it from the pending list.
    groups.acknowledge(bytes, start, end, id);
    return false;
  }
  const isPending = groups.seekPending(id, false) && groups.pendingId.compare(id) === 0;
  if (!isPending && !options.force) return false;
  if (isPending && !isIdleFor(context, minIdleMs)) return false;
  let deliveryCount = isPending ? groups.deliveryCount : 1;
  if (options.deliveryCount >= 0) deliveryCount = options.deliveryCount;
  else if (!options.onlyIds) deliveryCount++;
  deliveryCount = Math.min(deliveryCount, MAX_DELIVERY_COUNT);
  if (options.onlyIds) replyId(reply, id);
  else replyEntry(context);
  groups.assignPending(bytes, start, end, id, options.deliveredAtMs, deliveryCount);
  groups.servedConsumer(nowMs);
  return true;
}

export const xclaim = streamCommand({
  name: 'xclaim',
  arity: -6,
  since: '5.0.0',
  summary: 'Transfers the given pending entries to another consumer of the group.',
  complexity: 'O(log(N)) per ID, N = pending entries',
  flags: ['write', 'fast'],
  keys: [oneKey(1, ['RW', 'update'])],
  arguments: [
    KEY,
    { name: 'group', type: 'string' },
    { name: 'consumer', type: 'string' },
    { name: 'min-idle-time', type: 'string' },
    { name: 'id', type: 'string', flags: ['multiple'] },
    { name: 'ms', type: 'integer', token: 'IDLE', flags: ['optional'] },
    { name: 'unix-time-milliseconds', type: 'unix-time', token: 'TIME', flags: ['optional'] },
    { name: 'count', type: 'integer', token: 'RETRYCOUNT', flags: ['optional'] },
    optionalToken('FORCE'),
    optionalToken('JUSTID'),
    { name: 'lastid', type: 'string', token: 'LASTID', flags: ['optional'] },
  ],
  tips: ['nondeterministic_output'],
  run,
});
