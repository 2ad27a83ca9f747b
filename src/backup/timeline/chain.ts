/**
 * Defines the contents of a log archive. A range holds consecutive committed entries of one shard. A chain is a series
 * of ranges without a gap or a fork. A base is a backup from which the chains can be replayed.
 */
import type { Gap } from '#protocol/backup/archiver.ts';
import type { ArchiveBinding, Manifest } from '#protocol/backup/manifest.ts';
import type { CheckpointDigest } from '#storage/feed/payload.ts';
import type { Position } from '#storage/feed/position.ts';
import type { MigrationEntry } from '#protocol/slots/entries.ts';

export interface ChainId {
  readonly shard: string;
  /** Counts the chains of this shard name, from 1. */
  readonly number: number;
}

/** The facts that are fixed when a chain begins. */
export interface ChainStart extends ChainId {
  readonly clusterId: string;
  /** Absent in the chains that version 0.1.0 began. */
  readonly namespace?: string;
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
  /** The shard time after `last`; 0 if there is no effects entry yet. */
  readonly timeMs: number;
  /** The most recent rewinds of the shard time up to `last`, oldest first. Absent if there is none. */
  readonly rewinds?: readonly Rewind[];
  readonly migrations: readonly ArchivedMigration[];
  readonly digests: readonly CheckpointDigest[];
  /** The shard is retired, so no range follows. */
  readonly isClosing: boolean;
  /**
   * The next range is due within this time. It is 0 if the archiver stopped after it had stored all committed entries.
   * Absent in the ranges of version 0.1.0.
   */
  readonly nextRangeMs?: number;
  /** Absent until the chain has an entry that changes the shard's following state. */
  readonly following?: Following;
  /** With `following`: the range has a unit of several entries, whose changes `following` omits. */
  readonly hasSplitUnit?: boolean;
}

/** An entry that set the shard time back to `timeMs`, because it was ahead of the clocks. */
export interface Rewind {
  readonly index: number;
  readonly timeMs: number;
}

/** A shard's following state, as far as the entries up to some index show it. */
export interface Following {
  readonly isFollowing: boolean;
  /** The ID of the cluster that was last followed; '' for a Redis server or if no entry names it. */
  readonly sourceId: string;
  /** The source's time that each stream has reached, by name. An ended stream has null. */
  readonly streams: Readonly<Record<string, number | null>>;
  /** The most recent demotions and promotions, oldest first. */
  readonly changes: readonly RoleChange[];
}

export interface RoleChange extends Pick<Following, 'isFollowing' | 'sourceId'> {
  readonly index: number;
  readonly timeMs: number;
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

/** A range inside a chain that is missing or unreadable. */
export interface Damage {
  readonly chain: ChainStart;
  /** The first entry that cannot be read. */
  readonly index: number;
  /** The time that the chain has reached before that entry. */
  readonly timeMs: number;
  /** The range may be intact, but its encryption key is not in the key file. */
  readonly needsKey: boolean;
  /** The ID of that key, if the range is encrypted. */
  readonly keyId?: string;
}

export interface Timeline {
  /** Only the archiver searches for damage. A replay finds it when it reads the range. */
  readonly damage?: readonly Damage[];
  /** The cluster kept running after the end of the archive, so it may have accepted writes that the archive lacks. */
  readonly isOutlived?: boolean;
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

/**
 * Returns the latest time at which the entry at `index` can have been logged; Infinity if no rewind follows it. An entry
 * with a later time was logged while the clocks were ahead. Times that are capped by this limit never decrease.
 */
export function latestTimeOf({ tail }: Chain, index: number): number {
  let latestMs = Infinity;
  for (const rewind of tail?.rewinds ?? NO_REWINDS)
    if (rewind.index > index) latestMs = Math.min(latestMs, rewind.timeMs);
  return latestMs;
}

const NO_REWINDS: readonly Rewind[] = [];

/** Returns the time of the newest archived entry; 0 if there is none. */
export function endTimeOf(chains: readonly Chain[]): number {
  return Math.max(0, ...chains.map(lastTimeOf));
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
