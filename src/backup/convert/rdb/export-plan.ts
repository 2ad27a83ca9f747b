/**
 * Types for exporting a backup as one RDB file, which takes two passes. The first reads all backup parts and produces a
 * plan: the backup store needs the exact file size in advance, and the file's header summarizes all parts. The second
 * pass writes the file.
 */
import type { SlotRange } from '#base/slot.ts';
import type { LibraryMap } from '#storage/keyspace/libraries.ts';
import type { RdbDatabase } from './content.ts';

/** Opens a backup part, which is a snapshot file, for reading from the start. */
export type PartSource = () => AsyncIterable<Uint8Array>;

/** A backup part and the slots that its shard owned. */
export interface ExportedPart {
  readonly open: PartSource;
  readonly slots: readonly SlotRange[];
}

/**
 * The RDB format version. Version 10 requires Redis 7.0, version 11 requires Redis 7.2 or Valkey 8, and version 12
 * requires Redis 7.4. Only version 12 can store the expiry times of hash fields.
 */
export type RdbVersion = 10 | 11 | 12;

export interface RdbPlan {
  readonly version: RdbVersion;
  readonly sizeBytes: number;
  readonly databases: readonly RdbDatabase[];
  readonly libraries: LibraryMap;
  /** The number of hashes that lose field expiry times because the RDB version cannot store them. */
  readonly hashesWithoutTimes: number;
  /** The number of streams that the file omits (`#storage/rdb/encodings/portability.ts`). */
  readonly unportableStreams: number;
  /** Maps each storage index to the database number that clients see (`#storage/keyspace/databases.ts`). */
  readonly databaseIn: readonly number[];
}
