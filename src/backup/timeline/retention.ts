/** Decides which parts of an archive have expired. It keeps the newest base before the window and all that follows. */
import { type ChainId, isSameChain, type Timeline } from './chain.ts';
import { coveragesOf, isAfterBase, isBoundTo, neededFrom } from './windows.ts';

export interface ExpiredRanges {
  readonly chain: ChainId;
  /** The first index to keep; Infinity for none. */
  readonly keepFrom: number;
}

export interface Expired {
  /** The object names of the manifests. */
  readonly bases: readonly string[];
  readonly ranges: readonly ExpiredRanges[];
}

export interface RetentionInput {
  readonly timeline: Timeline;
  /** The chains that the cluster's shards are archived to. */
  readonly current: readonly ChainId[];
  /** The bases and chains that are damaged or need another key, such as those from before encryption was enabled. */
  readonly unreadable: { readonly bases: readonly string[]; readonly chains: readonly ChainId[] };
  readonly retentionMs: number;
  readonly nowMs: number;
}

export function expiredOf(input: RetentionInput): Expired {
  const { timeline, current, unreadable, retentionMs, nowMs } = input;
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
  // The name of a base contains its time, and a chain's number shows whether it preceded a base.
  const unreadableBases = unreadable.bases.filter((name) =>
    kept.every(({ object }) => name < object),
  );
  const unreadableRanges = unreadable.chains
    .filter((chain) => !kept.some((base) => isBoundTo(base, chain) || isAfterBase(base, chain)))
    .map((chain) => ({ chain, keepFrom: Infinity }));
  const bases = timeline.bases.filter((base) => !kept.includes(base)).map(({ object }) => object);
  return { bases: [...unreadableBases, ...bases], ranges: [...unreadableRanges, ...ranges] };
}
