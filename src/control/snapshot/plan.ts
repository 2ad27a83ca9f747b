/**
 * Plans one reconcile of a Snapshot from the observed state and the time: its backup job, finalizers, status and
 * Events. Pure.
 */
import { mergeConditions } from '#api/conditions/conditions.ts';
import type { SNAPSHOT_CONDITIONS } from '#api/conditions/snapshot.ts';
import type { Snapshot } from '#api/kinds.ts';
import { describeErrors } from '#api/schema/parse.ts';
import type { SnapshotStatus } from '#api/snapshot.ts';
import { sourceOf } from './task.ts';
import type { EventInput } from '#control/status/event.ts';
import { exportedCondition, verifiedCondition } from './backup-status.ts';
import { backUp } from './create.ts';
import { remove } from './delete.ts';
import { withKeyCheck } from './encryption-key.ts';
import { exportRdb } from './export.ts';
import { COMPLETE } from './step.ts';
import type { Intent, ObservedSnapshot, JobInput, Step } from './step.ts';
import { clusterNameOf, isOfTieredCluster, nextTask, podSettingsOf } from './task.ts';
import { verify } from './verify.ts';
import { withVolumeCheck } from './volume.ts';

export interface SnapshotPlan {
  /** True if the object must not disappear before its backup is deleted; null if that is unknown. */
  readonly needsFinalizer: boolean | null;
  readonly send: JobInput | null;
  /**
   * True if the current backup job must be deleted. (A finished job is deleted once its result is read back from the
   * status.)
   */
  readonly dismiss: boolean;
  readonly status: SnapshotStatus;
  readonly events: readonly EventInput[];
  readonly requeueAfterMs: number | null;
}

/** @param now RFC 3339 */
export function planSnapshot(observed: ObservedSnapshot, now: string): SnapshotPlan {
  const { generation, snapshot } = observed;
  if (!snapshot.ok) return unreadable(observed, now);
  const { spec, status: before, metadata } = snapshot.value;
  const next = nextStep(observed, snapshot.value, now);
  const keyed = observed.keys ? withKeyCheck(next, snapshot.value, observed.keys) : next;
  const step =
    observed.claim === undefined ? keyed : withVolumeCheck(keyed, snapshot.value, observed.claim);
  const fields: Partial<SnapshotStatus> = { ...before, ...step.fields };
  const isComplete = fields.completedAt !== undefined;
  const intents: readonly Intent[] = [
    { type: 'Accepted', status: 'True', reason: 'Accepted', message: 'the snapshot is valid' },
    { type: 'Ready', ...step.ready },
    { type: 'Verified', ...(step.verified ?? verifiedCondition(snapshot.value, isComplete)) },
    { type: 'Exported', ...(step.exported ?? exportedCondition(snapshot.value, isComplete)) },
  ];
  const { progressPercentage: _, backupPods: _pods, ...lasting } = fields;
  const backupPods = podSettingsOf(observed);
  const progress = step.fields?.progressPercentage;
  const clusterName = clusterNameOf(snapshot.value, observed.source);
  const status: SnapshotStatus = {
    ...lasting,
    observedGeneration: generation,
    phase: phaseOf(snapshot.value, step, isComplete),
    source: sourceOf(metadata.labels),
    ...(clusterName === '' ? {} : { clusterName }),
    ...(isOfTieredCluster(observed) && { dataTiering: true }),
    ...(backupPods === undefined ? {} : { backupPods }),
    shards: fields.shards ?? [],
    ...(progress === undefined ? {} : { progressPercentage: progress }),
    conditions: mergeConditions<typeof SNAPSHOT_CONDITIONS>(
      before?.conditions ?? [],
      intents,
      generation,
      now,
    ),
  };
  const isGoing = metadata.deletionTimestamp !== undefined;
  const needsFinalizer = isGoing
    ? step.send !== undefined || step.requeueAfterMs !== undefined
    : spec.deletionPolicy === 'Delete';
  return {
    needsFinalizer,
    send: step.send ?? null,
    dismiss: step.dismiss ?? false,
    status,
    events: eventsOf(before, status),
    requeueAfterMs: step.requeueAfterMs ?? null,
  };
}

function unreadable({ generation, snapshot }: ObservedSnapshot, now: string): SnapshotPlan {
  const message = snapshot.ok ? '' : describeErrors(snapshot.errors);
  const intent = { type: 'Accepted', status: 'False', reason: 'Invalid', message } as const;
  const conditions = mergeConditions<typeof SNAPSHOT_CONDITIONS>([], [intent], generation, now);
  return {
    needsFinalizer: null,
    send: null,
    dismiss: false,
    status: { observedGeneration: generation, phase: 'pending', shards: [], conditions },
    events: [],
    requeueAfterMs: null,
  };
}

function nextStep(observed: ObservedSnapshot, snapshot: Snapshot, now: string): Step {
  const task = nextTask(snapshot);
  switch (task) {
    case 'backup':
    case 'copy':
    case 'plan':
    case 'replay':
      return backUp(observed, snapshot, now);
    case 'verify':
      return verify(observed, snapshot, now);
    case 'export':
      return exportRdb(observed, snapshot);
    case 'remove':
      return remove(observed, snapshot, now);
    case null: {
      const before = snapshot.status?.conditions.find(({ type }) => type === 'Ready');
      const failed = { status: 'False', reason: 'Failed', message: before?.message ?? '' } as const;
      return { ready: snapshot.status?.completedAt === undefined ? failed : COMPLETE };
    }
    default:
      return task satisfies never;
  }
}

function phaseOf(
  { metadata, status }: Snapshot,
  { ready, fields }: Step,
  isComplete: boolean,
): NonNullable<SnapshotStatus['phase']> {
  if (metadata.deletionTimestamp !== undefined) return 'deleting';
  if (isComplete) return 'available';
  if (ready.reason === 'Failed') return 'failed';
  const hasBegun = (fields?.startedAt ?? status?.startedAt) !== undefined;
  return hasBegun && ready.reason !== 'Refused' ? 'creating' : 'pending';
}

function eventsOf(
  before: SnapshotStatus | undefined,
  status: SnapshotStatus,
): readonly EventInput[] {
  const find = (of: SnapshotStatus | undefined, type: string) =>
    of?.conditions.find((condition) => condition.type === type);
  return ['Ready', 'Verified', 'Exported'].flatMap((type): EventInput[] => {
    const now = find(status, type);
    const reason = now?.reason ?? '';
    if (now === undefined || !EVENT_REASONS.has(reason) || find(before, type)?.reason === reason)
      return [];
    const note = `${type}: ${now.message}`;
    const kind = now.status === 'True' ? 'Normal' : 'Warning';
    return [{ type: kind, reason, action: 'Backup', note }];
  });
}

/** Reasons that are recorded as Events. The others are normal intermediate states. */
const EVENT_REASONS: ReadonlySet<string> = new Set([
  'Complete',
  'Failed',
  'Refused',
  'Retrying',
  'NoProgress',
  'RemovalFailed',
  'KeyMissing',
  'VolumeMissing',
  'Whole',
  'NotWhole',
  'Unreadable',
  'Written',
]);
