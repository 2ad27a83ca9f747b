/**
 * Lists the shards and members of a cluster: those that the spec requires and those that exist. `#control/topology`
 * decides what happens to members that the spec no longer requires. Pure.
 */
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { requestedShards } from '#control/autoscaling/decide.ts';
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
import { knownClusterId } from '#operator/controllers/memorycluster/records/records.ts';
import {
  claimsOf,
  clusterIdOf,
  isMarkedEmpty,
  memberOf,
} from '#operator/controllers/memorycluster/storage/claims.ts';
import { mayHoldData } from '#operator/controllers/memorycluster/storage/unbound-claims.ts';

type Known = Pick<
  Observed,
  'live' | 'object' | 'previous' | 'records' | 'retiring' | 'retired' | 'isAdopted'
>;

export function shardRecords(known: Known): ShardRecords {
  const { records, retiring, retired, isAdopted } = known;
  const used = ownClaims(known).filter((claim) => mayHoldData(claim) && !isMarkedEmpty(claim));
  const held = new Set(used.flatMap(({ metadata }) => memberOf(metadata.name)?.shard ?? []));
  return {
    formed: [...records.values()],
    retiring,
    retired: [...retired.values()],
    held: [...held],
    isAdopted,
  };
}

/** Returns the claims with this cluster's ID that are not retired. */
function ownClaims(known: Known): readonly KubeObject[] {
  const id = knownClusterId(known);
  return id === '' ? [] : claimsOf(known).filter((claim) => clusterIdOf(claim) === id);
}

/**
 * Returns the members of `shards`, plus all other existing members.
 *
 * @param shards defaults to the shards that the spec and autoscaling request, before validation
 */
export function memberListOf(
  observed: Known,
  spec: MemoryClusterSpec,
  shards: readonly PlannedShard[] = planShards(
    requestedShards(spec, observed.previous?.autoscaling),
    shardRecords(observed),
  ),
): readonly Member[] {
  const { name } = observed.object.metadata;
  const counts = memberCounts(spec);
  const wanted = shards.flatMap((shard) => shardMembers(name, shard.name, counts));
  return withLeaving(wanted, existingMembers(observed));
}

/** Returns the members that have a StatefulSet or a claim. */
export function existingMembers(observed: Known): readonly Member[] {
  const members = [
    ...setsOf(observed).map(({ metadata }) => parseMemberName(metadata.name)),
    ...ownClaims(observed).map(({ metadata }) => memberOf(metadata.name)),
  ].flatMap((member) => (member?.cluster === observed.object.metadata.name ? [member] : []));
  return [...new Map(members.map((member) => [member.name, member])).values()];
}

/** Returns the members' StatefulSets, sorted by name. Excludes those left by an earlier cluster with the same name. */
export function setsOf({ live, object }: Pick<Observed, 'live' | 'object'>): readonly KubeObject[] {
  return [...live.values()]
    .filter((set) => set.kind === 'StatefulSet')
    .filter((set) => controllerOf(set)?.uid === object.metadata.uid)
    .toSorted((one, other) => (one.metadata.name < other.metadata.name ? -1 : 1));
}
