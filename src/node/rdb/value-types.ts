/** The value type numbers of the RDB format. Each identifies a Redis data type and one of its encodings. */
export const RDB_TYPE = {
  string: 0,
  list: 1,
  set: 2,
  /** Stores scores as text. */
  zset: 3,
  hash: 4,
  /** Stores scores as doubles. */
  zset2: 5,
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
  /**
   * A hash with expiring fields (Redis 7.4). It stores the earliest expiry time, then an offset from it for each field.
   */
  hashTimed: 24,
  /** A listpack hash that stores each field's expiry time after its value. */
  hashListpackEx: 25,
} as const;

/** The RDB type that DUMP and export write for each `rdbForm` of a type declaration. Redis 7.0 and later reads all. */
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
