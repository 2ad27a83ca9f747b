/**
 * Computes the times to which an archive can be restored. A time is restorable from a base if no part of the base is
 * later, and each chain that continues the base is closed or has a later entry.
 */
import type { Gap, Period } from '#protocol/backup/archiver.ts';
import {
  type Base,
  type Chain,
  type ChainId,
  type ChainStart,
  type Damage,
  isClosed,
  isSameChain,
  lastTimeOf,
  latestTimeOf,
  type Timeline,
} from './chain.ts';
import { sourceTimeOfBase, sourceTimeOfTail } from './source-time.ts';

/** The period that one base can restore. It is empty if `toMs` is less than `fromMs`. */
export interface Coverage extends Period {
  readonly base: Base;
  /** The chains that the base is bound to, then those of later shards, which begin with an empty shard. */
  readonly chains: readonly Chain[];
  /** The chain that ends the period. */
  readonly limit: ChainId;
}

interface Limit {
  readonly limit: ChainId;
  readonly toMs: number;
}

/** Returns the earliest time that a base can restore. */
export function startTimeOf(base: Base, chains: readonly Chain[]): number {
  const { manifest, binding } = base;
  const limits = manifest.parts.map(({ shard, index }) => {
    const chain = chains.find((one) => one.shard === shard && isBoundTo(base, one));
    return chain === undefined ? Infinity : latestTimeOf(chain, index);
  });
  const times = manifest.parts.map(({ shardTimeMs }, at) => Math.min(shardTimeMs, limits[at]));
  // If the clocks were ahead during the backup, it precedes the rewinds of its shards.
  const rewinds = limits.filter(Number.isFinite);
  const latestMs = rewinds.length === 0 ? Infinity : Math.max(...rewinds);
  const startedMs = Math.max(Date.parse(manifest.startedAt), binding.timeMs);
  return Math.max(Math.min(startedMs, latestMs), ...times);
}

export function isBoundTo({ binding }: Base, { shard, number }: ChainId): boolean {
  return binding.chains[shard] === number;
}

/** True if the chain began after the base was started. */
export function isAfterBase({ binding }: Base, { shard, number }: ChainId): boolean {
  return number > (binding.highest[shard] ?? 0);
}

/** Returns the first index of the chain that a base may need; Infinity for none. */
export function neededFrom(base: Base, chain: ChainStart): number {
  if (!isBoundTo(base, chain)) return isAfterBase(base, chain) ? chain.after.index + 1 : Infinity;
  return base.manifest.parts.find(({ shard }) => shard === chain.shard)?.index ?? 0;
}

/** Returns the damage that a replay from the base would reach. */
export function damageAfter(base: Base, { damage = [] }: Timeline): Damage[] {
  return damage.filter(({ chain, index }) => neededFrom(base, chain) <= index);
}

/** Returns the coverage of every base by the cluster's own clock, oldest first. */
export function coveragesOf(timeline: Timeline): Coverage[] {
  return timeline.bases
    .map((base) => coverageOf(base, timeline))
    .sort((a, b) => a.fromMs - b.fromMs);
}

/** Like {@link coveragesOf}, but data that the cluster has received as a standby has the time of its source. */
export function datedCoveragesOf(timeline: Timeline): Coverage[] {
  const dated = coveragesOf(timeline).map((coverage) => {
    if (coverage.toMs < coverage.fromMs) return coverage;
    const { base, chains } = coverage;
    const fromMs = sourceTimeOfBase(base, chains) ?? coverage.fromMs;
    const ends = chains.map((chain) => sourceTimeOfTail(base, chain));
    return { ...coverage, fromMs, toMs: Math.max(fromMs, Math.min(coverage.toMs, ...ends)) };
  });
  return dated.sort((a, b) => a.fromMs - b.fromMs);
}

function coverageOf(base: Base, timeline: Timeline): Coverage {
  const all = timeline.chains;
  const bound = all.filter((chain) => isBoundTo(base, chain));
  const later = all.filter((chain) => isAfterBase(base, chain) && beginsShard(chain, all));
  const limits: Limit[] = later.map((chain) => ({ limit: chain, toMs: endOfLaterShard(chain) }));
  for (const [shard, number] of Object.entries(base.binding.chains)) {
    const chain = bound.find((one) => one.shard === shard);
    limits.push({ limit: { shard, number }, toMs: chain === undefined ? 0 : endOf(chain) });
  }
  for (const { chain, timeMs } of damageAfter(base, timeline))
    limits.push({ limit: chain, toMs: timeMs - 1 });
  const { limit, toMs } = limits.reduce((one, other) => (other.toMs < one.toMs ? other : one));
  const chains = [...bound, ...later.filter(({ after }) => after.index === 0)];
  // All chains are closed only if the chain of the shard that took their slots is lost.
  const finiteMs = toMs === Infinity ? Math.max(...chains.map(lastTimeOf)) - 1 : toMs;
  return { base, chains, limit, fromMs: startTimeOf(base, bound), toMs: finiteMs };
}

/** An archiver that lacks the key of a shard's chain begins a second `New` chain for the same shard. */
function beginsShard({ reason, incarnation, number }: Chain, all: readonly Chain[]): boolean {
  return (
    reason === 'New' && !all.some((one) => one.incarnation === incarnation && one.number < number)
  );
}

/** More entries may follow with the time of the last one, so that time is not yet restorable. */
function endOf(chain: Chain): number {
  return isClosed(chain) ? Infinity : lastTimeOf(chain) - 1;
}

function endOfLaterShard(chain: Chain): number {
  const isReplayable = chain.after.index === 0 && endOf(chain) > 0;
  return isReplayable ? endOf(chain) : chain.absentUntilMs - 1;
}

/** Returns the restorable periods, in ascending order. */
export function windowsOf(timeline: Timeline): Period[] {
  return merged(datedCoveragesOf(timeline)).map(({ fromMs, toMs }) => ({ fromMs, toMs }));
}

/** Joins overlapping periods. Each result has the chains and the limit of the coverage that ends it. */
function merged(coverages: readonly Coverage[]): Coverage[] {
  const windows: Coverage[] = [];
  for (const next of coverages.filter(({ fromMs, toMs }) => fromMs <= toMs)) {
    const last = windows.at(-1);
    if (last === undefined || next.fromMs > last.toMs + 1) windows.push(next);
    else if (next.toMs >= last.toMs) windows[windows.length - 1] = { ...next, fromMs: last.fromMs };
  }
  return windows;
}

/**
 * Returns the newest base of each history that covers the time, oldest first. With no result, the time is not
 * restorable. With several, the log has forked and the user must choose.
 */
export function historiesAt(timeline: Timeline, timeMs: number): Coverage[] {
  const covering = datedCoveragesOf(timeline).filter(
    (one) => one.fromMs <= timeMs && timeMs <= one.toMs,
  );
  return covering.filter(
    (one, at) => !covering.slice(at + 1).some(({ base }) => leadsTo(one, base)),
  );
}

function leadsTo({ chains }: Coverage, { binding }: Base): boolean {
  return Object.entries(binding.chains).every(([shard, number]) =>
    chains.some((chain) => isSameChain(chain, { shard, number })),
  );
}

/**
 * Returns a chain that keeps the coverage from growing, or null if it grows as the current chains do.
 * @param current the chain that each shard of the cluster is archived to.
 */
export function blockerOf(
  { base, chains }: Coverage,
  timeline: Timeline,
  current: readonly Chain[],
): ChainId | null {
  const isIncomplete = (chain: Chain): boolean =>
    chain.reason === 'New' && chain.after.index > 0 && isAfterBase(base, chain);
  const lacks = (list: readonly ChainId[], id: ChainId): boolean =>
    !list.some((one) => isSameChain(one, id));
  const bound = Object.entries(base.binding.chains).map(([shard, number]) => ({ shard, number }));
  return (
    damageAfter(base, timeline).at(0)?.chain ??
    bound.find((id) => lacks(chains, id)) ??
    chains.find((chain) => !isClosed(chain) && lacks(current, chain)) ??
    current.find((chain) => !isClosed(chain) && lacks(chains, chain)) ??
    timeline.chains.find(isIncomplete) ??
    null
  );
}

/**
 * Returns the periods after the first window that cannot be restored.
 * @param current as for {@link blockerOf}.
 */
export function gapsOf(timeline: Timeline, current: readonly Chain[]): Gap[] {
  const windows = merged(datedCoveragesOf(timeline));
  return windows.flatMap((window, at): Gap[] => {
    const next = windows.at(at + 1);
    const cause = next === undefined ? blockerOf(window, timeline, current) : window.limit;
    if (cause === null) return [];
    const toMs = next === undefined ? null : next.fromMs - 1;
    const reason = reasonOf(cause, window, timeline);
    return [{ fromMs: window.toMs + 1, toMs, shard: cause.shard, reason }];
  });
}

function reasonOf(cause: ChainId, coverage: Coverage, timeline: Timeline): Gap['reason'] {
  const { chains } = timeline;
  if (damageAfter(coverage.base, timeline).some(({ chain }) => isSameChain(chain, cause)))
    return 'Damaged';
  if (!coverage.chains.some((chain) => isSameChain(chain, cause))) return 'Compacted';
  const successor = chains.find((one) => isSameChain(one, { ...cause, number: cause.number + 1 }));
  return successor === undefined || successor.reason === 'New' ? 'Unclosed' : successor.reason;
}
