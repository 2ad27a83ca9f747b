/** The types of values in RDB format: each names a type of Redis and a form in which it is written. */
export const RDB_TYPE = {
  string: 0,
  list: 1,
  set: 2,
  /** With scores as text. */
  zset: 3,
  hash: 4,
  /** With scores as doubles. */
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
  /** With what it knows of all entries ever added. */
  stream2: 19,
  setListpack: 20,
  /** And when consumers were active. */
  stream3: 21,
  /** Since Redis 7.4: hashes with fields that expire. The earliest time, and then of each field how much later. */
  hashTimed: 24,
  /** Of each field the time behind the value. */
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

/** The collections, as TYPE names them. */
export type CollectionName = 'hash' | 'list' | 'set' | 'zset' | 'stream';
