/** Defines the facts from which both platforms compute the conditions and the shards in a cluster's status. Pure. */
import type { CLUSTER_CONDITIONS, ConditionIntent } from '#api/conditions/conditions.ts';
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { unownedSlots, hasAllSlots } from '#control/topology/resharding.ts';
import type { ObservedAcl } from '#control/topology/settings.ts';
import type { ShardView } from '#control/topology/shard.ts';
import type { PlannedShard } from '#control/topology/shards.ts';
import type { SlotRange } from '#control/topology/slots.ts';
import type { Settings } from '#protocol/admin/wire.ts';
import { findNamed } from './find-named.ts';

export type ClusterIntent = ConditionIntent<typeof CLUSTER_CONDITIONS>;

export interface SlotOwnership {
  /** Shards that own slots, or will once they are formed. Excludes empty shards that are being added or removed. */
  readonly settled: readonly ShardView[];
  /** Slots that no shard owns because their shard lost its disks. */
  readonly unowned: readonly SlotRange[];
}

export interface ClusterFacts extends SlotOwnership {
  readonly spec: Pick<MemoryClusterSpec, 'aclName' | 'changeCaptures' | 'suspend'>;
  /** The object's current status; undefined before the first one is written. */
  readonly previous: MemoryClusterStatus | undefined;
  /** True if the cluster has served before, so a missing shard is an outage and not a creation in progress. */
  readonly hasServed: boolean;
  /** Describes the restore from which the cluster is being created; null if there is none. */
  readonly restoring: string | null;
  readonly shards: readonly ShardView[];
  readonly acl: ObservedAcl;
  readonly settings: Settings;
  /** The result of {@link appliedRevision}. */
  readonly appliedRevision: number;
  /** True if the member reports that it is ready, and the platform agrees. */
  readonly isHealthy: (member: string) => boolean;
  /** The result of the kubelet's readiness probe. Null if a member that does not respond is known to be down. */
  readonly isProbedReady: ((member: string) => boolean) | null;
  /** Describes the surviving members of shards without a majority, and how an administrator can recover them. */
  readonly describeLoss: (lost: readonly ShardView[]) => string;
  /** Names the ports on which members reach each other. */
  readonly peerPorts: string;
}

export function slotOwnership(
  shards: readonly ShardView[],
  planned: readonly PlannedShard[],
  previous: MemoryClusterStatus | undefined,
): SlotOwnership {
  const isFormed = shards.every(({ record }) => record !== undefined);
  const settled = shards.filter((shard) => !hasNoSlots(shard, planned, previous));
  const before = shards.map(({ name }) => findNamed(previous?.shards, name) ?? { name, slots: [] });
  return {
    settled: hasHiddenOwner(shards, settled) ? shards : settled,
    unowned: isFormed ? (unownedSlots(shards, before) ?? []) : [],
  };
}

/** True if slots are missing that only a seemingly empty shard can own. Its last status may be lost or outdated. */
function hasHiddenOwner(shards: readonly ShardView[], settled: readonly ShardView[]): boolean {
  const hasPrimary = ({ primary }: ShardView): boolean => primary !== undefined;
  return !shards.every(hasPrimary) && settled.every(hasPrimary) && !hasAllSlots(shards);
}

/** Returns true if the shard is being added or removed and owns no slots, so no client depends on it. */
function hasNoSlots(
  { name, record, leaving, primary }: ShardView,
  planned: readonly PlannedShard[],
  previous: MemoryClusterStatus | undefined,
): boolean {
  const before = findNamed(previous?.shards, name);
  const isAdded =
    record === undefined
      ? before?.bootstrapped !== true && findNamed(planned, name)?.added === true
      : record.slots.length === 0;
  const slots = primary?.status.slots ?? before?.slots ?? [];
  return (isAdded || leaving) && slots.length === 0;
}

/** Returns the lowest settings revision among the data members of formed shards; 0 before any shard is formed. */
export function appliedRevision(
  settled: readonly ShardView[],
  previous: MemoryClusterStatus | undefined,
): number {
  // Members that do not vote yet serve no clients, so they do not count.
  const data = settled.flatMap(({ present }) => present.filter(({ kind }) => kind === 'data'));
  const before = previous?.acl?.appliedRevision ?? 0;
  // An unreachable member has at least the revision that was last reported as applied.
  const revisions = data.map(({ status }) => status?.settingsRevision ?? before);
  // There may be no data member: a shard can recover with only a log member.
  return revisions.length === 0 ? before : Math.min(...revisions);
}
