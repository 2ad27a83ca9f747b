/** XCLAIM: makes pending entries those of another consumer. */
import { mayGrow } from '#node/commands/memory-limits.ts';
import type { CommandContext, CommandSpec } from '#node/commands/spec.ts';
import { ERRORS } from '#node/resp/errors.ts';
import { StreamId } from '#node/data/stream/id.ts';
import { mostMoved, useConsumer } from './consumers.ts';
import { parseId, readId, replyId } from './id-argument.ts';
import { findGroupOfKey, replyEntry } from './replies.ts';

const id = new StreamId();
const lastId = new StreamId();

/** What may follow the ids. */
class ClaimOptions {
  /** An entry that nobody has pending is claimed, too. */
  force = false;
  onlyIds = false;
  /** When the entries count as delivered. */
  deliveredAtMs = 0;
  /** How often they count as delivered; -1: once more than now. */
  deliveryCount = -1;

  /** Reads the options from argument `from` on; false when something is wrong, and the error has been written. */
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
    // clients reckon with clocks of their own
    if (this.deliveredAtMs < 0 || this.deliveredAtMs > nowMs) this.deliveredAtMs = nowMs;
    return true;
  }
}

const NUMBERS = ['IDLE', 'TIME', 'RETRYCOUNT'] as const;
const options = new ClaimOptions();

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  if (!findGroupOfKey(context)) return;
  const leastIdleMs = args.clampedInteger(4);
  if (leastIdleMs === undefined) {
    reply.error(ERRORS.claimIdleTime('XCLAIM'));
    return;
  }
  let idsEnd = 5;
  while (idsEnd < args.count && parseId(args, idsEnd, id)) idsEnd++;
  if (!options.read(context, idsEnd)) return;
  if (idsEnd - 5 > mostMoved(context, 1, 2)) {
    reply.error(ERRORS.tooManyForKey);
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
    if (claim(context, leastIdleMs)) claimed++;
  }
  reply.endArray(at, claimed);
}

/** Claims the entry `id` for the consumer gone to, and writes it; false when it does not get it. */
function claim(context: CommandContext, leastIdleMs: number): boolean {
  const { args, keyspace, reply } = context;
  const { streams, streamGroups: groups, nowMs } = keyspace;
  const { bytes } = args;
  const [start, end] = [args.start(1), args.end(1)];
  if (!streams.find(id)) {
    // deleted meanwhile: nobody can have it pending
    groups.acknowledge(bytes, start, end, id);
    return false;
  }
  const isPending = groups.seekPending(id, false) && groups.pendingId.compare(id) === 0;
  if (!isPending && !options.force) return false;
  if (isPending && leastIdleMs > 0 && nowMs - groups.deliveredAtMs < leastIdleMs) return false;
  let deliveryCount = isPending ? groups.deliveryCount : 1;
  if (options.deliveryCount >= 0) deliveryCount = options.deliveryCount;
  else if (!options.onlyIds) deliveryCount++;
  if (options.onlyIds) replyId(reply, id);
  else replyEntry(context);
  groups.give(bytes, start, end, id, options.deliveredAtMs, deliveryCount);
  groups.servedConsumer(nowMs);
  return true;
}

export const xclaim: CommandSpec = {
  name: 'xclaim',
  arity: -6,
  group: 'stream',
  since: '5.0.0',
  summary: 'Makes pending entries those of another consumer of the group.',
  complexity: 'O(log(N)) an id, N = pending entries',
  flags: ['write', 'fast'],
  categories: ['stream', 'write'],
  keys: [{ flags: ['RW', 'update'], begin: { index: 1 }, find: { last: 0, step: 1, limit: 0 } }],
  scope: 'keys',
  arguments: [
    { name: 'key', type: 'key', keySpecIndex: 0 },
    { name: 'group', type: 'string' },
    { name: 'consumer', type: 'string' },
    { name: 'min-idle-time', type: 'string' },
    { name: 'id', type: 'string', flags: ['multiple'] },
    { name: 'ms', type: 'integer', token: 'IDLE', flags: ['optional'] },
    { name: 'unix-time-milliseconds', type: 'unix-time', token: 'TIME', flags: ['optional'] },
    { name: 'count', type: 'integer', token: 'RETRYCOUNT', flags: ['optional'] },
    { name: 'force', type: 'pure-token', token: 'FORCE', flags: ['optional'] },
    { name: 'justid', type: 'pure-token', token: 'JUSTID', flags: ['optional'] },
    { name: 'lastid', type: 'string', token: 'LASTID', flags: ['optional'] },
  ],
  tips: ['nondeterministic_output'],
  run,
};
