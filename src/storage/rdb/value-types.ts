/** The value type numbers of the RDB format. Each identifies a Redis data type and one of its encodings. */

/** Distinguishes Valkey's own types from the Redis types that have the same number (dialect.ts). */
export const VALKEY_TYPE_OFFSET = 256;

export const RDB_TYPE = {
  string: 0,
  list: 1,
  set: 2,
  /** Stores scores as text. */
  zset: 3,
  hash: 4,
  /** Stores scores as doubles. */
  zset2: 5,
  /** Written by release candidates of Redis 4.0. Only the module can determine the length of the value. */
  moduleCandidate: 6,
  module: 7,
  hashZipmap: 9,
  listZiplist: 10,
  setIntset: 11,
  zsetZiplist: 12,
  hashZiplist: 13,
  listQuicklist: 14,
  stream: 15,
  hashListpack: 16,
  zsetListpack: 17,
  listQuicklist2: 18,
  /** Adds the first ID, the maximum deleted ID, and the entries-added and entries-read counters. */
  stream2: 19,
  setListpack: 20,
  /** Adds the active time of each consumer. */
  stream3: 21,
  /** Types 24 and 25 as release candidates of Redis 7.4 wrote them, without the earliest expiry time. */
  hashTimedCandidate: 22,
  hashListpackExCandidate: 23,
  /**
   * A hash with expiring fields (Redis 7.4). It stores the earliest expiry time, then an offset from it for each field.
   */
  hashTimed: 24,
  /** A listpack hash that stores each field's expiry time after its value. */
  hashListpackEx: 25,
  /** Adds the state of idempotent producers (`XADD IDMP`, Redis 8.6). */
  stream4: 26,
  /** Adds the pending entries that `XNACK` released (Redis 8.8). */
  stream5: 27,
  array: 28,
  /** Hashes whose field names are in a template (Redis 8.10). A DUMP payload includes it, and a file refers to it. */
  hashTemplateListpack: 29,
  hashTemplateListpackRef: 30,
  hashTemplateArray: 31,
  hashTemplateArrayRef: 32,
  /** A hash of Valkey 9 that stores each field's expiry time after its value. */
  hashValkey: VALKEY_TYPE_OFFSET + 22,
} as const;

export const STREAM_TYPES: ReadonlySet<number> = new Set([
  RDB_TYPE.stream,
  RDB_TYPE.stream2,
  RDB_TYPE.stream3,
  RDB_TYPE.stream4,
  RDB_TYPE.stream5,
]);

/** The hashes whose fields can expire. */
export const EXPIRING_HASH_TYPES: ReadonlySet<number> = new Set([
  RDB_TYPE.hashTimedCandidate,
  RDB_TYPE.hashListpackExCandidate,
  RDB_TYPE.hashTimed,
  RDB_TYPE.hashListpackEx,
  RDB_TYPE.hashValkey,
]);

export const TEMPLATE_HASH_TYPES: ReadonlySet<number> = new Set([
  RDB_TYPE.hashTemplateListpack,
  RDB_TYPE.hashTemplateListpackRef,
  RDB_TYPE.hashTemplateArray,
  RDB_TYPE.hashTemplateArrayRef,
]);

/** The RDB type that DUMP and export write for each built-in Redis type. Redis 7.0 and later reads all. */
export const WRITTEN_RDB_TYPES = {
  string: RDB_TYPE.string,
  hash: RDB_TYPE.hash,
  list: RDB_TYPE.list,
  set: RDB_TYPE.set,
  zset: RDB_TYPE.zset2,
  stream: RDB_TYPE.stream2,
} as const;

/** The collection types, as TYPE reports them. */
export type CollectionName = 'hash' | 'list' | 'set' | 'zset' | 'stream';
