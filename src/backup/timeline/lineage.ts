/** Summarizes an archive for the choice among clusters with one name: when it accepted writes, and on whose data. */
import type { Period } from '#protocol/backup/archiver.ts';
import { type Totals, totalsOf } from '#protocol/backup/manifest.ts';
import { endTimeOf, type RoleChange, type Timeline } from './chain.ts';
import { startTimeOf, windowsOf } from './windows.ts';

/** A period in which a cluster accepted writes, as far as its archive retains it. An unknown end is Infinity. */
export interface WritePeriod extends Period {
  /** The ID of the cluster whose data it began with; '' for none, or if the archive does not record it. */
  readonly parentId: string;
  readonly isPromotion: boolean;
}

export interface ArchiveSummary {
  readonly clusterId: string;
  /** '' if no readable object records it. */
  readonly namespace: string;
  /** In ascending order. */
  readonly writes: readonly WritePeriod[];
  /** The ID of the cluster that it follows at the end of its archive; '' for a Redis server; null for none. */
  readonly sourceId: string | null;
  /** From the earliest to the latest restorable time; null if there is none. */
  readonly window: Period | null;
  /** The size of the newest base backup; null if there is none. */
  readonly size: Totals | null;
}

interface Role extends RoleChange {
  readonly chain: number;
}

export function summaryOf(clusterId: string, timeline: Timeline): ArchiveSummary {
  const { bases, chains, isOutlived = false } = timeline;
  const newest = bases.at(-1);
  const restoredFrom = bases.map(({ binding }) => binding.lineage?.restoredFrom).findLast(Boolean);
  const shards = [...new Set(chains.map(({ shard }) => shard))].map((shard) => {
    const own = chains.filter((chain) => chain.shard === shard);
    return { own, roles: rolesOf(timeline, shard) };
  });
  const periods = shards.flatMap(({ own, roles }) =>
    writePeriodsOf(roles, isOutlived ? Infinity : endTimeOf(own), restoredFrom ?? ''),
  );
  const follower = shards.find(({ roles }) => roles.at(-1)?.isFollowing === true);
  const windows = windowsOf(timeline);
  const last = windows.at(-1);
  return {
    clusterId,
    namespace: newest?.manifest.cluster.namespace ?? chains.at(-1)?.namespace ?? '',
    writes: merged(periods),
    sourceId:
      follower === undefined
        ? null
        : follower.own.at(-1)?.tail?.following?.sourceId || (follower.roles.at(-1)?.sourceId ?? ''),
    window: last === undefined ? null : { fromMs: windows[0].fromMs, toMs: last.toMs },
    size: newest === undefined ? null : totalsOf(newest.manifest.parts),
  };
}

/** Returns the role of a shard at each base, demotion and promotion, in log order. */
function rolesOf({ bases, chains }: Timeline, shard: string): Role[] {
  const inBases = bases.flatMap((base): Role[] => {
    const part = base.manifest.parts.find((one) => one.shard === shard);
    if (part === undefined) return [];
    const { isFollowing = false, sourceId = '' } = base.binding.lineage?.following[shard] ?? {};
    const chain = base.binding.chains[shard];
    return [{ chain, index: part.index, timeMs: startTimeOf(base, chains), isFollowing, sourceId }];
  });
  const changes = chains
    .filter((chain) => chain.shard === shard)
    .flatMap(({ number, tail }) =>
      (tail?.following?.changes ?? []).map((change) => ({ ...change, chain: number })),
    );
  return [...inBases, ...changes].sort((a, b) => a.chain - b.chain || a.index - b.index);
}

function writePeriodsOf(
  roles: readonly Role[],
  endMs: number,
  restoredFrom: string,
): WritePeriod[] {
  return roles.flatMap(({ isFollowing, sourceId, timeMs }, at) => {
    const before = at === 0 ? undefined : roles[at - 1];
    if (isFollowing || before?.isFollowing === false) return [];
    const toMs = roles.slice(at).find((role) => role.isFollowing)?.timeMs ?? endMs;
    const isPromotion = sourceId !== '' || before !== undefined;
    const parentId = isPromotion ? sourceId || (before?.sourceId ?? '') : restoredFrom;
    return [{ fromMs: timeMs, toMs: Math.max(timeMs, toMs), parentId, isPromotion }];
  });
}

/** A cluster accepts writes while any of its shards does. */
function merged(periods: readonly WritePeriod[]): WritePeriod[] {
  const result: WritePeriod[] = [];
  for (const next of periods.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const last = result.at(-1);
    if (last === undefined || next.fromMs > last.toMs) result.push(next);
    else result[result.length - 1] = { ...last, toMs: Math.max(last.toMs, next.toMs) };
  }
  return result;
}
