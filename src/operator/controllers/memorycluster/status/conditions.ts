/**
 * Computes the status conditions of a MemoryCluster, each independently. Messages contain no values that change
 * constantly, such as durations. Pure.
 */
import { isDeferral } from '#api/conditions/conditions.ts';
import { HEARTBEAT_PORT, PEER_PORT } from '#api/names.ts';
import { describeErrors } from '#api/schema/parse.ts';
import { truncatedList } from '#api/truncated-list.ts';
import type { ArchiveHealth } from '#control/topology/archive-status.ts';
import { needsIntervention } from '#control/topology/following/condition.ts';
import type { FollowPlan } from '#control/topology/following/plan.ts';
import { describeForeign } from '#control/topology/formation.ts';
import type { AutoscalingPlan } from '#control/autoscaling/decide.ts';
import { capturesHealthy } from '#control/capture/condition.ts';
import {
  aclSynced,
  membersReachable,
  readyCondition,
  slotsAssigned,
} from '#control/status/conditions.ts';
import { clockSkewed } from '#control/status/clocks.ts';
import type { ClusterFacts, ClusterIntent } from '#control/status/facts.ts';
import { isReshaping } from '#control/topology/shard.ts';
import { evaluateSpread } from '#control/topology/zones.ts';
import type { SpreadResult } from '#control/topology/zones.ts';

import { isWaiting } from '#operator/controllers/memorycluster/archive/waits.ts';
import { hasFullDisk, isHealthy } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import { REMOVE_CLAIMS } from '#operator/controllers/memorycluster/storage/adoption.ts';
import {
  type DeletionPlan,
  protectionIncomplete,
} from '#operator/controllers/memorycluster/storage/deletion.ts';
import { isStuck, SLOTS_WAIT } from '#operator/controllers/memorycluster/rollout/exclusion.ts';
import { replacing } from '#control/status/membership.ts';
import type { SettingsPlan } from '#operator/controllers/memorycluster/membership/member-requests.ts';
import {
  describeResharding,
  isResharding,
} from '#operator/controllers/memorycluster/resharding/migration.ts';
import { foreignClaims, growingClaims } from '#operator/controllers/memorycluster/objects.ts';
import { hasServed } from '#operator/controllers/memorycluster/backups/restore.ts';
import type { RolloutPlan } from '#operator/controllers/memorycluster/rollout/rollout-plan.ts';
import type { Observed, ApplyError } from '#operator/controllers/memorycluster/observed.ts';
import type { OperationsPlan } from '#operator/controllers/memorycluster/rollout/requested-operations.ts';
import {
  unresolvedApplyErrors,
  outgrownVolumes,
} from '#operator/controllers/memorycluster/storage/undersized-volumes.ts';
import { backupHealth } from '#operator/controllers/memorycluster/backups/snapshots.ts';
import type { UpgradePlan } from '#operator/controllers/memorycluster/rollout/upgrade.ts';
import { externalReady } from '#operator/controllers/memorycluster/external/status.ts';
import type { RotationPlan } from '#operator/controllers/memorycluster/security/ca-rotation.ts';
import type { PasswordPlan } from '#operator/controllers/memorycluster/security/passwords.ts';
import { parameterGroupSynced } from '#operator/controllers/memorycluster/groups/status.ts';
import { memberZoneSpread } from '#operator/controllers/memorycluster/membership/placement.ts';
import { describeLoss } from '#operator/controllers/memorycluster/membership/recovery.ts';
import { tlsReady } from './certificates.ts';
import { nodesDown } from './outages.ts';
import { hasMajority, isOpening, quorum } from '#control/status/quorum.ts';
import { tokenLoginReady } from './token-login.ts';
import { clusterIdOf } from '#operator/controllers/memorycluster/storage/claims.ts';
import { restartable } from '#operator/controllers/memorycluster/safety/restartable.ts';

/** The inputs from which the conditions are computed. */
export interface Findings {
  readonly view: ClusterView;
  readonly facts: ClusterFacts;
  readonly settings: SettingsPlan;
  readonly passwords: PasswordPlan;
  readonly operations: OperationsPlan;
  readonly rollout: RolloutPlan;
  readonly spread: SpreadResult;
  readonly upgrade: UpgradePlan;
  readonly deletion: DeletionPlan;
  readonly rotation: RotationPlan;
  readonly archive: ArchiveHealth | null;
  readonly following: FollowPlan;
  readonly autoscaling: AutoscalingPlan;
}

export function factsOf(view: ClusterView, { settings, applied }: SettingsPlan): ClusterFacts {
  const { observed, restoration, shards, settled, unowned } = view;
  const { previous, acl, members } = observed;
  return {
    spec: view.context.spec,
    previous,
    hasServed: hasServed(previous),
    restoring:
      restoration && (restoration.preparation ?? 'the backup is being restored to the members'),
    shards,
    settled,
    unowned,
    acl,
    settings,
    appliedRevision: applied,
    isHealthy: (name) => isHealthy(members.get(name)),
    isProbedReady: (name) => {
      const pod = members.get(name)?.pod;
      return pod?.ready === true && !pod.deleting;
    },
    describeLoss: (lost) => describeLoss(view, lost),
    peerPorts: `ports ${PEER_PORT} and ${HEARTBEAT_PORT}`,
  };
}

/** Returns the conditions for a spec that cannot be parsed. */
export function unreadable(observed: Observed): readonly ClusterIntent[] {
  const message = observed.cluster.ok ? '' : describeErrors(observed.cluster.errors);
  return [
    { type: 'Accepted', status: 'False', reason: 'Invalid', message },
    { type: 'Stalled', status: 'True', reason: 'Invalid', message },
  ];
}

/** @param now RFC 3339 */
export function evaluateConditions(findings: Findings, now: string): readonly ClusterIntent[] {
  const { view, facts } = findings;
  const quorumHealthy = quorum(facts, now);
  const { limit } = findings.autoscaling;
  const evaluated: readonly (ClusterIntent | null)[] = [
    accepted(findings),
    ready(findings),
    quorumHealthy,
    slots(findings),
    zones(findings),
    storage(findings),
    restartable(view),
    aclSynced(facts),
    tokenLoginReady(view, findings.settings),
    ...capturesHealthy(facts),
    parameterGroupSynced(view, findings.settings),
    { type: 'TLSReady', ...tlsReady(view, findings.rotation, now) },
    externalReady(view),
    membersReachable(facts),
    { type: 'BackupHealthy', ...backupHealth(view, now) },
    findings.archive?.condition ?? null,
    findings.following.condition,
    paused(findings),
    waitingSuspension(findings) ?? withHeldSlots(reconciling(findings), findings),
    stalled(findings, quorumHealthy, now),
    nodesDown(view.observed.outages),
    ...clockSkewed(facts.shards),
    limit && {
      type: 'ScalingLimited',
      status: 'True',
      reason: limit.reason,
      message: limit.message,
    },
    cpuLimited(findings),
    protectionIncomplete(view),
  ];
  return evaluated.filter((intent) => intent !== null);
}

function accepted({ view, rollout }: Findings): ClusterIntent {
  const { refusals } = view.intent;
  const [first] = refusals;
  if (refusals.length === 0) {
    return {
      type: 'Accepted',
      status: 'True',
      reason: 'Accepted',
      message:
        rollout.held.length === 0
          ? 'the spec is applied'
          : 'the spec is accepted; restarts are deferred until the maintenance window',
    };
  }
  const message = truncatedList(
    refusals.map((refusal) => refusal.message),
    '; ',
  );
  return { type: 'Accepted', status: 'False', reason: first.reason, message };
}

export function ready({ view, facts }: Findings): ClusterIntent {
  if (!view.intent.waits) return readyCondition(facts);
  const message = 'the cluster will not be created until the spec is accepted';
  return { type: 'Ready', status: 'False', reason: 'NotAccepted', message };
}

function slots({ view, facts }: Findings): ClusterIntent {
  const type = 'SlotsAssigned';
  const foreign = foreignClaims(view);
  if (foreign.length > 0) {
    const names = truncatedList(foreign.map(({ metadata }) => metadata.name));
    const message = describeForeign(
      `claims ${names}`,
      new Set(foreign.map(clusterIdOf)),
      REMOVE_CLAIMS,
    );
    return { type, status: 'False', reason: 'ForeignVolume', message };
  }
  return slotsAssigned(facts);
}

export function spreadOf(view: ClusterView): SpreadResult {
  const known = new Map(
    view.observed.previous?.shards.flatMap(({ members }) =>
      members.map(({ name, zone }) => [name, zone] as const),
    ),
  );
  const voters = view.settled.flatMap(({ present }) => present);
  return evaluateSpread(
    voters.map(({ name, shard, kind }) => {
      const zone = view.observed.members.get(name)?.pod?.zone || known.get(name) || undefined;
      return { name, shard, kind, zone };
    }),
  );
}

function zones({ view, spread, rollout }: Findings): ClusterIntent {
  const status = spread.reason === 'Spread' ? 'True' : 'False';
  const disabled = view.intent.zoneSpread === 'Disabled' && spread.reason !== 'Spread';
  const reason = disabled ? 'Disabled' : spread.reason;
  const problem = rollout.scheduling.zoneMove?.problem ?? '';
  const message = problem === '' ? spread.message : `${spread.message}; ${problem}`;
  return { type: 'ZoneSpread', status, reason, message };
}

function storage({ view }: Findings): ClusterIntent {
  const type = 'StorageFits';
  const full = view.members.filter(({ name }) => hasFullDisk(view.observed.members.get(name)));
  if (full.length > 0) {
    const message = `the disk is full on ${truncatedList(full.map(({ name }) => name))}`;
    return { type, status: 'False', reason: 'DiskFull', message };
  }
  const mib = (bytes: number): string => `${Math.ceil(bytes / 2 ** 20)}Mi`;
  const { storageFits, maxmemoryBytes, wantedMaxmemoryBytes, wantedStorageBytes } = view.memory;
  const limit = view.memory.maxResidentBytes > 0 ? 'the capacity' : 'the memory limit';
  if (storageFits) {
    const message =
      maxmemoryBytes === wantedMaxmemoryBytes
        ? `the volumes are large enough for ${limit}`
        : `the volumes are large enough for a maxmemory of ${mib(maxmemoryBytes)}; ` +
          `volumes of ${mib(wantedStorageBytes)} would raise it to ${mib(wantedMaxmemoryBytes)}`;
    return { type, status: 'True', reason: 'Fits', message };
  }
  const message =
    `${limit} requires volumes of ${mib(wantedStorageBytes)}; ` +
    `maxmemory is capped at ${mib(maxmemoryBytes)} until they are that large ` +
    '(storage.size and, if set, transactionLog.storage.size)';
  return { type, status: 'False', reason: 'TooSmall', message };
}

function paused({ view }: Findings): ClusterIntent {
  return view.context.spec.paused
    ? {
        type: 'Paused',
        status: 'True',
        reason: 'PausedBySpec',
        message:
          'reconciliation is paused; the operator only updates the status and the role labels',
      }
    : { type: 'Paused', status: 'False', reason: 'NotPaused', message: 'reconciliation is active' };
}

function reconciling(findings: Findings): ClusterIntent | null {
  const { view, operations, rollout, settings } = findings;
  const type = 'Reconciling';
  const { paused, suspend } = view.context.spec;
  if (paused || suspend || view.intent.waits) return null;
  if (!findings.facts.hasServed && !view.settled.every((shard) => shard.serves)) {
    return { type, status: 'True', reason: 'Creating', message: 'the cluster is being formed' };
  }
  const operation = operations.running.at(0);
  if (operation !== undefined) {
    const reason = operation.name === 'restart' ? 'Restarting' : 'Rebuilding';
    const message = `a requested ${operation.name} is in progress: ${truncatedList(operation.members.map(({ name }) => name))}`;
    return { type, status: 'True', reason, message };
  }
  if (rollout.waitingFor === 'Capacity') {
    const message = `members keep running until their new pods can be scheduled: ${truncatedList([...rollout.scheduling.waiting])}`;
    return { type, status: 'True', reason: 'RollingOut', message };
  }
  if (rollout.outdated.length > 0) {
    const message = `members are being restarted one at a time: ${truncatedList(rollout.outdated)}`;
    return { type, status: 'True', reason: 'RollingOut', message };
  }
  const replaced = view.shards.flatMap((shard) => replacing(shard) ?? []);
  if (replaced.length > 0 && view.settled.every(hasMajority)) {
    const reason = view.shards.some(isReshaping) ? 'ChangingMembers' : 'ReplacingMember';
    return { type, status: 'True', reason, message: truncatedList(replaced, '; ') };
  }
  if (rollout.returning.length > 0) {
    const message = `waiting for restarted members to become ready: ${truncatedList(rollout.returning)}`;
    return { type, status: 'True', reason: 'RollingOut', message };
  }
  if (isResharding(view)) {
    return { type, status: 'True', reason: 'Resharding', message: describeResharding(view) };
  }
  if (settings.applied < settings.settings.revision) {
    return { type, status: 'True', reason: 'Updating', message: 'users are being applied' };
  }
  const outgrown = outgrownVolumes(view).map(({ member }) => member.name);
  if (outgrown.length > 0 && !rollout.holdsBack) {
    const message = `volumes are being replaced with larger ones, one at a time while all members are healthy: ${truncatedList(outgrown)}`;
    return { type, status: 'True', reason: 'ReplacingVolumes', message };
  }
  const growing = growingClaims(view);
  if (growing.length > 0) {
    const state = rollout.scheduling.holdsVolumes
      ? 'grow once the new pods can be scheduled'
      : 'are being expanded';
    const message = `volumes ${state}: ${truncatedList(growing)}`;
    return { type, status: 'True', reason: 'GrowingVolumes', message };
  }
  const { zoneMove } = rollout.scheduling;
  if (zoneMove?.isProgressing === true) {
    const message = `${zoneMove.member} is moving to another zone`;
    return { type, status: 'True', reason: 'ReplacingVolumes', message };
  }
  return awaitingNewVoters(view);
}

/**
 * If both restarts and a migration are due, `Reconciling` reports the restarts. This appends that the migration is
 * paused.
 */
function withHeldSlots(
  intent: ClusterIntent | null,
  { view, rollout }: Findings,
): ClusterIntent | null {
  if (intent === null || !rollout.holdsSlots || !isResharding(view)) return intent;
  return { ...intent, message: `${intent.message}; ${SLOTS_WAIT}` };
}

/** Keeps `Reconciling` set until a new voter's pod is ready, because only then may a drain evict another pod. */
function awaitingNewVoters({ observed, members }: ClusterView): ClusterIntent | null {
  const type = 'Reconciling';
  const reason = observed.previous?.conditions.find((one) => one.type === type)?.reason;
  if (reason !== 'ReplacingMember' && reason !== 'ChangingMembers') return null;
  const late = members.filter(({ name }) => {
    const state = observed.members.get(name);
    return state?.status?.quorum === true && !isHealthy(state) && !hasFullDisk(state);
  });
  if (late.length === 0) return null;
  const message = `waiting for members to become ready: ${truncatedList(late.map(({ name }) => name))}`;
  return { type, status: 'True', reason, message };
}

function stalled(findings: Findings, evaluated: ClusterIntent, now: string): ClusterIntent | null {
  const { view } = findings;
  const type = 'Stalled';
  if (view.intent.waits) {
    const { message } = accepted(findings);
    return { type, status: 'True', reason: 'NotAccepted', message };
  }
  if (findings.deletion.stalled !== null) return findings.deletion.stalled;
  const applyErrors = unresolvedApplyErrors(view);
  if (applyErrors.length > 0) {
    const message = truncatedList(applyErrors.map(describeApplyError), '; ');
    return { type, status: 'True', reason: applyErrors[0].reason, message };
  }
  const assigned = slots(findings);
  if (assigned.reason === 'ForeignVolume' || assigned.reason === 'IdentityConflict') {
    return { type, status: 'True', reason: 'ForeignVolume', message: assigned.message };
  }
  if (evaluated.reason === 'DataLost') {
    return { type, status: 'True', reason: 'DataLost', message: evaluated.message };
  }
  const unrestored = view.restoration?.problem ?? '';
  if (unrestored !== '') {
    return { type, status: 'True', reason: 'RestoreFailed', message: unrestored };
  }
  const { condition } = findings.following;
  if (view.seeding !== null && condition !== null && needsIntervention(condition)) {
    return { type, status: 'True', reason: 'FollowFailed', message: condition.message };
  }
  const [podFailure] = view.observed.podFailures;
  if (podFailure !== undefined) {
    const message = `${podFailure.member} is not running: ${podFailure.message}`;
    return { type, status: 'True', reason: podFailure.reason, message };
  }
  for (const { name } of view.members) {
    const pod = view.observed.members.get(name)?.pod ?? null;
    if (pod === null || pod.unschedulable === '') continue;
    const zone =
      memberZoneSpread(view, { name }) === 'Required' ? (view.zones.get(name) ?? '') : '';
    // Nodes in other zones never match the affinity. The zone is available if it has a node that merely lacks
    // resources.
    const isFull = pod.unschedulable.includes('Insufficient');
    const isZones = zone !== '' && pod.unschedulable.includes('affinity') && !isFull;
    const reason = isZones ? 'ZoneUnavailable' : 'Unschedulable';
    const where = zone === '' ? '' : ` in ${zone}`;
    const message = `${name} cannot be scheduled${where}: ${pod.unschedulable}`;
    return { type, status: 'True', reason, message };
  }
  const { reason, message } = evaluated;
  const isLost = reason === 'MajorityLost' && !awaitsMajority(findings, now);
  if (isLost || reason === 'VotersDisconnected') return { type, status: 'True', reason, message };
  return blockedChange(findings) ?? rejectedChange(view);
}

/** After a suspension or an adoption, the members start at different times, and the first one lacks a majority. */
function awaitsMajority(findings: Findings, now: string): boolean {
  const { view } = findings;
  if (!['Creating', 'Resuming'].includes(ready(findings).reason)) return false;
  return view.settled.every(
    (shard) =>
      hasMajority(shard) ||
      isOpening(shard) ||
      shard.present.some((member) => member.status === null && !isStuck(view, member, now)),
  );
}

function blockedChange({ rollout: { scheduling } }: Findings): ClusterIntent | null {
  if (scheduling.problem === '') return null;
  const kept = `the member keeps running${scheduling.holdsVolumes ? ' and no volume grows' : ''}`;
  const message = `${scheduling.problem}; ${kept} until you make room for the pod or revert the change`;
  return { type: 'Stalled', status: 'True', reason: 'ChangeBlocked', message };
}

function rejectedChange({ intent }: ClusterView): ClusterIntent | null {
  const rejected = intent.refusals.filter(({ reason }) => !isDeferral(reason));
  if (rejected.length === 0) return null;
  const message = truncatedList(
    rejected.map((refusal) => refusal.message),
    '; ',
  );
  return { type: 'Stalled', status: 'True', reason: 'NotAccepted', message };
}

/** Prefixes the object's name if the error lacks it, as an eviction error does. */
function describeApplyError({ object, message }: ApplyError): string {
  const [kind, name] = object.split('/');
  return message.includes(name) ? message : `${kind} ${name}: ${message}`;
}

function waitingSuspension({ view }: Findings): ClusterIntent | null {
  if (view.unsafeSuspension !== '') {
    const message = `the suspension waits, because ${view.unsafeSuspension}`;
    return { type: 'Reconciling', status: 'True', reason: 'SuspensionUnsafe', message };
  }
  if (!isWaiting(view.suspension)) return null;
  const message = 'the cluster is suspended as soon as its log is archived';
  return { type: 'Reconciling', status: 'True', reason: 'AwaitingArchive', message };
}

function cpuLimited({ view }: Findings): ClusterIntent | null {
  if (view.intent.resources.data.limits.cpu === undefined) return null;
  const message =
    'resources.limits.cpu is set: CPU throttling can make the primary lose its lease; remove the limit';
  return { type: 'CPULimited', status: 'True', reason: 'LimitSet', message };
}
