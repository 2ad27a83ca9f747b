/** Decides which parts of an archive have expired. It keeps the newest base before the window and all that follows. */
import { type Base, type ChainId, type ChainStart, isSameChain, type Timeline } from './chain.ts';
import { coveragesOf, isAfterBase, isBoundTo } from './windows.ts';

export interface ExpiredRanges {
  readonly chain: ChainId;
  /** The first index to keep; Infinity for none. */
  readonly keepFrom: number;
}

export interface Expired {
  readonly bases: readonly Base[];
  readonly ranges: readonly ExpiredRanges[];
}

export interface RetentionInput {
  readonly timeline: Timeline;
  /** The chains that the cluster's shards are archived to. */
  readonly current: readonly ChainId[];
  readonly retentionMs: number;
  readonly nowMs: number;
}

export function expiredOf({ timeline, current, retentionMs, nowMs }: RetentionInput): Expired {
  const coverages = coveragesOf(timeline);
  const usable = coverages.filter(({ fromMs, toMs }) => fromMs <= toMs);
  // Both the archiver's clock and shard time must have passed, because either can jump ahead.
  const cutoffMs = Math.min(nowMs, Math.max(...usable.map(({ toMs }) => toMs))) - retentionMs;
  const anchor = usable.findLast(({ fromMs }) => fromMs <= cutoffMs);
  if (anchor === undefined) return { bases: [], ranges: [] };
  // An older base stays while it restores later times than the anchor, as the other side of a fork can.
  const kept = coverages
    .filter(({ fromMs, toMs }) => fromMs >= anchor.fromMs || toMs > Math.max(anchor.toMs, cutoffMs))
    .map(({ base }) => base);
  const ranges = timeline.chains
    .map((chain) => ({ chain, keepFrom: Math.min(...kept.map((base) => neededFrom(base, chain))) }))
    .filter(({ chain, keepFrom }) =>
      keepFrom === Infinity
        ? !current.some((one) => isSameChain(one, chain))
        : keepFrom > chain.after.index + 1,
    );
  return { bases: timeline.bases.filter((base) => !kept.includes(base)), ranges };
}

/** Returns the first index of the chain that a base may need; Infinity for none. */
export function neededFrom(base: Base, chain: ChainStart): number {
  if (!isBoundTo(base, chain)) return isAfterBase(base, chain) ? chain.after.index + 1 : Infinity;
  return base.manifest.parts.find(({ shard }) => shard === chain.shard)?.index ?? 0;
}
