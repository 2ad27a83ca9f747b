/**
 * A backup becomes one RDB file in two passes. The first reads all parts and knows then what the file will be, to the
 * byte: a store wants to know that before, and the beginning of the file says what stands in all of the parts. The
 * second writes it.
 */
import type { LibraryMap } from '#node/keyspace/libraries.ts';
import type { RdbDatabase } from './content.ts';

/** Opens a part of a backup, which is a snapshot file, at its beginning. */
export type PartSource = () => AsyncIterable<Uint8Array>;

/** A part of a backup, with the slots that its shard owned. */
export interface ExportedPart {
  readonly open: PartSource;
  readonly slots: readonly (readonly [number, number])[];
}

/**
 * Of the format: 10 is read from Redis 7.0 on, 11 from 7.2 and by Valkey 8, 12 from 7.4. Only in 12 is there room for
 * hash fields that expire.
 */
export type RdbVersion = 10 | 11 | 12;

export interface RdbPlan {
  readonly version: RdbVersion;
  readonly sizeBytes: number;
  readonly databases: readonly RdbDatabase[];
  readonly libraries: LibraryMap;
  /** Hashes of which some field will stay for good, because the version has no room for its time. */
  readonly hashesWithoutTimes: number;
  /** Which database each place holds (`#node/keyspace/databases.ts`). */
  readonly databaseIn: readonly number[];
}
