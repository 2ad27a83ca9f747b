/**
 * Defines the layout of a record, which stores a key and its value in the arena. A record is a hash table entry
 * (storage/data/table.ts) whose first two 32-bit words belong to the keyspace.
 *
 *     word 0   type (3 bits) | encoding (2) | epoch of the last snapshot scan that emitted it (3) | last access (24)
 *     word 1   position in the expiry heap + 1; 0 if it does not expire
 *     word 2   length of the key       word 3   length of the value
 *     then     the key, the value: the bytes of a string, or the root of a collection (4 bytes)
 *
 * A type may have more four-byte words after the root (`extraWords` of its declaration in `types`). A list stores there
 * the size of the listpack that Redis would use, which determines its OBJECT ENCODING. The epoch shows whether the
 * running snapshot has written the record (transfer/snapshot-scan.ts). The last access is in seconds modulo 2^24, or an
 * access counter under an LFU policy (memory/access-times.ts).
 *
 * The three type bits hold 1 to 6 for the Redis types. Any further ("extended") type has 7 there, and the last byte of
 * the record's value is its type number. The record of a cold key has 0 there (tier/stub.ts).
 */
import { invariant } from '#base/invariant.ts';
/**
 * The value types. Their numbers are permanent, because snapshots and digests contain them. Numbers 1 to 6 are stored
 * as the three-bit type tag. Every further type is an extended type and takes a number from 8 to 127.
 */
export const VALUE_TYPES = {
  string: 1,
  hash: 2,
  list: 3,
  set: 4,
  zset: 5,
  stream: 6,
  'ReJSON-RL': 8,
  'MBbloom--': 9,
} as const;

/** The names that TYPE returns and SCAN's TYPE option accepts. */
export type TypeName = keyof typeof VALUE_TYPES;
export type KeyType = 'none' | TypeName;
export type ValueType = (typeof VALUE_TYPES)[TypeName];
/** The types whose record stores a root and not the value itself. */
export type CollectionType = Exclude<ValueType, typeof TYPE_STRING>;

/** The maximum length of any string, element or name: `proto-max-bulk-len` cannot be set higher. */
export const LONGEST_BYTES = 2 ** 31 - 2 ** 20;

export const TYPE_STRING = VALUE_TYPES.string;
export const TYPE_HASH = VALUE_TYPES.hash;
export const TYPE_LIST = VALUE_TYPES.list;
export const TYPE_SET = VALUE_TYPES.set;
export const TYPE_SORTED_SET = VALUE_TYPES.zset;
export const TYPE_STREAM = VALUE_TYPES.stream;
/** Clients recognize a JSON document by the type name of the Redis module. */
export const JSON_TYPE_NAME = 'ReJSON-RL';
export const TYPE_JSON = VALUE_TYPES[JSON_TYPE_NAME];
export const BLOOM_TYPE_NAME = 'MBbloom--';
export const TYPE_BLOOM = VALUE_TYPES[BLOOM_TYPE_NAME];

/** The type tag that all extended types share. It is not the number of a type. */
export const EXTENDED_TAG = 7;
/** Digests use 128 for function libraries. */
const LARGEST_TYPE = 127;

/** Inverts a table of type numbers. Throws if a number is reserved, out of range or used twice. */
export function namesByNumber(types: Readonly<Record<string, number>>): Record<number, string> {
  const names: Record<number, string> = {};
  for (const [name, type] of Object.entries(types)) {
    invariant(type !== EXTENDED_TAG, `type ${name} does not use the tag of extended types`);
    invariant(type >= 1 && type <= LARGEST_TYPE, `the number of type ${name} is in range`);
    invariant(!(type in names), `the number of type ${name} is unique`);
    names[type] = name;
  }
  return names;
}

/** Type names by type number. */
export const TYPE_NAMES = namesByNumber(VALUE_TYPES) as Readonly<Record<ValueType, TypeName>>;

/** The three bits that represent a type in a record and in a snapshot op. */
export function tagOf(type: number): number {
  return type < EXTENDED_TAG ? type : EXTENDED_TAG;
}

/** True if an untrusted number is a known type number. */
export function isValueType(type: number): type is ValueType {
  return type in TYPE_NAMES;
}

/** The type tag of a key whose value is in the tier (tier/stub.ts). It is not the number of a type. */
export const STUB_TAG = 0;

export const TYPE_MASK = 7;
export const ENCODING_SHIFT = 3;
export const ENCODING_MASK = 3;
export const EPOCH_SHIFT = 5;
export const EPOCH_MASK = 7;
export const TIME_SHIFT = 8;
/** The bits of word 0 that are not the time. */
export const NO_TIME_MASK = 0xff;
export const TIME_MODULUS = 2 ** 24;

/** A longer string is digested and stored in snapshots as chunks of this size. The last chunk may be shorter. */
export const CHUNK_BYTES = 16 * 1024;

/** Bytes before the key. */
export const HEADER_BYTES = 16;
/** The prefix that a Table reserves before the lengths. */
export const PREFIX_BYTES = 8;
/** Bytes of a root, and of each word after it. */
export const ROOT_BYTES = 4;

/** The initial encoding: intset for a set, and listpack for any other collection. */
export const ENCODING_SMALL = 0;
/** A set as a listpack. */
export const ENCODING_LISTPACK_SET = 1;
/** hashtable, skiplist, quicklist. */
export const ENCODING_LARGE = 2;
/**
 * An additional encoding bit for a hash with field expiry. Each field value then starts with its 64-bit expiry time (0
 * for never), and the record has extra data after the root ({@link TIMED_BYTES}).
 */
export const ENCODING_TIMED = 1;
/** Size of the expiry time at the start of a field value. */
export const FIELD_PREFIX_BYTES = 8;

/** Mask and value that identify a hash with field expiry in word 0. */
export const TIMED_HASH_MASK = TYPE_MASK | (ENCODING_TIMED << ENCODING_SHIFT);
export const TIMED_HASH = TYPE_HASH | (ENCODING_TIMED << ENCODING_SHIFT);
/**
 * The record value of a hash with field expiry: the root; the key's expiry time and the earliest time at which a field
 * may expire (64-bit floats; the heap holds the earlier one); the cursor of the scan for expired fields; and the
 * earliest time that this scan has seen among unexpired fields.
 */
export const TIMED_BYTES = 32;
export const KEY_TIME_AT = 4;
export const FIELD_TIME_AT = 12;
export const CURSOR_AT = 20;
export const NEXT_TIME_AT = 24;

/**
 * Determines the OBJECT ENCODING of a string. Normally it follows from the value (`auto`: int, embstr or raw). However,
 * Redis keeps a string that was modified in place `raw`, and never encodes the result of INCRBYFLOAT as an integer
 * (`text`: embstr or raw).
 */
export type StringEncoding = 'auto' | 'text' | 'raw';

export const STRING_AUTO = 0;
export const STRING_TEXT = 1;
export const STRING_RAW = 2;

export function stringEncodingNumber(encoding: StringEncoding): number {
  if (encoding === 'auto') return STRING_AUTO;
  return encoding === 'text' ? STRING_TEXT : STRING_RAW;
}
