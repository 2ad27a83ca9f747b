/** Types that summarize an RDB file: its metadata, its content, and the data that Holdfast cannot import. */
import type { LibraryMap } from '#storage/keyspace/libraries.ts';

export interface RdbDatabase {
  readonly number: number;
  keys: number;
  /** The number of keys that have an expiry time. */
  expiring: number;
}

/** Counts the data of one Redis module type, which only that module can read. */
export interface ModuleData {
  /** The type name that the module registered, such as `MBbloomCF`. */
  readonly type: string;
  keys: number;
  /** The number of auxiliary records, which belong to no key, that are not empty. */
  others: number;
}

/** Data that a conversion skips. */
export interface Omission {
  /** The name by which a request allows that. */
  readonly kind: string;
  readonly description: string;
}

export interface RdbContent {
  /** The RDB format version. */
  readonly version: number;
  /** The server that wrote the file, such as `redis 7.2.4`; '' if unknown. */
  readonly writer: string;
  /** The memory usage of that server; 0 if unknown. */
  readonly memoryBytes: number;
  /** The time at which that server started writing the file, with a resolution of one second; 0 if unknown. */
  readonly createdAtMs: number;
  readonly sizeBytes: number;
  /** The number of records passed to the visitor. */
  readonly records: number;
  /** The databases that have keys. Keys of skipped module types are not counted. */
  readonly databases: readonly RdbDatabase[];
  readonly libraries: LibraryMap;
  /** The module data other than JSON documents and Bloom filters, which is skipped. */
  readonly modules: readonly ModuleData[];
  /** The names that occur in the index definitions of RediSearch. */
  readonly searchNames: readonly string[];
  /** The other data that is skipped or changed. */
  readonly omissions: readonly Omission[];
  /** Those omissions that change the reply to a command of Holdfast, with their remedies. */
  readonly visibleOmissions: readonly string[];
  /** The number of keys that were skipped because the target does not have their database. */
  readonly keysOfOtherDatabases: number;
}
