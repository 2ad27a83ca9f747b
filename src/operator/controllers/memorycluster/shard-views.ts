/** Builds the view of each shard of a cluster from the status that its members report. Pure. */
import { identityConfigMapName, memberHost, PEER_PORT } from '#api/names.ts';
import type { ClusterContext } from '#control/resources/manifest.ts';
import { viewShards as viewAll } from '#control/topology/initial-slots.ts';
import type { Member } from '#control/topology/members.ts';
import { viewShard } from '#control/topology/shard.ts';
import type { SeenMember, ShardView } from '#control/topology/shard.ts';
import type { PlannedShard } from '#control/topology/shards.ts';
import { ALL_SLOTS, type SlotRange } from '#control/topology/slots.ts';
import type { Restoration } from './backups/restoration.ts';
import { hasServed } from './backups/restore.ts';
import type { Observed } from './observed.ts';
import { REMOVE_CLAIMS } from './storage/adoption.ts';

/** The inputs to the shard views, other than the observed state. */
export interface ShardSources {
  readonly context: ClusterContext;
  readonly clusterId: string;
  readonly planned: readonly PlannedShard[];
  readonly memberList: readonly Member[];
  /** The digests of the initial snapshots of new shards. */
  readonly snapshotDigests: Restoration['snapshotDigests'];
  /** RFC 3339. */
  readonly now: string;
}

export function viewShards(observed: Observed, sources: ShardSources): readonly ShardView[] {
  const ofShard = Map.groupBy(sources.memberList, (member) => member.shard);
  const { previous, records } = observed;
  return viewAll(sources.planned, {
    isFormed: (shard) => records.has(shard),
    hasServed: hasServed(previous),
    before: previous?.shards ?? [],
    view: (shard, grants) =>
      viewOne(observed, sources, shard, ofShard.get(shard.name) ?? [], grants),
  });
}

function viewOne(
  observed: Observed,
  { context, clusterId, snapshotDigests, now }: ShardSources,
  { name: shard, slots, leaving }: PlannedShard,
  ofShard: readonly Member[],
  grants?: readonly SlotRange[] | null,
): ShardView {
  const { spec, name } = context;
  const members = ofShard.map((member): SeenMember => {
    const status = observed.members.get(member.name)?.status ?? null;
    return { ...member, status, host: memberHost(context, member.name), peerPort: PEER_PORT };
  });
  const shardState = {
    shard,
    members,
    leaving,
    record: observed.records.get(shard),
    clusterId,
    slots: slots ?? ALL_SLOTS,
    ...(grants === undefined ? {} : { grants }),
    adoptClusterId: spec.storage.adoptClusterId,
    ...(snapshotDigests.has(shard) ? { seed: snapshotDigests.get(shard) ?? null } : {}),
    remedies: {
      removeDisks: REMOVE_CLAIMS,
      beginEmpty: `set suspend to true, delete the ConfigMap ${identityConfigMapName(name, shard)}, and set suspend to false`,
    },
  };
  const reported = viewShard(shardState, now);
  const view = { ...reported, serves: reported.serves && keepsDataMember(observed, members) };
  return spec.suspend ? { ...view, membership: null, departed: [] } : view;
}

/** A terminating primary still responds, but its shard keeps serving only if another data member can take over. */
function keepsDataMember(observed: Observed, members: readonly SeenMember[]): boolean {
  return members.some(
    ({ name, kind, status }) =>
      kind === 'data' && status !== null && observed.members.get(name)?.pod?.deleting !== true,
  );
}
