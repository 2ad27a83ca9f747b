/** Implements XRANGE and XREVRANGE, which return the stream entries in a range of IDs. */
import { KEY, oneKey, streamCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { StreamId } from '#storage/data/stream/id.ts';
import { readRangeEnd, readRangeStart } from './id-argument.ts';
import { findStream, isTrimmed, replyEntries, replyEntry } from './replies.ts';

const start = new StreamId();
const end = new StreamId();
const beforeStart = new StreamId();

/** The two ID arguments are in the same order as the returned entries. */
function replyRange(context: CommandContext, reverse: boolean): void {
  const { reply } = context;
  if (!readRangeStart(context, reverse ? 3 : 2, start)) return;
  if (!readRangeEnd(context, reverse ? 2 : 3, end)) return;
  const maxEntries = readCountOption(context);
  if (maxEntries === undefined) return;
  const found = findStream(context, 1);
  if (found === 'refused') return;
  if (found === 'none') {
    reply.array(0);
    return;
  }
  beforeStart.copyFrom(start);
  if (!reverse && beforeStart.decrement() && isTrimmed(context, 1, beforeStart)) return;
  if (maxEntries === 0) {
    reply.nullArray();
    return;
  }
  if (reverse) replyBackwards(context, maxEntries);
  else replyEntries(context, start, end, maxEntries);
}

function replyBackwards(context: CommandContext, maxEntries: number): void {
  const { keyspace, reply } = context;
  const { streams } = keyspace;
  const at = reply.beginArray();
  let count = 0;
  let isThere = streams.seekBack(end);
  while (isThere && count < maxEntries && streams.id.compare(start) >= 0) {
    replyEntry(context);
    count++;
    isThere = streams.previous();
  }
  reply.endArray(at, count);
}

/** Parses COUNT and returns the maximum number of entries. Writes an error and returns undefined if it is invalid. */
function readCountOption({ args, reply }: CommandContext): number | undefined {
  let maxEntries = Number.MAX_SAFE_INTEGER;
  for (let i = 4; i < args.count; i += 2) {
    if (i + 1 === args.count || !args.equalsIgnoreCase(i, 'COUNT')) {
      reply.error(ERRORS.syntax);
      return undefined;
    }
    const count = args.clampedInteger(i + 1);
    if (count === undefined) {
      reply.error(ERRORS.notInteger);
      return undefined;
    }
    maxEntries = Math.max(count, 0);
  }
  return maxEntries;
}

const READS_RANGE = {
  since: '5.0.0',
  complexity: 'O(log(N) + M), N = blocks of the stream, M = entries returned',
  flags: ['readonly'],
  keys: [oneKey(1, ['RO', 'access'])],
} as const;

export const xrange = streamCommand({
  ...READS_RANGE,
  name: 'xrange',
  arity: -4,
  summary: 'Returns the stream entries between two IDs, oldest first.',
  arguments: [
    KEY,
    { name: 'start', type: 'string' },
    { name: 'end', type: 'string' },
    { name: 'count', type: 'integer', token: 'COUNT', flags: ['optional'] },
  ],
  run: (context) => replyRange(context, false),
});

export const xrevrange = streamCommand({
  ...READS_RANGE,
  name: 'xrevrange',
  arity: -4,
  summary: 'Returns the stream entries between two IDs, newest first.',
  arguments: [
    KEY,
    { name: 'end', type: 'string' },
    { name: 'start', type: 'string' },
    { name: 'count', type: 'integer', token: 'COUNT', flags: ['optional'] },
  ],
  run: (context) => replyRange(context, true),
});
