/**
 * Computes the encoding that OBJECT ENCODING reports, using the thresholds of Redis 7.2. A value never returns to a
 * smaller encoding, except for a list that shrinks. The encoding is what Redis would have chosen and is unrelated to
 * how Holdfast stores the value, so it may differ between members with different limits.
 */
import { isInt64 } from '#storage/data/int64.ts';
import { ENCODING_LARGE, ENCODING_LISTPACK_SET, ENCODING_SMALL } from './record.ts';

/** Redis' parameters of the same names, which CONFIG SET changes. */
export interface EncodingLimits {
  hashMaxListpackEntries: number;
  hashMaxListpackValue: number;
  setMaxIntsetEntries: number;
  setMaxListpackEntries: number;
  setMaxListpackValue: number;
  zsetMaxListpackEntries: number;
  zsetMaxListpackValue: number;
  /** If positive, the elements per node. -1 to -5 mean 4, 8, 16, 32 and 64 KiB. */
  listMaxListpackSize: number;
  /** The limits at which a stream node is full; 0 for no limit. */
  streamNodeMaxEntries: number;
  streamNodeMaxBytes: number;
}

export function defaultLimits(): EncodingLimits {
  return {
    hashMaxListpackEntries: 512,
    hashMaxListpackValue: 64,
    setMaxIntsetEntries: 512,
    setMaxListpackEntries: 128,
    setMaxListpackValue: 64,
    zsetMaxListpackEntries: 128,
    zsetMaxListpackValue: 64,
    listMaxListpackSize: -2,
    streamNodeMaxEntries: 100,
    streamNodeMaxBytes: 4096,
  };
}

const MAX_INTSET_ENTRIES = 2 ** 30;
/** The size limit of a list node if `list-max-listpack-size` counts elements. */
const MAX_COUNTED_NODE_BYTES = 8192;

/** The encoding of a set to which bytes[start, end) was added; it has `size` members now. */
export function setEncodingAfterAdd(
  encoding: number,
  limits: EncodingLimits,
  size: number,
  bytes: Uint8Array,
  start: number,
  end: number,
): number {
  if (encoding === ENCODING_SMALL) {
    if (isInt64(bytes, start, end)) {
      const limit = Math.min(limits.setMaxIntsetEntries, MAX_INTSET_ENTRIES);
      return size <= limit ? ENCODING_SMALL : ENCODING_LARGE;
    }
  } else if (encoding === ENCODING_LARGE) {
    return encoding;
  }
  const fits = size <= limits.setMaxListpackEntries && end - start <= limits.setMaxListpackValue;
  return fits ? ENCODING_LISTPACK_SET : ENCODING_LARGE;
}

/** The encoding of a list that would be a listpack of `bytes` and has `size` elements now. */
export function listEncodingAfterGrowing(
  encoding: number,
  limits: EncodingLimits,
  bytes: number,
  size: number,
): number {
  if (encoding === ENCODING_LARGE) return encoding;
  const limit = limits.listMaxListpackSize;
  const exceeds =
    limit >= 0
      ? size > Math.max(limit, 1) || bytes > MAX_COUNTED_NODE_BYTES
      : bytes > nodeBytes(limit);
  return exceeds ? ENCODING_LARGE : encoding;
}

/** The encoding of a list after it shrinks. It becomes a listpack again at half of the limit. */
export function listEncodingAfterShrinking(
  encoding: number,
  limits: EncodingLimits,
  bytes: number,
  size: number,
): number {
  if (encoding !== ENCODING_LARGE) return encoding;
  const limit = limits.listMaxListpackSize;
  const exceeds =
    limit >= 0 ? size > Math.floor(Math.max(limit, 1) / 2) : bytes > nodeBytes(limit) / 2;
  return exceeds ? encoding : ENCODING_SMALL;
}

/** list-max-listpack-size -1 to -5. */
function nodeBytes(level: number): number {
  return 4096 << (Math.min(-level, 5) - 1);
}
