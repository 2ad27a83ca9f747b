/** Defines a position in a chain of the source's archive. It contains everything that a stream needs to resume. */
import type { ChainId } from '#backup/timeline/chain.ts';
import type { Positions, StreamPosition } from '#storage/following/state.ts';
import type { SwitchoverState } from '#protocol/replicator/switchover.ts';
import type { ShardState } from './source-shard.ts';

export interface ArchivePosition extends SwitchoverState {
  /** The ID of the source. */
  readonly clusterId: string;
  /** The epoch of the target, for the readers of its log. */
  readonly epoch: number;
  readonly chain: ChainId;
  /** The last applied entry. It is never inside an execution unit. */
  readonly index: number;
  /** The checksum of that entry; null in a first position. */
  readonly checksum: number | null;
  readonly timeMs: number;
  /** The first index of the range with the next entry. If it is wrong, the reader lists the ranges. */
  readonly rangeIndex: number;
  readonly shard: ShardState;
  /** The last chain number of each shard that was removed before the first positions. */
  readonly removed: Readonly<Record<string, number>>;
}

export function streamName({ shard, number }: ChainId): string {
  return number === 1 ? shard : `${shard}-${number}`;
}

export function encodePosition({ index, timeMs, ...detail }: ArchivePosition): StreamPosition {
  return {
    offset: index,
    timeMs,
    detail: JSON.stringify(detail),
    hasEnded: detail.shard.isRetired,
  };
}

export function encodePositions(positions: readonly ArchivePosition[]): Positions {
  return Object.fromEntries(positions.map((one) => [streamName(one.chain), encodePosition(one)]));
}

/** Returns null for a position in another kind of source. */
export function decodePosition({ offset, timeMs, detail }: StreamPosition): ArchivePosition | null {
  try {
    const parsed = JSON.parse(detail) as Partial<ArchivePosition>;
    if (parsed.chain === undefined) return null;
    return { ...(parsed as ArchivePosition), index: offset, timeMs };
  } catch {
    return null;
  }
}

export function decodePositions(positions: Positions): ArchivePosition[] {
  return Object.values(positions).flatMap((position) => decodePosition(position) ?? []);
}
