/** The conditions of a MemoryCluster, each judged by itself. Messages hold nothing that moves. Pure. */
import { andMore } from '#api/truncated-list.ts';
import type { CLUSTER_CONDITIONS, ConditionIntent } from '#api/conditions/conditions.ts';
import { describeErrors } from '#api/schema/parse.ts';
import { describeForeign } from '#operator/topology/formation.ts';
import type { ShardView } from '#operator/topology/shard.ts';
import { slotRangeText } from '#operator/topology/slots.ts';
import { judgeSpread } from '#operator/topology/zones.ts';
import type { SpreadJudgement } from '#operator/topology/zones.ts';
import { isReshaping } from '#operator/topology/shard.ts';

import { hasFullDisk, isHealthy } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import {
  clusterIdOf,
  REMOVE_CLAIMS,
} from '#operator/controllers/memorycluster/storage/adoption.ts';
import {
  type DeletionPlan,
  protectionIncomplete,
} from '#operator/controllers/memorycluster/storage/deletion.ts';
import { SLOTS_WAIT } from '#operator/controllers/memorycluster/rollout/exclusion.ts';
import { replacing } from '#operator/controllers/memorycluster/membership/membership.ts';
import type { SettingsPlan } from '#operator/controllers/memorycluster/membership/member-requests.ts';
import {
  describeMoves,
  isResharding,
} from '#operator/controllers/memorycluster/resharding/migration.ts';
import { foreignClaims, growingClaims } from '#operator/controllers/memorycluster/objects.ts';
import { describeLoss } from '#operator/controllers/memorycluster/membership/recovery.ts';
import { hasServed } from '#operator/controllers/memorycluster/backups/restore.ts';
import type { RolloutPlan } from '#operator/controllers/memorycluster/rollout/rollout.ts';
import type { Observed, Obstacle } from '#operator/controllers/memorycluster/observed.ts';
import type { OrdersPlan } from '#operator/controllers/memorycluster/rollout/requested-operations.ts';
import {
  lastingObstacles,
  outgrownVolumes,
} from '#operator/controllers/memorycluster/storage/undersized-volumes.ts';
import { backupHealth } from '#operator/controllers/memorycluster/backups/snapshots.ts';
import type { UpgradePlan } from '#operator/controllers/memorycluster/rollout/upgrade.ts';

export type ClusterIntent = ConditionIntent<typeof CLUSTER_CONDITIONS>;

/** Everything that conditions are judged from. */
export interface Findings {
  readonly view: ClusterView;
  readonly settings: SettingsPlan;
  readonly orders: OrdersPlan;
  readonly rollout: RolloutPlan;
  readonly spread: SpreadJudgement;
  readonly upgrade: UpgradePlan;
  readonly deletion: DeletionPlan;
}

/** Of a spec that cannot be read at all. */
export function unreadable(observed: Observed): readonly ClusterIntent[] {
  const message = observed.cluster.ok ? '' : describeErrors(observed.cluster.errors);
  return [
    { type: 'Accepted', status: 'False', reason: 'Invalid', message },
    { type: 'Stalled', status: 'True', reason: 'Invalid', message },
  ];
}

/** @param now RFC 3339 */
export function judgeAll(findings: Findings, now: string): readonly ClusterIntent[] {
  const { view } = findings;
  const judged: readonly (ClusterIntent | null)[] = [
    accepted(findings),
    ready(findings),
    quorum(findings),
    slots(findings),
    zones(findings),
    storage(findings),
    acl(findings),
    tls(findings, now),
    reachable(findings),
    { type: 'BackupHealthy', ...backupHealth(view, now) },
    paused(findings),
    withHeldSlots(reconciling(findings), findings),
    stalled(findings),
    cpuLimited(findings),
    protectionIncomplete(view),
  ];
  return judged.filter((intent) => intent !== null);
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
          ? 'the spec is in force'
          : 'the spec is accepted; restarts for it wait for the maintenance window',
    };
  }
  const message = andMore(
    refusals.map((refusal) => refusal.message),
    '; ',
  );
  return { type: 'Accepted', status: 'False', reason: first.reason, message };
}

/** Every shard that is not as `test` says, by name. */
function shardsWithout(view: ClusterView, test: (shard: ShardView) => boolean): string[] {
  return view.settled.filter((shard) => !test(shard)).map((shard) => shard.name);
}

export function isBootstrapped(shard: ShardView): boolean {
  const { step } = shard.formation;
  return step === 'formed' || step === 'bootstrap' || dataLoss(shard) !== null;
}

/** What is said of a shard that was formed and of which no disk is left; null for any other. */
function dataLoss({ formation }: ShardView): string | null {
  const isLost = formation.step === 'blocked' && formation.reason === 'DataLost';
  return isLost ? formation.message : null;
}

/** The cluster was ready once: what is missing now was lost. */
function wasReady(view: ClusterView): boolean {
  return hasServed(view.observed.previous);
}

export function ready({ view, settings }: Findings): ClusterIntent {
  const { spec } = view.context;
  const type = 'Ready';
  if (view.intent.waits) {
    const message = 'nothing is built before the spec is accepted';
    return { type, status: 'False', reason: 'NotAccepted', message };
  }
  if (spec.suspend) {
    return { type, status: 'False', reason: 'Suspended', message: 'the cluster is suspended' };
  }
  const missing = shardsWithout(view, (shard) => shard.serves);
  const nobodys = unowned(view);
  if (missing.length === 0 && nobodys !== null) {
    return { type, status: 'False', reason: 'ShardUnavailable', message: nobodys };
  }
  if (missing.length === 0) {
    if (settings.settings.users.some(({ on }) => on)) {
      return { type, status: 'True', reason: 'AllSlotsServed', message: 'all slots are served' };
    }
    const why = view.observed.acl.state === 'missing' ? 'there is no' : 'nobody is admitted by the';
    const message = `no user can connect: ${why} ACL ${spec.aclName}`;
    return { type, status: 'False', reason: 'NobodyAdmitted', message };
  }
  if (!wasReady(view)) {
    const message = 'the members are being given the backup that the cluster begins with';
    return view.restoration === null
      ? { type, status: 'False', reason: 'Creating', message: 'the cluster is being formed' }
      : { type, status: 'False', reason: 'Restoring', message };
  }
  const unknown = [...view.observed.members.values()].every(({ status }) => status === null);
  if (unknown) {
    const message = 'no member answers the operator; clients may be served all the same';
    return { type, status: 'Unknown', reason: 'MembersUnknown', message };
  }
  const message = `no primary serves the slots of shard ${andMore(missing)}`;
  return { type, status: 'False', reason: 'ShardUnavailable', message };
}

/** Voters of a formed shard that are not healthy, by name. */
function missingVoters(view: ClusterView, shard: ShardView): readonly string[] {
  return shard.present
    .filter(({ name }) => {
      const status = view.observed.members.get(name)?.status ?? null;
      return status === null || Boolean(status.damage) || !shard.voters.includes(status.memberId);
    })
    .map(({ name }) => name);
}

export function hasMajority(view: ClusterView, shard: ShardView): boolean {
  if (shard.primary?.status.quorum === true) return true;
  const total = shard.present.length;
  return total - missingVoters(view, shard).length >= Math.floor(total / 2) + 1;
}

function quorum({ view }: Findings): ClusterIntent {
  const type = 'QuorumHealthy';
  if (view.context.spec.suspend) {
    return { type, status: 'False', reason: 'Suspended', message: 'the cluster is suspended' };
  }
  const emptied = view.shards.flatMap((shard) => dataLoss(shard) ?? []);
  if (emptied.length > 0) {
    return { type, status: 'False', reason: 'DataLost', message: andMore(emptied, '; ') };
  }
  if (!view.settled.every(isBootstrapped)) {
    return { type, status: 'Unknown', reason: 'Creating', message: 'the cluster is being formed' };
  }
  const lost = view.settled.filter((shard) => !hasMajority(view, shard));
  if (lost.length > 0) {
    const message = describeLoss(view, lost);
    return { type, status: 'False', reason: 'MajorityLost', message };
  }
  const missing = view.settled.flatMap((shard) => missingVoters(view, shard));
  if (missing.length > 0) {
    const message = `not in touch: ${andMore(missing)}`;
    return { type, status: 'True', reason: 'VoterMissing', message };
  }
  return { type, status: 'True', reason: 'AllVotersHealthy', message: 'every voter is in touch' };
}

function unowned(view: ClusterView): string | null {
  if (view.unowned.length === 0) return null;
  return `slots ${andMore(view.unowned.map(slotRangeText))} belong to no shard`;
}

function slots({ view }: Findings): ClusterIntent {
  const type = 'SlotsAssigned';
  const foreign = foreignClaims(view);
  if (foreign.length > 0) {
    const names = andMore(foreign.map(({ metadata }) => metadata.name));
    const message = describeForeign(
      `claims ${names}`,
      new Set(foreign.map(clusterIdOf)),
      REMOVE_CLAIMS,
    );
    return { type, status: 'False', reason: 'ForeignVolume', message };
  }
  for (const { formation } of view.shards) {
    if (formation.step !== 'blocked' || formation.reason === 'DataLost') continue;
    return { type, status: 'False', reason: formation.reason, message: formation.message };
  }
  const forming = shardsWithout(view, isBootstrapped);
  if (forming.length > 0) {
    const message = `shard ${andMore(forming)} is being formed`;
    return { type, status: 'False', reason: 'Bootstrapping', message };
  }
  const message = unowned(view);
  if (message !== null) return { type, status: 'False', reason: 'Unassigned', message };
  return { type, status: 'True', reason: 'AllAssigned', message: 'every slot belongs to a shard' };
}

export function spreadOf(view: ClusterView): SpreadJudgement {
  const known = new Map(
    view.observed.previous?.shards.flatMap(({ members }) =>
      members.map(({ name, zone }) => [name, zone] as const),
    ),
  );
  const voters = view.settled.flatMap(({ present }) => present);
  return judgeSpread(
    voters.map(({ name, shard, kind }) => {
      const zone = view.observed.members.get(name)?.pod?.zone || known.get(name) || undefined;
      return { name, shard, kind, zone };
    }),
  );
}

function zones({ view, spread }: Findings): ClusterIntent {
  const status = spread.reason === 'Spread' ? 'True' : 'False';
  const disabled = view.intent.zoneSpread === 'Disabled' && spread.reason !== 'Spread';
  const reason = disabled ? 'Disabled' : spread.reason;
  return { type: 'ZoneSpread', status, reason, message: spread.message };
}

function storage({ view }: Findings): ClusterIntent {
  const type = 'StorageFits';
  const full = view.members.filter(({ name }) => hasFullDisk(view.observed.members.get(name)));
  if (full.length > 0) {
    const message = `the disk is full at ${andMore(full.map(({ name }) => name))}`;
    return { type, status: 'False', reason: 'DiskFull', message };
  }
  if (view.memory.storageFits) {
    return { type, status: 'True', reason: 'Fits', message: 'the volumes are large enough' };
  }
  const mib = (bytes: number): string => `${Math.ceil(bytes / 2 ** 20)}Mi`;
  const message =
    `the memory asks for volumes of ${mib(view.memory.wantedStorageBytes)}; ` +
    `maxmemory is ${mib(view.memory.maxmemoryBytes)}`;
  return { type, status: 'False', reason: 'TooSmall', message };
}

function acl({ view, settings }: Findings): ClusterIntent {
  const type = 'ACLSynced';
  const facts = view.observed.acl;
  if (facts.state === 'missing') {
    const message = `there is no ACL ${facts.name}; the users applied last stay`;
    return { type, status: 'False', reason: 'ACLNotFound', message };
  }
  if (facts.state === 'found') {
    const broken = facts.users.filter(({ setting }) => setting === null).map(({ name }) => name);
    if (broken.length > 0) {
      const message = `users that cannot be used: ${andMore(broken)}`;
      return { type, status: 'False', reason: 'ACLNotReady', message };
    }
  }
  if (settings.applied < settings.settings.revision) {
    return { type, status: 'False', reason: 'Applying', message: 'users are being applied' };
  }
  for (const { name, status } of view.observed.members.values()) {
    const refused = status?.refusedUsers ?? [];
    if (refused.length > 0) {
      const message = `${name} leaves out ${andMore(
        refused.map((user) => user.message),
        '; ',
      )}`;
      return { type, status: 'False', reason: 'UserRefused', message };
    }
  }
  return { type, status: 'True', reason: 'Synced', message: 'every member has the users' };
}

function tls({ view }: Findings, now: string): ClusterIntent {
  const type = 'TLSReady';
  const { spec } = view.context;
  const { certificates } = view.observed;
  const peers = [...certificates.peers.values()];
  const issuing = certificates.peerCa === null || peers.some(({ renew }) => renew !== null);
  if (spec.tlsEnabled && certificates.given !== null) {
    const { problem } = certificates.given;
    const name = spec.tls.secretName;
    if (problem === 'SecretNotFound') {
      return { type, status: 'False', reason: problem, message: `there is no Secret ${name}` };
    }
    if (problem !== null) {
      const message = `the Secret ${name} has no valid tls.crt, tls.key and ca.crt`;
      return { type, status: 'False', reason: problem, message };
    }
    const { notAfter = now } = certificates.shown ?? {};
    if (Date.parse(notAfter) < Date.parse(now)) {
      const message = `the certificate of the Secret ${name} has expired: it ended at ${notAfter}`;
      return { type, status: 'False', reason: 'Expired', message };
    }
  }
  if (spec.tlsEnabled && spec.tls.issuerRef !== undefined) {
    const message =
      'tls.issuerRef is not supported yet; the certificate is signed by a CA of the cluster';
    return { type, status: 'False', reason: 'IssuerNotSupported', message };
  }
  const serving = spec.tlsEnabled && certificates.given === null;
  if (issuing || (serving && certificates.serving.renew !== null)) {
    return { type, status: 'False', reason: 'Issuing', message: 'certificates are being made' };
  }
  if (!spec.tlsEnabled) {
    return { type, status: 'True', reason: 'Disabled', message: 'clients connect without TLS' };
  }
  return {
    type,
    status: 'True',
    reason: 'Issued',
    message: 'every certificate is there and valid',
  };
}

function reachable({ view }: Findings): ClusterIntent {
  const type = 'MembersReachable';
  if (view.context.spec.suspend) {
    return { type, status: 'False', reason: 'Suspended', message: 'the cluster is suspended' };
  }
  const silent = view.settled
    .flatMap((shard) => shard.present.map(({ name }) => name))
    .filter((name) => (view.observed.members.get(name)?.status ?? null) === null);
  if (silent.length === 0) {
    return { type, status: 'True', reason: 'AllReachable', message: 'every member answers' };
  }
  const message = `no answer from ${andMore(silent)}`;
  return { type, status: 'False', reason: 'Unreachable', message };
}

function paused({ view }: Findings): ClusterIntent {
  return view.context.spec.paused
    ? {
        type: 'Paused',
        status: 'True',
        reason: 'PausedBySpec',
        message: 'the operator only observes',
      }
    : { type: 'Paused', status: 'False', reason: 'NotPaused', message: 'the operator works' };
}

function reconciling(findings: Findings): ClusterIntent | null {
  const { view, orders, rollout, settings } = findings;
  const type = 'Reconciling';
  const { paused, suspend } = view.context.spec;
  if (paused || suspend || view.intent.waits) return null;
  if (!wasReady(view) && !view.settled.every((shard) => shard.serves)) {
    return { type, status: 'True', reason: 'Creating', message: 'the cluster is being formed' };
  }
  const order = orders.running.at(0);
  if (order !== undefined) {
    const reason = order.name === 'restart' ? 'Restarting' : 'Rebuilding';
    const message = `a ${order.name} was ordered: ${andMore(order.members.map(({ name }) => name))}`;
    return { type, status: 'True', reason, message };
  }
  if (rollout.outdated.length > 0) {
    const message = `members are being restarted one by one: ${andMore(rollout.outdated)}`;
    return { type, status: 'True', reason: 'RollingOut', message };
  }
  const replaced = view.shards.flatMap((shard) => replacing(shard) ?? []);
  if (replaced.length > 0 && view.settled.every((shard) => hasMajority(view, shard))) {
    const reason = view.shards.some(isReshaping) ? 'ChangingMembers' : 'ReplacingMember';
    return { type, status: 'True', reason, message: andMore(replaced, '; ') };
  }
  if (rollout.returning.length > 0) {
    const message = `restarted, and not back yet: ${andMore(rollout.returning)}`;
    return { type, status: 'True', reason: 'RollingOut', message };
  }
  if (isResharding(view)) {
    return { type, status: 'True', reason: 'Resharding', message: describeMoves(view) };
  }
  if (settings.applied < settings.settings.revision) {
    return { type, status: 'True', reason: 'Updating', message: 'users are being applied' };
  }
  const outgrown = outgrownVolumes(view).map(({ member }) => member.name);
  if (outgrown.length > 0 && !rollout.holdsBack) {
    const message = `members get larger volumes one by one, each when all are healthy: ${andMore(outgrown)}`;
    return { type, status: 'True', reason: 'ReplacingVolumes', message };
  }
  const growing = growingClaims(view);
  if (growing.length > 0) {
    const message = `volumes are growing: ${andMore(growing)}`;
    return { type, status: 'True', reason: 'GrowingVolumes', message };
  }
  return arriving(view);
}

/** Of restarts and moves `Reconciling` names the restarts: it also says that the others wait. */
function withHeldSlots(
  intent: ClusterIntent | null,
  { view, rollout }: Findings,
): ClusterIntent | null {
  if (intent === null || !rollout.holdsSlots || !isResharding(view)) return intent;
  return { ...intent, message: `${intent.message}; ${SLOTS_WAIT}` };
}

/** A new member has its vote some time before its pod is ready, and only then may a drain take another. */
function arriving({ observed, members }: ClusterView): ClusterIntent | null {
  const type = 'Reconciling';
  const reason = observed.previous?.conditions.find((one) => one.type === type)?.reason;
  if (reason !== 'ReplacingMember' && reason !== 'ChangingMembers') return null;
  const late = members.filter(({ name }) => {
    const facts = observed.members.get(name);
    return facts?.status?.quorum === true && !isHealthy(facts) && !hasFullDisk(facts);
  });
  if (late.length === 0) return null;
  const message = `not ready yet: ${andMore(late.map(({ name }) => name))}`;
  return { type, status: 'True', reason, message };
}

function stalled(findings: Findings): ClusterIntent | null {
  const { view } = findings;
  const type = 'Stalled';
  if (view.intent.waits) {
    const { message } = accepted(findings);
    return { type, status: 'True', reason: 'NotAccepted', message };
  }
  if (findings.deletion.stalled !== null) return findings.deletion.stalled;
  const obstacles = lastingObstacles(view);
  if (obstacles.length > 0) {
    const message = andMore(obstacles.map(describeObstacle), '; ');
    return { type, status: 'True', reason: obstacles[0].reason, message };
  }
  const assigned = slots(findings);
  if (assigned.reason === 'ForeignVolume' || assigned.reason === 'IdentityConflict') {
    return { type, status: 'True', reason: 'ForeignVolume', message: assigned.message };
  }
  const judged = quorum(findings);
  if (judged.reason === 'DataLost') {
    return { type, status: 'True', reason: 'DataLost', message: judged.message };
  }
  const unrestored = view.restoration?.trouble ?? '';
  if (unrestored !== '') {
    return { type, status: 'True', reason: 'RestoreFailed', message: unrestored };
  }
  const [trouble] = view.observed.troubles;
  if (trouble !== undefined) {
    const message = `${trouble.member} does not run: ${trouble.message}`;
    return { type, status: 'True', reason: trouble.reason, message };
  }
  for (const { name } of view.members) {
    const pod = view.observed.members.get(name)?.pod ?? null;
    if (pod === null || pod.unschedulable === '') continue;
    const zone = view.intent.zoneSpread === 'Required' ? (view.zones.get(name) ?? '') : '';
    // The nodes of other zones never match; what counts is whether its own has one that is only full.
    const isFull = pod.unschedulable.includes('Insufficient');
    const isZones = zone !== '' && pod.unschedulable.includes('affinity') && !isFull;
    const reason = isZones ? 'ZoneUnavailable' : 'Unschedulable';
    const where = zone === '' ? '' : ` in ${zone}`;
    const message = `${name} cannot be scheduled${where}: ${pod.unschedulable}`;
    return { type, status: 'True', reason, message };
  }
  if (judged.reason !== 'MajorityLost') return null;
  return { type, status: 'True', reason: 'MajorityLost', message: judged.message };
}

/** Most refusals name the object; an eviction's does not. */
function describeObstacle({ object, message }: Obstacle): string {
  const [kind, name] = object.split('/');
  return message.includes(name) ? message : `${kind} ${name}: ${message}`;
}

function cpuLimited({ view }: Findings): ClusterIntent | null {
  if (view.intent.resources.data.limits.cpu === undefined) return null;
  const message = 'resources.limits.cpu is set: throttling may break leases';
  return { type: 'CPULimited', status: 'True', reason: 'LimitSet', message };
}
