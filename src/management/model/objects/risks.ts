/** Finds the spec changes that reduce capacity, durability or protection, or that disconnect clients. */
import { OPEN_ACCESS } from '#api/acl.ts';
import type { Kind } from '#api/kinds.ts';
import { parseQuantity } from '#api/schema/quantity.ts';
import { listAt, stringAt } from '#kube/object.ts';
import { isSameJson, type Spec, valueOrDefault } from './spec.ts';

/** Receives two values that differ. */
type Test = (before: unknown, after: unknown) => boolean;
type Risk = readonly [path: string, test: Test, message: string];

export const OPEN_ACCESS_RISK =
  'Open access: every client that can reach the cluster has full access without a password.';

const changes: Test = () => true;
const becomes =
  (value: unknown): Test =>
  (_, after) =>
    after === value;
const losesItems: Test = (before, after) =>
  listAt(before).some((item) => !listAt(after).includes(item));
const namesIn = (list: unknown): string[] => listAt(list).map((item) => stringAt(item, 'name'));
const losesNames: Test = (before, after) => losesItems(namesIn(before), namesIn(after));
/** An unset amount depends on the operator's configuration, so it can be larger or smaller. */
const mayShrink: Test = (before, after) =>
  (parseQuantity(String(after)) ?? 0) < (parseQuantity(String(before)) ?? Infinity);

const RISKS: Readonly<Partial<Record<Kind, readonly Risk[]>>> = {
  MemoryCluster: [
    ['suspend', becomes(true), 'All members stop, and clients cannot connect.'],
    ['paused', becomes(true), 'The operator stops changing and repairing the cluster.'],
    ['numShards', mayShrink, 'Shards are removed. Their keys must fit in the remaining shards.'],
    [
      'autoscaling.maxShards',
      (before, after) => after !== undefined && mayShrink(before, after),
      'Any shards above this number are removed.',
    ],
    ['numReplicasPerShard', mayShrink, 'Replicas are removed, and their clients disconnect.'],
    ['transactionLog.copies', mayShrink, 'With fewer log copies, a shard survives fewer failures.'],
    ['resources.limits.memory', mayShrink, 'Members restart. The data must fit in the new memory.'],
    ['nodeType', changes, 'Members restart. The data must fit in the new node type.'],
    ['dataTiering.capacity', changes, 'Members restart. The capacity cannot be lowered again.'],
    ['durability', becomes('async'), 'A failure can lose acknowledged writes.'],
    ['aclName', becomes(OPEN_ACCESS), OPEN_ACCESS_RISK],
    [
      'aclName',
      (_, after) => after !== OPEN_ACCESS && after !== '',
      'Only the users of the new ACL keep access.',
    ],
    ['clusterMode', becomes(true), 'Clients must support Redis Cluster. You cannot undo this.'],
    ['engineVersion', changes, 'You cannot return to an older engine version.'],
    ['snapshotRetentionLimit', mayShrink, 'Fewer automatic backups are kept.'],
    ['pointInTimeRecovery.retentionDays', mayShrink, 'Fewer points in time will be restorable.'],
    ['follow', becomes(undefined), 'A following cluster stops replicating, but stays read-only.'],
    ['changeCaptures', losesNames, 'The consumers of a removed capture miss all later changes.'],
    ['storage.reclaimPolicy', becomes('Delete'), 'Deleting the cluster will delete its data.'],
    ['deletionProtection', becomes(false), 'The cluster is no longer protected from deletion.'],
  ],
  User: [
    ['authenticationMode.type', becomes('no-password'), 'Any client can log in as this user.'],
  ],
  ACL: [['userNames', losesItems, 'The removed users lose access, and their connections close.']],
  Snapshot: [['deletionPolicy', becomes('Delete'), 'Deleting the backup will delete its files.']],
};

export function risksOf(kind: Kind, before: Spec, after: Spec): string[] {
  return (RISKS[kind] ?? []).flatMap(([path, test, message]) => {
    const [old, next] = [before, after].map((spec) => valueOrDefault(kind, spec, path));
    return !isSameJson(old, next) && test(old, next) ? [message] : [];
  });
}
