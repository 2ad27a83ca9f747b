/**
 * Who belongs to a cluster: the shards and members that its spec asks for, and those that are there. What is to become
 * of the others, `#operator/topology` decides. Pure.
 */
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { controllerOf } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import { LABELS } from '#api/names.ts';
import {
  memberCounts,
  parseMemberName,
  shardMembers,
  withLeaving,
} from '#operator/topology/members.ts';
import type { Member } from '#operator/topology/members.ts';
import { planShards } from '#operator/topology/shards.ts';
import type { PlannedShard, ShardRecords } from '#operator/topology/shards.ts';
import { claimsOf, clusterIdOf } from '#operator/controllers/memorycluster/storage/adoption.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';

type Known = Pick<Observed, 'live' | 'object' | 'records' | 'retiring' | 'retired' | 'isAdopted'>;
type Wish = Pick<MemoryClusterSpec, 'numShards' | 'storage'>;

export function shardsFor(known: Known, wish: Wish): readonly PlannedShard[] {
  return planShards(wish.numShards, shardRecords(known, wish));
}

export function shardRecords(known: Known, { storage }: Pick<Wish, 'storage'>): ShardRecords {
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

/** Names of the shards of which there are claims of the cluster `id`. */
export function heldShards(known: Pick<Observed, 'live'>, id: string): readonly string[] {
  const claims = claimsOf(known).filter((claim) => clusterIdOf(claim) === id);
  const shards = claims.map(({ metadata }) => metadata.labels?.[LABELS.shard] ?? '');
  return [...new Set(shards)].filter((shard) => shard !== '').toSorted();
}

/**
 * The members of `shards`, and all others that are there.
 *
 * @param shards when the wish is not judged yet, those that it asks for
 */
export function rosterOf(
  observed: Known,
  spec: MemoryClusterSpec,
  shards: readonly PlannedShard[] = shardsFor(observed, spec),
): readonly Member[] {
  const { name } = observed.object.metadata;
  const counts = memberCounts(spec);
  const wanted = shards.flatMap((shard) => shardMembers(name, shard.name, counts));
  return withLeaving(wanted, existingMembers(observed));
}

/** Those that have a StatefulSet. */
export function existingMembers(observed: Pick<Observed, 'live' | 'object'>): readonly Member[] {
  const { name } = observed.object.metadata;
  return setsOf(observed).flatMap((set): readonly Member[] => {
    const member = parseMemberName(set.metadata.name);
    return member?.cluster === name ? [member] : [];
  });
}

/** The members' StatefulSets by name; those that are left over from a predecessor of the same name do not count. */
export function setsOf({ live, object }: Pick<Observed, 'live' | 'object'>): readonly KubeObject[] {
  return [...live.values()]
    .filter((set) => set.kind === 'StatefulSet')
    .filter((set) => controllerOf(set)?.uid === object.metadata.uid)
    .toSorted((one, other) => (one.metadata.name < other.metadata.name ? -1 : 1));
}
