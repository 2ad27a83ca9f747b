/**
 * How much of a stream a group has read. That is counted along as long as nothing was deleted from the middle; from
 * then on it can only be told at the ends of the stream, as in Redis.
 */
import type { Stream } from '#node/data/stream/stream.ts';
import { LOWEST, StreamId } from '#node/data/stream/id.ts';

/** It cannot be told. */
const UNKNOWN = -1;

const id = new StreamId();

/** What the group gone to has still to read; NaN if that cannot be told. XGROUP may have made it negative. */
export function lagOf(stream: Stream): number {
  const { groups, entriesAdded } = stream;
  if (entriesAdded === 0) return 0;
  const { lastDeliveredId, entriesRead } = groups;
  if (entriesRead !== UNKNOWN && !hasGapsFrom(stream, lastDeliveredId)) {
    return entriesAdded - entriesRead;
  }
  const read = entriesUpTo(stream, lastDeliveredId);
  return read === UNKNOWN ? Number.NaN : entriesAdded - read;
}

/** How many entries the group gone to has read when it has got the next `count`. */
export function entriesReadAfter(stream: Stream, count: number): number {
  const { groups, entries } = stream;
  let read = groups.entriesRead;
  id.copyFrom(groups.lastDeliveredId);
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

/** Has an entry of this id or a higher one been deleted by itself? */
function hasGapsFrom(stream: Stream, from: StreamId): boolean {
  const { maxDeletedId, entries } = stream;
  if (maxDeletedId.isLowest || from.compare(maxDeletedId) > 0) return false;
  // what was deleted before the first entry left no gap
  return entries.seek(LOWEST) && entries.id.compare(maxDeletedId) <= 0;
}

/** How many entries were ever added up to this id. */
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
