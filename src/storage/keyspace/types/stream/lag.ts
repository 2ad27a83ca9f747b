/**
 * Computes a consumer group's lag and its count of read entries. The count is maintained incrementally as long as no
 * entry was deleted from the middle of the stream. After that it is known only at the ends of the stream, as in Redis.
 *
 * Redis 7.2 ignores entries that were trimmed before the group read them, so its lag stays too high from then on. With
 * `countsTrimmed`, such entries count as read, as in Redis 8.
 */
import { LOWEST, StreamId } from '#storage/data/stream/id.ts';
import type { Stream } from '#storage/data/stream/stream.ts';

/** The count of read entries cannot be determined. */
const UNKNOWN = -1;

const id = new StreamId();

/**
 * Returns how many entries the current group has not read yet, or NaN if unknown. XGROUP and XSETID can leave a count
 * of read entries above that of added ones. Such a count is ignored, unless the lag `mayBeNegative` as in Redis 7.2.
 */
export function lagOf(stream: Stream, countsTrimmed: boolean, mayBeNegative: boolean): number {
  const { groups, entriesAdded } = stream;
  if (entriesAdded === 0) return 0;
  const { lastDeliveredId, entriesRead } = groups;
  if (countsTrimmed && precedesEntries(stream, lastDeliveredId)) {
    return hasGapsFrom(stream, lastDeliveredId) ? Number.NaN : stream.length;
  }
  const isKnown = entriesRead !== UNKNOWN && (mayBeNegative || entriesRead <= entriesAdded);
  if (isKnown && !hasGapsFrom(stream, lastDeliveredId)) {
    return entriesAdded - entriesRead;
  }
  const read = entriesUpTo(stream, lastDeliveredId);
  return read === UNKNOWN ? Number.NaN : entriesAdded - read;
}

/** Returns the current group's count of read entries after the next `count` entries are delivered. */
export function entriesReadAfter(stream: Stream, count: number, countsTrimmed: boolean): number {
  const { groups, entries } = stream;
  let read = groups.entriesRead;
  id.copyFrom(groups.lastDeliveredId);
  if (countsTrimmed && (precedesEntries(stream, id) || hasGapsFrom(stream, id))) read = UNKNOWN;
  id.increment();
  if (read !== UNKNOWN && !hasGapsFrom(stream, id)) return read + count;
  let more = entries.seek(id);
  for (let i = 0; i < count && more; i++) {
    id.copyFrom(entries.id);
    if (read !== UNKNOWN && !hasGapsFrom(stream, id)) read++;
    else if (stream.entriesAdded > 0) read = entriesUpTo(stream, id);
    entries.seek(id);
    more = entries.next();
  }
  return read;
}

/** True if the stream has no entry with this ID or a lower one. */
function precedesEntries({ entries }: Stream, last: StreamId): boolean {
  return !entries.seek(LOWEST) || last.compare(entries.id) < 0;
}

/** True if XDEL has left a gap at this ID or a higher one. */
function hasGapsFrom(stream: Stream, from: StreamId): boolean {
  const { maxDeletedId, entries } = stream;
  if (maxDeletedId.isLowest || from.compare(maxDeletedId) > 0) return false;
  // A deletion before the first entry leaves no gap.
  return entries.seek(LOWEST) && entries.id.compare(maxDeletedId) <= 0;
}

/** Returns how many entries were ever added up to this ID, or `UNKNOWN`. */
function entriesUpTo(stream: Stream, to: StreamId): number {
  const { entriesAdded, length, maxDeletedId, entries } = stream;
  if (entriesAdded === 0) return 0;
  const order = to.compare(stream.lastId);
  if (length === 0 && order <= 0) return entriesAdded;
  if (order >= 0) return order === 0 ? entriesAdded : UNKNOWN;
  entries.seek(LOWEST);
  const first = to.compare(entries.id);
  if (!maxDeletedId.isLowest && maxDeletedId.compare(entries.id) >= 0) return UNKNOWN;
  if (first > 0) return UNKNOWN;
  return entriesAdded - length + (first === 0 ? 1 : 0);
}
