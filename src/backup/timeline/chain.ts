/**
 * Defines the contents of a log archive. A range holds consecutive committed entries of one shard. A chain is a series
 * of ranges without a gap or a fork. A base is a backup from which the chains can be replayed.
 */
import type { Gap } from '#backup/catalog/archiver.ts';
import type { ArchiveBinding, Manifest } from '#backup/catalog/manifest.ts';
import type { CheckpointDigest } from '#node/feed/payload.ts';
import type { Position } from '#node/feed/position.ts';
import type { MigrationEntry } from '#node/migration/entries.ts';

export interface ChainId {
  readonly shard: string;
  /** Counts the chains of this shard name, from 1. */
  readonly number: number;
}

/** The facts that are fixed when a chain begins. */
export interface ChainStart extends ChainId {
  readonly clusterId: string;
  /** Distinguishes shards that had the same name at different times. It derives from the bootstrap record. */
  readonly incarnation: string;
  /** `New` for the first chain of an incarnation; otherwise the reason why the previous chain ended. */
  readonly reason: 'New' | Exclude<Gap['reason'], 'Unclosed'>;
  /** The position before the first entry. Its index is 0 if the chain has the shard's whole log. */
  readonly after: Position;
  /** For a `New` chain: the time that the other chains had reached before the archiver knew this shard. */
  readonly absentUntilMs: number;
}

export interface ArchivedMigration {
  readonly index: number;
  /** The time of the last effects entry of the chain before this entry; 0 if there is none. */
  readonly timeMs: number;
  readonly entry: MigrationEntry;
}

export interface RangeHeader {
  /** Repeated in every range, so that a chain stays readable without the encryption key that it began with. */
  readonly chain: ChainStart;
  /** Counts the ranges of the chain, from 1. */
  readonly sequence: number;
  /** The highest format level in the chain up to `last`. */
  readonly formatLevel: number;
  /** The position before the first entry. */
  readonly after: Position;
  /** Equal to `after` if the range is empty, which only a closing range can be. */
  readonly last: Position;
  /** The latest shard time in the chain up to `last`; 0 if there is no effects entry yet. */
  readonly timeMs: number;
  readonly migrations: readonly ArchivedMigration[];
  readonly digests: readonly CheckpointDigest[];
  /** The shard is retired, so no range follows. */
  readonly isClosing: boolean;
}

export interface Range {
  readonly header: RangeHeader;
  /** The entries in the framing of the change feed. An execution unit may continue in the next range. */
  readonly entries: Uint8Array;
}

/** A chain with the extent of its stored ranges. */
export interface Chain extends ChainStart {
  /** The header of the last range; null if there is no range. */
  readonly tail: RangeHeader | null;
}

export interface Base {
  /** The object name of the manifest. */
  readonly object: string;
  readonly manifest: Manifest;
  readonly binding: ArchiveBinding;
}

export interface Timeline {
  readonly bases: readonly Base[];
  readonly chains: readonly Chain[];
}

export function isSameChain(one: ChainId, other: ChainId): boolean {
  return one.shard === other.shard && one.number === other.number;
}

export function isClosed({ tail }: Chain): boolean {
  return tail?.isClosing === true;
}

export function lastPositionOf({ tail, after }: Chain): Position {
  return tail?.last ?? after;
}

export function lastTimeOf({ tail }: Chain): number {
  return tail?.timeMs ?? 0;
}

/** Returns the chain that ends with this range. */
export function chainEndingAt(tail: RangeHeader): Chain {
  return { ...tail.chain, tail };
}

/** Returns the highest chain number of each shard name. */
export function highestNumbers(chains: readonly ChainId[]): Record<string, number> {
  const highest: Record<string, number> = {};
  for (const { shard, number } of chains) highest[shard] = Math.max(highest[shard] ?? 0, number);
  return highest;
}
