/**
 * Lists the shards and members of a cluster: those that the spec requires and those that exist. `#control/topology`
 * decides what happens to members that the spec no longer requires. Pure.
 */
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { LABELS } from '#api/names.ts';
import { controllerOf } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import {
  memberCounts,
  parseMemberName,
  shardMembers,
  withLeaving,
} from '#control/topology/members.ts';
import type { Member } from '#control/topology/members.ts';
import { planShards } from '#control/topology/shards.ts';
import type { PlannedShard, ShardRecords } from '#control/topology/shards.ts';
import { claimsOf, clusterIdOf } from '#operator/controllers/memorycluster/storage/claims.ts';

type Known = Pick<Observed, 'live' | 'object' | 'records' | 'retiring' | 'retired' | 'isAdopted'>;
type Desired = Pick<MemoryClusterSpec, 'numShards' | 'storage'>;

export function shardsFor(known: Known, desired: Desired): readonly PlannedShard[] {
  return planShards(desired.numShards, shardRecords(known, desired));
}

export function shardRecords(known: Known, { storage }: Pick<Desired, 'storage'>): ShardRecords {
  const { records, retiring, retired, isAdopted } = known;
  const id = storage.adoptClusterId;
  return {
    formed: [...records.values()],
    retiring,
    retired: [...retired.values()],
    held: id === '' ? [] : heldShards(known, id),
    isAdopted,
  };
}

/** Returns the names of the shards that have claims with the cluster ID `id`. */
export function heldShards(known: Pick<Observed, 'live'>, id: string): readonly string[] {
  const claims = claimsOf(known).filter((claim) => clusterIdOf(claim) === id);
  const shards = claims.map(({ metadata }) => metadata.labels?.[LABELS.shard] ?? '');
  return [...new Set(shards)].filter((shard) => shard !== '').toSorted();
}

/**
 * Returns the members of `shards`, plus all other existing members.
 *
 * @param shards defaults to the shards that the spec requests, before validation
 */
export function memberListOf(
  observed: Known,
  spec: MemoryClusterSpec,
  shards: readonly PlannedShard[] = shardsFor(observed, spec),
): readonly Member[] {
  const { name } = observed.object.metadata;
  const counts = memberCounts(spec);
  const wanted = shards.flatMap((shard) => shardMembers(name, shard.name, counts));
  return withLeaving(wanted, existingMembers(observed));
}

/** Returns the members that have a StatefulSet. */
export function existingMembers(observed: Pick<Observed, 'live' | 'object'>): readonly Member[] {
  const { name } = observed.object.metadata;
  return setsOf(observed).flatMap((set): readonly Member[] => {
    const member = parseMemberName(set.metadata.name);
    return member?.cluster === name ? [member] : [];
  });
}

/** Returns the members' StatefulSets, sorted by name. Excludes those left by an earlier cluster with the same name. */
export function setsOf({ live, object }: Pick<Observed, 'live' | 'object'>): readonly KubeObject[] {
  return [...live.values()]
    .filter((set) => set.kind === 'StatefulSet')
    .filter((set) => controllerOf(set)?.uid === object.metadata.uid)
    .toSorted((one, other) => (one.metadata.name < other.metadata.name ? -1 : 1));
}
