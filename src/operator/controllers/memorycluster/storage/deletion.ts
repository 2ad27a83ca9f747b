/**
 * Decides when the deletion of a cluster may complete. Three finalizers can keep the cluster running: one while
 * `deletionProtection` is set, one until its final Snapshot is complete, and one until its log is archived. The chart's
 * admission policy normally refuses the deletion of a protected cluster; the finalizer covers the cases that admission
 * does not see, such as the deletion of the CRD. A fourth exists while the cluster owns its claims, so that a late
 * change to `reclaimPolicy: Retain` still keeps them. Pure.
 */
import { hasLocation } from '#api/backups.ts';
import type { CLUSTER_CONDITIONS, ConditionIntent } from '#api/conditions/conditions.ts';
import { FINALIZERS } from '#api/names.ts';
import { archiveSettings } from '#api/point-in-time.ts';
import { ownedBy } from '#kube/apply.ts';
import { fieldAt, stringAt, type KubeObject } from '#kube/object.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import { deletionWait } from '#operator/controllers/memorycluster/archive/waits.ts';
import { hasServed } from '#operator/controllers/memorycluster/backups/restore.ts';
import { snapshotOf } from '#operator/controllers/memorycluster/backups/snapshots.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { Observed, SnapshotSummary } from '#operator/controllers/memorycluster/observed.ts';
import { allClaimsOf, clusterIdOf } from './claims.ts';

type Intent = ConditionIntent<typeof CLUSTER_CONDITIONS>;

export interface DeletionPlan {
  /** null if the finalizers need no change. */
  readonly finalizers: readonly string[] | null;
  readonly actions: readonly Action[];
  /** Why a deleted cluster keeps running; null if it is not deleted or nothing blocks the deletion. */
  readonly heldBy: 'protection' | 'snapshot' | 'archive' | 'failing-archive' | null;
  /** The condition to report if the deletion needs an administrator. */
  readonly stalled: Intent | null;
}

const NOTHING: DeletionPlan = { finalizers: null, actions: [], heldBy: null, stalled: null };
/** Reasons of a Snapshot's condition Ready that may not clear by themselves. */
const SNAPSHOT_FAULTS = [
  'Failed',
  'Retrying',
  'NoProgress',
  'Refused',
  'NoPlace',
  'ClusterNotReady',
];

/** @param view null if the spec cannot be parsed */
export function planDeletion(
  observed: Observed,
  view: ClusterView | null,
  now: string,
): DeletionPlan {
  const { object } = observed;
  const { finalizers = [], deletionTimestamp, uid = '' } = object.metadata;
  // An invalid field elsewhere in the spec must not switch off either safeguard.
  const isProtected = fieldAt(object, 'spec', 'deletionProtection') === true;
  const name = stringAt(object, 'spec', 'finalSnapshotName');
  const isRetaining = stringAt(object, 'spec', 'storage', 'reclaimPolicy') !== 'Delete';
  const owned = allClaimsOf(observed).filter(
    (claim) => clusterIdOf(claim) !== '' && ownedBy(uid)(claim),
  );
  const releases = isRetaining ? owned.map((claim) => release(claim, uid)) : [];
  if (deletionTimestamp === undefined) {
    const wanted = [
      ...(isRetaining && owned.length === 0 ? [] : [FINALIZERS.claims]),
      ...(isProtected ? [FINALIZERS.deletionProtection] : []),
      ...(name === '' ? [] : [FINALIZERS.finalSnapshot]),
      ...(view === null || archiveSettings(view.context.spec) === null ? [] : [FINALIZERS.archive]),
    ];
    return view === null
      ? NOTHING
      : { ...NOTHING, actions: releases, finalizers: withOurs(finalizers, wanted) };
  }
  if (isProtected && finalizers.includes(FINALIZERS.deletionProtection)) {
    // The final Snapshot waits too: the cluster may take writes for a long time yet.
    const message =
      'the cluster was deleted but keeps running: set spec.deletionProtection to false to complete the deletion';
    return { ...NOTHING, heldBy: 'protection', stalled: stalled('DeletionProtected', message) };
  }
  // The field may have been set just before the deletion, and any other finalizer of ours then holds the cluster.
  const isDue = name !== '' && withOurs(finalizers, []) !== null;
  const pending = isDue ? pendingSnapshot(view, name, deletionTimestamp) : null;
  if (pending !== null) return pending;
  const wait = view === null ? null : deletionWait(view, now);
  if (wait?.isExpired === false) return { ...NOTHING, heldBy: 'archive' };
  // Retained volumes still have the writes that the archive lacks.
  if (wait !== null && !isRetaining) {
    const message =
      'the archive lacks the last writes, and the deletion would destroy them: fix the fault in the condition ArchiveHealthy, ' +
      'set storage.reclaimPolicy to Retain, or remove pointInTimeRecovery';
    return {
      ...NOTHING,
      heldBy: 'failing-archive',
      stalled: stalled('ArchiveIncomplete', message),
    };
  }
  if (releases.length > 0) return { ...NOTHING, actions: releases };
  return { ...NOTHING, finalizers: withOurs(finalizers, []) };
}

function release(claim: KubeObject, ownerUid: string): Action {
  const ownerReferences = (claim.metadata.ownerReferences ?? []).filter(
    ({ uid }) => uid !== ownerUid,
  );
  return {
    type: 'repair-metadata',
    object: { ...claim, metadata: { ...claim.metadata, ownerReferences } },
  };
}

/** Returns null if the cluster need not wait for its final Snapshot any longer. */
function pendingSnapshot(
  view: ClusterView | null,
  name: string,
  deletedAt: string,
): DeletionPlan | null {
  const waiting = (fault: string, actions: readonly Action[] = []): DeletionPlan => ({
    finalizers: null,
    actions,
    heldBy: 'snapshot',
    stalled:
      fault === '' ? null : stalled('FinalSnapshotMissing', `no final snapshot yet: ${fault}`),
  });
  if (view === null) return waiting('');
  if (!mayHaveData(view)) return null;
  const { snapshots, applyErrors } = view.observed;
  const found = snapshots.find((one) => one.name === name);
  if (found === undefined && !hasLocation(view.context.spec.backups))
    return waiting(
      'the cluster has no backup location: set spec.backups, or clear spec.finalSnapshotName',
    );
  if (found !== undefined && !isFinalOf(found, view, deletedAt)) {
    return waiting(
      `the Snapshot ${name} already exists and was not taken for this deletion: ` +
        'change spec.finalSnapshotName, or delete that Snapshot',
    );
  }
  const refused = applyErrors.find(({ object }) => object === `Snapshot/${name}`);
  const message = found?.message ?? refused?.message ?? '';
  // Kubernetes creates nothing in a namespace that is being deleted.
  if (found?.phase === 'available' || message.includes('is being terminated')) return null;
  if (found !== undefined) {
    return waiting(SNAPSHOT_FAULTS.includes(found.reason) ? `${name}: ${message}` : '');
  }
  const spec = { clusterName: view.context.name, deletionPolicy: 'Retain' };
  return waiting(message, [{ type: 'create', manifest: snapshotOf(view, name, 'final', spec) }]);
}

/** Also true while a shard is being added, and while adopted volumes have no shard records yet. */
function mayHaveData({ shards, observed, clusterId, context }: ClusterView): boolean {
  return (
    shards.some(({ record }) => record !== undefined) ||
    (clusterId !== '' && clusterId === context.spec.storage.adoptClusterId) ||
    hasServed(observed.previous) ||
    observed.previous?.phase === 'snapshotting'
  );
}

/**
 * A cluster that adopts volumes has the cluster ID of its predecessor, so the ID proves nothing about the Snapshot's
 * age. Both timestamps come from the API server. Snapshots that an older operator created have no cluster UID.
 */
function isFinalOf(snapshot: SnapshotSummary, view: ClusterView, deletedAt: string): boolean {
  return (
    snapshot.source === 'final' &&
    snapshot.copyOf === '' &&
    snapshot.clusterId === view.clusterId &&
    (snapshot.clusterUid ?? view.context.uid) === view.context.uid &&
    Date.parse(snapshot.createdAt) >= Date.parse(deletedAt)
  );
}

/** Returns the finalizers with Holdfast's own set to exactly `wanted`; null if nothing changes. */
function withOurs(present: readonly string[], wanted: readonly string[]): readonly string[] | null {
  const ours: readonly string[] = [
    FINALIZERS.deletionProtection,
    FINALIZERS.finalSnapshot,
    FINALIZERS.archive,
    FINALIZERS.claims,
  ];
  const kept = present.filter((one) => !ours.includes(one) || wanted.includes(one));
  const added = wanted.filter((one) => !present.includes(one));
  return kept.length === present.length && added.length === 0 ? null : [...kept, ...added];
}

function stalled(
  reason: 'DeletionProtected' | 'FinalSnapshotMissing' | 'ArchiveIncomplete',
  message: string,
): Intent {
  return { type: 'Stalled', status: 'True', reason, message };
}

/** Present only while `deletionProtection` is set and the admission policy is not installed. */
export function protectionIncomplete({ context, observed }: ClusterView): Intent | null {
  if (!context.spec.deletionProtection || observed.operator.hasAdmissionPolicy) return null;
  const message =
    'the admission policy is not installed, so the claims and the namespace can still be deleted: ' +
    'set admissionPolicy.create to true in the chart';
  return { type: 'ProtectionIncomplete', status: 'True', reason: 'NoAdmissionPolicy', message };
}
