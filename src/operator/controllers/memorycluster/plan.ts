/**
 * What to do for a MemoryCluster, what to say about it, and when to look again: decided from what was observed
 * and the time, by nothing else. Level-driven: the same observation gives the same plan, and every action
 * may be repeated.
 */
import type { ConditionValue } from '#api/schema/blocks.ts';
import type { MemoryClusterStatus, ShardStatus } from '#api/memorycluster-status.ts';
import type { EventInput } from '#operator/runtime/recorder.ts';
import type { ClusterContext } from '#operator/resources/manifest.ts';
import { phaseOf } from './actions.ts';
import type { Action, ClaimReference } from './actions.ts';
import { claimOf, viewCluster } from './cluster-view.ts';
import type { ClusterView } from './cluster-view.ts';
import { commandActions } from './commands.ts';
import { spreadOf } from './status/conditions.ts';
import { planDeletion } from './storage/deletion.ts';
import { membershipActions, rebuildEvents } from './membership/membership.ts';
import { formationActions, peerActions, planSettings } from './membership/member-requests.ts';
import { goneVolumes, replacementOf, tellOf } from './storage/lost-volumes.ts';
import { foreignClaims, objectActions } from './objects.ts';
import { moveActions, reshardingEvents } from './resharding/migration.ts';
import type { Standing } from './rollout/fleet.ts';
import type { Observed } from './observed.ts';
import { planOrders } from './rollout/requested-operations.ts';
import { planVolumes } from './storage/undersized-volumes.ts';
import { recoveryActions } from './membership/recovery.ts';
import { report, reportUnreadable } from './status/report.ts';
import { automaticSnapshots } from './backups/snapshots.ts';
import { restoreActions } from './backups/restore.ts';
import { planRollout, roleActions } from './rollout/rollout.ts';
import { planUpgrade, standingOf } from './rollout/upgrade.ts';

export interface Plan {
  /** In phases, see {@link phaseOf}. */
  readonly actions: readonly Action[];
  readonly status: MemoryClusterStatus;
  readonly events: readonly EventInput[];
  /** null: the spec cannot be read, and there is nothing to act on. */
  readonly context: ClusterContext | null;
  /** When to look again though nothing has changed in Kubernetes: members are not watched. */
  readonly requeueAfterMs: number;
  /** What `metadata.finalizers` shall be; null: what they are. */
  readonly finalizers: readonly string[] | null;
  /** For the plans of the other clusters. */
  readonly standing: Standing;
}

/** While something is under way. */
const BUSY_MS = 500;
const LEAST_IDLE_MS = 2000;
/** Asking a large cluster costs more. */
const IDLE_PER_MEMBER_MS = 100;
const ASLEEP_MS = 30_000;

/** @param now RFC 3339 */
export function plan(observed: Observed, now: string): Plan {
  const view = viewCluster(observed, now);
  const deletion = planDeletion(observed, view);
  const { finalizers, heldBy } = deletion;
  if (view === null) {
    const status = reportUnreadable(observed, now);
    const events = tell(observed, status);
    return {
      actions: [],
      status,
      events,
      context: null,
      requeueAfterMs: ASLEEP_MS,
      finalizers,
      standing: 'aside',
    };
  }
  const settings = planSettings(view);
  const orders = planOrders(view);
  const rollout = planRollout(view, orders.restarts, now);
  const upgrade = planUpgrade(view, rollout, now);
  const standing = standingOf(view, rollout, upgrade);
  const status = report(
    { view, settings, orders, rollout, spread: spreadOf(view), upgrade, deletion },
    now,
  );
  const follows = upgrade.image !== view.intent.image;
  const events = [...tell(observed, status), ...rollout.events];
  if (follows) {
    const note = `members follow the operator to the image ${upgrade.image}, one by one`;
    events.push({ type: 'Normal', reason: 'ImageChanged', action: 'Rollout', note });
  }
  const { context } = view;
  const deleting = observed.object.metadata.deletionTimestamp !== undefined && heldBy === null;
  if (deleting || context.spec.paused || view.intent.waits) {
    const events = tell(observed, status);
    // What the spec waits for may be a Secret, which nobody watches.
    const requeueAfterMs = view.intent.waits || heldBy === 'snapshot' ? LEAST_IDLE_MS : ASLEEP_MS;
    const { actions } = deletion;
    return { actions, status, events, context, requeueAfterMs, finalizers, standing };
  }
  const gone = goneVolumes(view, now);
  const volumes = planVolumes(view, rollout, orders);
  events.push(...gone.map(tellOf), ...volumes.events, ...rebuildEvents(view));
  const actions = [
    ...gone.map(replacementOf),
    ...volumes.actions,
    ...certificateActions(view),
    ...settings.actions,
    ...objectActions(view),
    ...restoreActions(observed, view.restoration, now),
    ...formationActions(view),
    ...membershipActions(view, now),
    ...moveActions(view, rollout),
    ...peerActions(view),
    ...roleActions(view),
    ...commandActions(view),
    ...recoveryActions(view),
    ...rollout.actions,
    ...(heldBy === 'snapshot' ? deletion.actions : automaticSnapshots(view, now)),
  ].toSorted((one, other) => phaseOf(one) - phaseOf(other));
  const requeueAfterMs = follows ? BUSY_MS : requeueAfter(view, status);
  return { actions, status, events, context, requeueAfterMs, finalizers, standing };
}

function certificateActions(view: ClusterView): readonly Action[] {
  const { observed, context } = view;
  const { certificates } = observed;
  const { spec } = context;
  // Whose volumes are in the way, a person says; with them comes the id, and the CA that clients know.
  if (view.clusterId === '' && foreignClaims(view).length > 0) return [];
  const actions: Action[] = [];
  if (view.clusterId === '') {
    actions.push({ type: 'make-ca', ca: 'peer', clusterId: view.wantedClusterId });
  } else {
    for (const member of view.members) {
      const why = certificates.peers.get(member.name)?.renew ?? null;
      if (why !== null) actions.push({ type: 'issue', member: member.name, why });
    }
  }
  if (!spec.tlsEnabled || certificates.given !== null) return actions;
  if (certificates.clientCa === null) {
    actions.push({ type: 'make-ca', ca: 'client', clusterId: view.wantedClusterId });
  } else {
    if (certificates.serving.renew !== null) {
      actions.push({ type: 'issue', member: null, why: certificates.serving.renew });
    }
    const claims = keepersOfCa(view);
    const kept = new Set(certificates.clientCa.keptBy);
    if (claims.length !== kept.size || !claims.every(({ uid }) => kept.has(uid))) {
      actions.push({ type: 'keep-ca', claims });
    }
  }
  return actions;
}

/** The claims of one shard's data, where they outlive the cluster: enough, and few in any cluster. */
function keepersOfCa({ observed, members, claimGenerations, context }: ClusterView) {
  if (context.spec.storage.reclaimPolicy === 'Delete') return [];
  const [first] = members;
  return members.flatMap((member): ClaimReference[] => {
    if (member.shard !== first.shard || member.kind !== 'data') return [];
    const claim = claimOf(observed, member, claimGenerations.get(member.name) ?? 1);
    const { name = '', uid = '' } = claim?.metadata ?? {};
    return uid === '' ? [] : [{ name, uid }];
  });
}

function requeueAfter(view: ClusterView, status: MemoryClusterStatus): number {
  if (view.context.spec.suspend) return ASLEEP_MS;
  const idleMs = Math.max(LEAST_IDLE_MS, view.members.length * IDLE_PER_MEMBER_MS);
  const calm = status.conditions.every(
    ({ type, status, reason }) =>
      (type !== 'Reconciling' && type !== 'MembersReachable') ||
      status !== holds(type) ||
      // which may take hours, and claims are watched
      reason === 'GrowingVolumes',
  );
  const healthy = status.shards.every(({ state }) => state === 'available');
  return calm && healthy ? idleMs : BUSY_MS;
}

/** The status in which the condition `type` asks for attention. */
function holds(type: string): string {
  return type === 'Reconciling' ? 'True' : 'False';
}

/** Conditions whose changes are worth an Event, with the status that is good news. */
const TOLD: Readonly<Record<string, 'True' | 'False'>> = {
  Accepted: 'True',
  Ready: 'True',
  QuorumHealthy: 'True',
  SlotsAssigned: 'True',
  ZoneSpread: 'True',
  StorageFits: 'True',
  ACLSynced: 'True',
  TLSReady: 'True',
  BackupHealthy: 'True',
  Stalled: 'False',
  ProtectionIncomplete: 'False',
};

/** Reasons that are a step on the way, not news. */
const QUIET: ReadonlySet<string> = new Set([
  'Creating',
  'Bootstrapping',
  'Issuing',
  'Applying',
  'ZonesUnknown',
  'NotConfigured',
  'NotYet',
]);

function tell(observed: Observed, status: MemoryClusterStatus): readonly EventInput[] {
  const before = observed.previous?.conditions ?? [];
  const events = status.conditions.flatMap((condition) => {
    const event = eventOf(
      condition,
      before.find(({ type }) => type === condition.type),
    );
    return event === null ? [] : [event];
  });
  events.push(...reshardingEvents(observed.previous, status));
  const notBefore = status.pendingUpdates?.notBefore;
  if (notBefore !== undefined && notBefore !== observed.previous?.pendingUpdates?.notBefore) {
    const note = `restarts wait for the maintenance window at ${notBefore}, or for holdfast.dev/apply-now`;
    events.push({ type: 'Normal', reason: 'ChangeWaits', action: 'Rollout', note });
  }
  for (const shard of status.shards) {
    const was = observed.previous?.shards.find(({ name }) => name === shard.name);
    if (shard.bootstrapped && was?.bootstrapped !== true) {
      const note = `shard ${shard.name} is formed: ${shard.members.map(({ name }) => name).join(', ')}`;
      events.push({ type: 'Normal', reason: 'ShardFormed', action: 'Bootstrap', note });
    }
    events.push(...replacements(observed, shard, was), ...departures(shard, was));
    if (
      was?.primary !== undefined &&
      shard.primary !== undefined &&
      was.primary !== shard.primary
    ) {
      const note = `shard ${shard.name}: ${shard.primary} is primary, it was ${was.primary}`;
      events.push({ type: 'Normal', reason: 'PrimaryChanged', action: 'Observe', note });
    }
  }
  return events;
}

/** Members that were not there at the beginning, or not with this disk, and that have their vote since now. */
function replacements(
  observed: Observed,
  shard: ShardStatus,
  was: ShardStatus | undefined,
): readonly EventInput[] {
  const first = observed.records.get(shard.name)?.voters ?? [];
  return shard.members.flatMap(({ name, memberId = '', voter }): EventInput[] => {
    const before = was?.members.find((member) => member.name === name);
    const voted = before === undefined || (before.memberId === memberId && before.voter);
    if (!voter || voted || first.some((known) => known.memberId === memberId)) return [];
    const isOld = first.some((known) => known.name === name);
    const what = isOld ? 'has a new disk and is a new member' : 'is a new member';
    const note = `${name} ${what}, ${memberId}: it has the log and votes`;
    const reason = isOld ? 'MemberReplaced' : 'MemberAdded';
    return [{ type: 'Normal', reason, action: 'Replace', note }];
  });
}

function departures(shard: ShardStatus, was: ShardStatus | undefined): readonly EventInput[] {
  const names = new Set(shard.members.map(({ name }) => name));
  const gone = (was?.members ?? []).filter(({ name }) => !names.has(name));
  return gone.map(({ name }): EventInput => {
    const note = `${name} has left shard ${shard.name}`;
    return { type: 'Normal', reason: 'MemberRemoved', action: 'Remove', note };
  });
}

function eventOf(condition: ConditionValue, before: ConditionValue | undefined): EventInput | null {
  const { type, status, reason, message } = condition;
  const good = TOLD[type];
  if (good === undefined || QUIET.has(reason)) return null;
  if (before?.status === status && before.reason === reason) return null;
  // A condition that is good from the start is no news; Ready is.
  if (status === good && before === undefined && type !== 'Ready') return null;
  const recovered = status === good;
  return {
    type: recovered ? 'Normal' : 'Warning',
    reason,
    action: 'Observe',
    note: `${type}: ${message}`,
  };
}
