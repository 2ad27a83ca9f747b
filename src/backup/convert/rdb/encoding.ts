/**
 * Determines the encoding that OBJECT ENCODING would report for a collection after Redis 7.2 loaded it from an RDB
 * file.
 */
import { EMPTY_LISTPACK_BYTES, listpackEntryBytes } from '#storage/data/list/listpack-bytes.ts';
import {
  defaultLimits,
  listEncodingAfterGrowing,
  setEncodingAfterAdd,
} from '#storage/keyspace/encodings.ts';
import { ENCODING_LARGE, ENCODING_LISTPACK_SET, ENCODING_SMALL } from '#storage/keyspace/record.ts';
import type { RdbInput } from '#storage/rdb/input.ts';
import { skipElement } from '#storage/rdb/loose.ts';
import { Piece } from '#storage/rdb/piece.ts';
import type { CollectionReader } from '#storage/rdb/value-reader.ts';
import { EXPIRING_HASH_TYPES, RDB_TYPE, TEMPLATE_HASH_TYPES } from '#storage/rdb/value-types.ts';

const LIMITS = defaultLimits();
/** A list with more elements than this is never a listpack. */
const MAX_LISTPACK_ELEMENTS = 4096;

/** Returns the encoding of a collection that is packed into one string, or of a hash with a template. */
export function packedEncoding(
  type: number,
  size: number,
  { packedBytes, longestBytes }: Pick<CollectionReader, 'packedBytes' | 'longestBytes'>,
): number {
  if (TEMPLATE_HASH_TYPES.has(type) && longestBytes > LIMITS.hashMaxListpackValue)
    return ENCODING_LARGE;
  switch (type) {
    case RDB_TYPE.listZiplist:
      return listEncodingAfterGrowing(ENCODING_SMALL, LIMITS, packedBytes, size);
    case RDB_TYPE.setIntset:
      return size <= LIMITS.setMaxIntsetEntries ? ENCODING_SMALL : ENCODING_LARGE;
    case RDB_TYPE.setListpack:
      return size <= LIMITS.setMaxListpackEntries ? ENCODING_LISTPACK_SET : ENCODING_LARGE;
    case RDB_TYPE.zsetZiplist:
    case RDB_TYPE.zsetListpack:
      return size <= LIMITS.zsetMaxListpackEntries ? ENCODING_SMALL : ENCODING_LARGE;
    default:
      return size <= LIMITS.hashMaxListpackEntries ? ENCODING_SMALL : ENCODING_LARGE;
  }
}

/** Returns the encoding of a list that is stored as a quicklist. */
export function quicklistEncoding(size: number, nodes: number, firstNodeBytes: number): number {
  if (nodes !== 1 || firstNodeBytes === 0) return ENCODING_LARGE;
  return listEncodingAfterGrowing(ENCODING_SMALL, LIMITS, firstNodeBytes, size);
}

/**
 * Returns the encoding of a collection whose elements follow individually at the input position. It reads only as many
 * elements as a compact encoding could hold, and then restores the position.
 */
export function unpackedEncoding(input: RdbInput, type: number, size: number): number {
  const { at } = input;
  let encoding: number;
  if (type === RDB_TYPE.list) encoding = encodingOfList(input, size);
  else if (type === RDB_TYPE.set) encoding = encodingOfSet(input, size);
  else encoding = encodingOfPairs(input, type, size);
  input.at = at;
  return encoding;
}

function encodingOfList(input: RdbInput, size: number): number {
  if (size > MAX_LISTPACK_ELEMENTS) return ENCODING_LARGE;
  const element = new Piece();
  let encoding = ENCODING_SMALL;
  let bytes = EMPTY_LISTPACK_BYTES;
  for (let count = 1; count <= size && encoding !== ENCODING_LARGE; count++) {
    input.string(element);
    bytes += listpackEntryBytes(element.bytes, element.start, element.end);
    encoding = listEncodingAfterGrowing(encoding, LIMITS, bytes, count);
  }
  return encoding;
}

function encodingOfSet(input: RdbInput, size: number): number {
  if (size > LIMITS.setMaxIntsetEntries) return ENCODING_LARGE;
  const member = new Piece();
  let encoding = ENCODING_SMALL;
  for (let count = 1; count <= size && encoding !== ENCODING_LARGE; count++) {
    input.string(member);
    encoding = setEncodingAfterAdd(encoding, LIMITS, count, member.bytes, member.start, member.end);
  }
  return encoding;
}

function encodingOfPairs(input: RdbInput, type: number, size: number): number {
  const isHash = type === RDB_TYPE.hash || EXPIRING_HASH_TYPES.has(type);
  const most = isHash ? LIMITS.hashMaxListpackEntries : LIMITS.zsetMaxListpackEntries;
  const longest = isHash ? LIMITS.hashMaxListpackValue : LIMITS.zsetMaxListpackValue;
  if (size > most) return ENCODING_LARGE;
  for (let left = size; left > 0; left--) {
    if (skipElement(input, type) > longest) return ENCODING_LARGE;
  }
  return ENCODING_SMALL;
}
