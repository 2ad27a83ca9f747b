/**
 * Plans one reconcile of a MemoryCluster: the actions, the status, the Events and the requeue delay. The plan depends
 * only on the observed state and the time. It is level-triggered: the same state gives the same plan, and every action
 * is idempotent.
 */
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import type { ConditionValue } from '#api/schema/blocks.ts';
import { truncatedList } from '#api/truncated-list.ts';
import type { ClusterContext } from '#control/resources/manifest.ts';
import type { EventInput } from '#control/status/event.ts';
import { failoverActions } from '#control/shards/commands.ts';
import { reshardingEvents, shardEvents } from '#control/status/shard-events.ts';
import { phaseOf, withoutEventsOf } from './actions.ts';
import type { Action } from './actions.ts';
import { archiveEvents, archiverActions, reportArchive } from './archive/archiver-plan.ts';
import { expiredWaitEvents } from './archive/waits.ts';
import { archiveRestoreEvents } from './backups/archive-restore.ts';
import { restoreActions } from './backups/restore.ts';
import { automaticSnapshots } from './backups/snapshots.ts';
import { viewCluster } from './cluster-view.ts';
import type { ClusterView } from './cluster-view.ts';
import { externalActions } from './external/actions.ts';
import { followActions, followRequeueMs, planFollow } from './following/actions.ts';
import { followEvents } from './following/events.ts';
import { formationActions, peerActions, planSettings } from './membership/member-requests.ts';
import { membershipActions, rebuildEvents } from './membership/membership.ts';
import { recoveryActions } from './membership/recovery.ts';
import { objectActions } from './objects.ts';
import type { Observed } from './observed.ts';
import { planAutoscaling } from './resharding/autoscaling.ts';
import { migrationActions } from './resharding/migration.ts';
import { withDeferredEviction } from './rollout/deferred-eviction.ts';
import { unsupportedVersion } from './rollout/baseline.ts';
import type { UpgradeState } from './rollout/fleet.ts';
import { planOperations } from './rollout/requested-operations.ts';
import { planRollout, roleActions } from './rollout/rollout.ts';
import { planUpgrade, upgradeStateOf } from './rollout/upgrade.ts';
import { refusalOf } from './safety/steps.ts';
import { accessActions } from './security/access.ts';
import { planRotation, rotationEvents } from './security/ca-rotation.ts';
import { certificateActions } from './security/certificate-plan.ts';
import { planPasswords } from './security/passwords.ts';
import { factsOf, spreadOf, unreadable } from './status/conditions.ts';
import { isOrdinary } from './status/ordinary-reasons.ts';
import { report, reportInactive } from './status/report.ts';
import { planDeletion } from './storage/deletion.ts';
import { goneVolumes, replacementOf, goneVolumeEvent } from './storage/lost-volumes.ts';
import { planVolumes } from './storage/undersized-volumes.ts';

export interface Plan {
  /** Sorted by phase; see {@link phaseOf}. */
  readonly actions: readonly Action[];
  readonly status: MemoryClusterStatus;
  readonly events: readonly EventInput[];
  /** null if the cluster is not reconciled, in which case there are no actions. */
  readonly context: ClusterContext | null;
  /** Delay until the next reconcile if nothing changes in Kubernetes. Members are polled, not watched. */
  readonly requeueAfterMs: number;
  /** The new value of `metadata.finalizers`; null if unchanged. */
  readonly finalizers: readonly string[] | null;
  /** This cluster's state, which the upgrade plans of other clusters depend on. */
  readonly upgradeState: UpgradeState;
}

/** Requeue delay while a change is in progress. */
const BUSY_MS = 500;
const MIN_IDLE_MS = 2000;
/** The delays grow with the number of members, because polling a large cluster costs more. */
const BUSY_PER_MEMBER_MS = 4;
const IDLE_PER_MEMBER_MS = 100;
/** A member closes a connection after 60 idle seconds, and the next poll would then need a TLS handshake. */
const MAX_IDLE_MS = 20_000;
const INACTIVE_MS = 30_000;

/** @param now RFC 3339 */
export function plan(observed: Observed, now: string): Plan {
  const viewed = viewCluster(observed, now);
  const view = viewed && withDeferredEviction(viewed);
  const deletion = planDeletion(observed, view, now);
  const { finalizers, heldBy } = deletion;
  const unsupported = unsupportedVersion(observed);
  if (view === null || unsupported !== null) {
    const status = reportInactive(observed, unsupported ?? unreadable(observed), now);
    const isDeleted = observed.object.metadata.deletionTimestamp !== undefined;
    return {
      actions: view !== null && isDeleted ? inPhases(deletion.actions) : [],
      status,
      events: statusEvents(observed, status, null),
      context: isDeleted ? (view?.context ?? null) : null,
      requeueAfterMs: INACTIVE_MS,
      finalizers: unsupported === null || isDeleted ? finalizers : null,
      upgradeState: 'excluded',
    };
  }
  const settings = planSettings(view);
  const passwords = planPasswords(view);
  const operations = planOperations(view);
  const rollout = planRollout(view, operations.restarts, now);
  const upgrade = planUpgrade(view, rollout, now);
  const upgradeState = upgradeStateOf(view, rollout, upgrade);
  const rotation = planRotation(view, now);
  const archive = reportArchive(view, now);
  const following = planFollow(view, now);
  const autoscaling = planAutoscaling(view, rollout, operations, now);
  const status = report(
    {
      view,
      facts: factsOf(view, settings),
      settings,
      passwords,
      operations,
      rollout,
      spread: spreadOf(view),
      upgrade,
      deletion,
      rotation,
      archive,
      following,
      autoscaling,
    },
    now,
  );
  const follows = upgrade.image !== view.intent.image;
  const reported = [...statusEvents(observed, status, view), ...expiredWaitEvents(view, now)];
  const events = [...reported, ...rollout.events, ...autoscaling.events];
  if (follows) {
    const note = `upgrading members one at a time to the operator's image ${upgrade.image}`;
    events.push({ type: 'Normal', reason: 'ImageChanged', action: 'Rollout', note });
  }
  const { context } = view;
  const access = [...passwords.actions, ...settings.actions, ...accessActions(view, settings)];
  const deleting =
    observed.object.metadata.deletionTimestamp !== undefined &&
    (heldBy === null || heldBy === 'archive');
  if (deleting || context.spec.paused || view.intent.waits) {
    // The spec may be waiting for a Secret, and Secrets are not watched.
    const isPolling = view.intent.waits || heldBy === 'snapshot' || heldBy === 'archive';
    const requeueAfterMs = isPolling ? MIN_IDLE_MS : requeueAfter(view, status);
    // Members fail over by themselves, and the primary Service must follow them.
    const ofUsers = deleting || view.intent.waits || observed.settings === null ? [] : access;
    const actions = inPhases([...deletion.actions, ...roleActions(view), ...ofUsers]);
    return { actions, status, events: reported, context, requeueAfterMs, finalizers, upgradeState };
  }
  const gone = goneVolumes(view, now);
  const volumes = planVolumes(view, rollout, operations);
  events.push(...gone.map(goneVolumeEvent), ...volumes.events, ...rebuildEvents(view));
  const actions = inPhases([
    ...gone.map(replacementOf),
    ...volumes.actions,
    ...certificateActions(view, rotation, now),
    ...access,
    ...objectActions(view, rollout.scheduling, now),
    ...rollout.scheduling.actions,
    ...restoreActions(observed, view.restoration, now),
    ...formationActions(view),
    ...membershipActions(view, now),
    ...migrationActions(view, rollout, now),
    ...peerActions(view),
    ...externalActions(view, rollout, now),
    ...roleActions(view),
    ...failoverActions(observed, view.shards),
    ...recoveryActions(view),
    ...rollout.actions,
    ...archiverActions(view, status, now),
    ...followActions(view, following, status, now),
    ...deletion.actions,
    ...(heldBy === 'snapshot' ? [] : automaticSnapshots(view, now)),
  ]);
  const requeueAfterMs =
    followRequeueMs(view, following) ?? (follows ? BUSY_MS : requeueAfter(view, status));
  return {
    ...throughGate(view, { actions, status, events }),
    context,
    requeueAfterMs,
    finalizers,
    upgradeState,
  };
}

type Effects = Pick<Plan, 'actions' | 'status' | 'events'>;

/** Omits the actions that the safety gate refuses, and adds its reasons to the condition `Reconciling`. */
function throughGate(
  { observed, evidence }: ClusterView,
  { actions, status, events }: Effects,
): Effects {
  const refusals = actions.map((action) => refusalOf(action, observed, evidence));
  const reasons = [...new Set(refusals)].filter((why) => why !== '');
  if (reasons.length === 0) return { actions, status, events };
  const conditions = status.conditions.map((one) =>
    one.type === 'Reconciling'
      ? { ...one, message: `${one.message}; ${truncatedList(reasons, '; ')}` }
      : one,
  );
  return {
    actions: actions.filter((_, at) => refusals[at] === ''),
    status: { ...status, conditions },
    events: withoutEventsOf(
      actions.filter((_, at) => refusals[at] !== ''),
      events,
    ),
  };
}

function inPhases(actions: readonly Action[]): readonly Action[] {
  return actions.toSorted((one, other) => phaseOf(one) - phaseOf(other));
}

function requeueAfter(view: ClusterView, status: MemoryClusterStatus): number {
  if (view.context.spec.suspend) return INACTIVE_MS;
  const count = view.members.length;
  const busyMs = Math.max(BUSY_MS, count * BUSY_PER_MEMBER_MS);
  const idleMs = Math.min(Math.max(MIN_IDLE_MS, count * IDLE_PER_MEMBER_MS), MAX_IDLE_MS);
  const calm = status.conditions.every(
    ({ type, status, reason }) =>
      (type !== 'Reconciling' && type !== 'MembersReachable') ||
      status !== attentionStatus(type) ||
      // Volume expansion may take hours, and claims are watched.
      reason === 'GrowingVolumes',
  );
  const healthy = status.shards.every(({ state }) => state === 'available');
  return calm && healthy ? idleMs : busyMs;
}

/** Returns the status value in which the condition `type` needs attention. */
function attentionStatus(type: string): string {
  return type === 'Reconciling' ? 'True' : 'False';
}

/** Conditions whose changes are recorded as Events, each with its healthy status. */
const EVENT_CONDITIONS: Readonly<Record<string, 'True' | 'False'>> = {
  Accepted: 'True',
  Ready: 'True',
  QuorumHealthy: 'True',
  SlotsAssigned: 'True',
  ZoneSpread: 'True',
  StorageFits: 'True',
  Restartable: 'True',
  ACLSynced: 'True',
  TokenLoginReady: 'True',
  ParameterGroupSynced: 'True',
  TLSReady: 'True',
  ExternalReady: 'True',
  BackupHealthy: 'True',
  ArchiveHealthy: 'True',
  Stalled: 'False',
  NodesDown: 'False',
  ClockSkewed: 'False',
  ScalingLimited: 'False',
  ProtectionIncomplete: 'False',
};

/** Reasons that mark a normal intermediate state and cause no Event. */
const QUIET: ReadonlySet<string> = new Set([
  'Creating',
  'Bootstrapping',
  'Electing',
  'Issuing',
  'Applying',
  'Exposing',
  'ZonesUnknown',
  'NotConfigured',
  'NotYet',
  'ArchiveStarting',
  'ScalingDeferred',
]);

function statusEvents(
  observed: Observed,
  status: MemoryClusterStatus,
  view: ClusterView | null,
): readonly EventInput[] {
  const before = observed.previous?.conditions ?? [];
  const stalled = status.conditions.find(({ type }) => type === 'Stalled');
  const events = status.conditions.flatMap((condition) => {
    // `Stalled` repeats the reason and the message of some other conditions.
    const { reason, message } = condition;
    if (condition !== stalled && stalled?.reason === reason && stalled.message === message)
      return [];
    const event = eventOf(
      condition,
      before.find(({ type }) => type === condition.type),
      isOrdinary(condition, status, view),
    );
    return event === null ? [] : [event];
  });
  events.push(...reshardingEvents(observed.previous, status));
  events.push(...rotationEvents(observed.previous, status));
  events.push(
    ...archiveEvents(observed.previous, status),
    ...archiveRestoreEvents(observed, status),
    ...followEvents(observed.previous, status),
  );
  const notBefore = status.pendingUpdates?.notBefore;
  if (notBefore !== undefined && notBefore !== observed.previous?.pendingUpdates?.notBefore) {
    const note = `restarts are deferred until the maintenance window at ${notBefore}; set the annotation holdfast.dev/apply-now to start them now`;
    events.push({ type: 'Normal', reason: 'ChangeWaits', action: 'Rollout', note });
  }
  return [...events, ...shardEvents(observed.previous, status, observed.records)];
}

function eventOf(
  condition: ConditionValue,
  before: ConditionValue | undefined,
  isExpected: boolean,
): EventInput | null {
  const { type, status, reason, message } = condition;
  const good = EVENT_CONDITIONS[type];
  if (good === undefined || QUIET.has(reason)) return null;
  if (before?.status === status && before.reason === reason) return null;
  // A condition that is healthy from the start causes no Event, except for Ready.
  if (status === good && before === undefined && type !== 'Ready') return null;
  return {
    type: status === good || isExpected ? 'Normal' : 'Warning',
    reason,
    action: 'Observe',
    note: `${type}: ${message}`,
  };
}
