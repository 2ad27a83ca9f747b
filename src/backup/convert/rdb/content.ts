/** What an RDB file says of itself and of its content, and what Holdfast has no place for. */
import type { LibraryMap } from '#node/keyspace/libraries.ts';

export interface RdbDatabase {
  readonly number: number;
  keys: number;
  /** Of the keys. */
  expiring: number;
}

/** What a module has written, which only it can read. */
export interface ModuleData {
  /** The type, as the module has registered it: `ReJSON-RL`. */
  readonly type: string;
  keys: number;
  /** What belongs to no key. */
  others: number;
}

export interface RdbContent {
  /** Of the format. */
  readonly version: number;
  /** The server that wrote it, as `redis 7.2.4`; '' when it does not say. */
  readonly writer: string;
  /** What all took in that server's memory; 0 when it does not say. */
  readonly memoryBytes: number;
  /** When that server began to write it, to the second; 0 when it does not say. */
  readonly createdAtMs: number;
  readonly sizeBytes: number;
  /** What was handed on. */
  readonly records: number;
  /** Those that have keys, keys of modules not counted. */
  readonly databases: readonly RdbDatabase[];
  readonly libraries: LibraryMap;
  /** Left out. */
  readonly modules: readonly ModuleData[];
  /** Keys of databases that the target does not have. Left out. */
  readonly keysOfOtherDatabases: number;
}
