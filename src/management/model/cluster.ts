/**
 * Combines a MemoryCluster, its pods, its events and its members' metrics into one view of the cluster's health. The
 * view is the JSON output of `holdfast status`, so its property names must not change.
 */
import { CLUSTER_CONDITIONS, type ConditionInfo } from '#api/conditions/conditions.ts';
import type { MemberStatus, MemoryClusterStatus, ShardStatus } from '#api/memorycluster-status.ts';
import { connectionSecretName } from '#api/names.ts';
import type { ConditionValue } from '#api/schema/blocks.ts';
import { printable } from '#base/printable.ts';
import { captureAdvice, capturesView, type CapturesView } from './captures.ts';
import { withOutageFirst } from './causes.ts';
import { followView, type FollowView, isFollowing } from './following.ts';
import { fullMemory, nearlyFullDisks, nearlyFullMemory, slowDisks } from './metric-findings.ts';
import type { MemberMetrics, TierUsage } from './metrics.ts';
import type { PodView } from './pods.ts';
import { archiveView, type ArchiveView } from './recovery/archive.ts';

/** The parts of a MemoryCluster that the view uses. Any status field may be missing. */
export interface ClusterObject {
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly generation?: number;
    readonly deletionTimestamp?: string;
  };
  readonly status?: Partial<MemoryClusterStatus>;
}

export interface EventView {
  /** RFC 3339. */
  readonly time: string;
  readonly type: string;
  readonly reason: string;
  readonly about: string;
  readonly message: string;
}

export interface ObservedCluster {
  readonly object: ClusterObject;
  /** The pods by member name, or null if they could not be read. */
  readonly pods: ReadonlyMap<string, PodView> | null;
  readonly metrics: ReadonlyMap<string, MemberMetrics>;
  /** Newest first. */
  readonly events: readonly EventView[];
  /** The reason that no operator manages the cluster; null if one does, or if that is unknown. */
  readonly operator: Finding | null;
  /** The data that could not be read, each with the reason. */
  readonly hidden: readonly string[];
}

export interface Finding {
  readonly condition: string;
  readonly reason: string;
  readonly message: string;
  /** The suggested fix, or '' if there is none. */
  readonly remedy: string;
}

export interface MemberView {
  readonly name: string;
  readonly role: string;
  readonly zone: string;
  readonly state: string;
  /** The replication lag in log entries. Null for the primary, or if unknown. */
  readonly lagEntries: number | null;
  readonly memoryBytes: number | null;
  /** Null if unknown or unlimited. */
  readonly maxmemoryBytes: number | null;
  /** Only with data tiering. */
  readonly tier?: TierUsage;
  /** The problem with the member, its pod or its disk, or '' if there is none. */
  readonly trouble: string;
}

export interface ShardView {
  readonly name: string;
  readonly state: string;
  readonly slots: readonly string[];
  readonly members: readonly MemberView[];
}

export interface ClusterView {
  readonly namespace: string;
  readonly name: string;
  readonly healthy: boolean;
  /** A phrase that follows the cluster name, such as `is healthy`. */
  readonly summary: string;
  readonly phase: string;
  readonly endpoint: string;
  /** The endpoint for clients without cluster support, or '' if there are several shards. */
  readonly primaryEndpoint: string;
  /** The endpoint for clients outside Kubernetes, or '' if there is none. */
  readonly externalEndpoint: string;
  /** The Secret with host, port and CA. */
  readonly connectionSecret: string;
  readonly problems: readonly Finding[];
  /** The operations in progress, and what they are waiting for. */
  readonly underWay: readonly string[];
  /** Warnings that do not make the cluster unhealthy. */
  readonly advice: readonly Finding[];
  /** Null if point-in-time recovery is off. */
  readonly pointInTimeRecovery: ArchiveView | null;
  /** Null if the cluster has never followed another database. */
  readonly follow: FollowView | null;
  readonly changeCaptures: CapturesView;
  readonly shards: readonly ShardView[];
  readonly events: readonly EventView[];
  readonly hidden: readonly string[];
}

/** The conditions that report a problem when they are `False`, most severe first. */
export const PROBLEMS = [
  'Ready',
  'QuorumHealthy',
  'SlotsAssigned',
  'Restartable',
  'Accepted',
  'MembersReachable',
  'ACLSynced',
  'TokenLoginReady',
  'TLSReady',
  'ExternalReady',
  'BackupHealthy',
  'ArchiveHealthy',
  'CapturesHealthy',
];
const ADVICE = ['StorageFits', 'ZoneSpread', 'ParameterGroupSynced'];
/** Reasons that are transient or expected, and therefore not problems. */
const TRANSIENT_REASONS = new Set([
  'Applying',
  'Exposing',
  'Issuing',
  'Bootstrapping',
  'ArchiveStarting',
  'CaptureStarting',
]);

/** The reasons of problem conditions whose remedy is to wait. Waiting does not help while the cluster is stalled. */
export const WAIT_REASONS: ReadonlySet<string> = new Set([
  'Applying',
  'ArchiveGap',
  'ArchiveStarting',
  'Bootstrapping',
  'CaptureStarting',
  'Creating',
  'Electing',
  'EvictionRefused',
  'Exposing',
  'Issuing',
  'Restoring',
  'Resuming',
  'ShardUnavailable',
  'ShardsWait',
  'VoterMissing',
]);

const DISK_FULL = 'its disk is full: increase storage.size or delete keys';

/** A part of the message of the condition `Reconciling`. */
const WAITS_FOR_BACKUP = /slot migration is paused until Snapshot [^;]*/;

const WAIT_DESCRIPTIONS: Readonly<Record<string, string>> = {
  MaintenanceWindow: 'the maintenance window',
  MembersHealthy: 'all members to be healthy',
  Capacity: 'room for the new pods',
  OtherClusters: 'other clusters to get the new image first',
  StandbyUpgraded: 'its standby to get the new image first',
  NamesKnown: 'all clients to learn the new member names',
};

export function clusterView(observed: ObservedCluster): ClusterView {
  const { object, events, hidden, operator } = observed;
  const { metadata, status = {} } = object;
  const { conditions = [] } = status;
  const shown = isSuspended(object) ? { ...observed, pods: null } : observed;
  const shards = (status.shards ?? []).map((shard) => shardView(shard, shown));
  const members = shards.flatMap((shard) => shard.members);
  const outage = conditions.filter(({ type }) => type === 'NodesDown').map(findingOf);
  const reported = withoutSymptomRemedies(problemsOf(conditions), members);
  const problems = [
    ...(operator === null ? [] : [operator]),
    ...withOutageFirst(outage.at(0), reported, members),
    ...fullMemory(observed),
    ...slowDisks(observed),
  ];
  const changeCaptures = capturesView(shardsOf(object), observed.metrics);
  const unhealthy = members
    .filter(({ trouble }) => trouble !== '')
    .map(({ name, trouble }) => `${name}: ${trouble}`);
  return {
    namespace: metadata.namespace ?? '',
    name: metadata.name,
    healthy: conditions.length > 0 && problems.length === 0 && unhealthy.length === 0,
    summary:
      operator !== null
        ? `is not managed, so its status may be outdated: ${operator.message}`
        : summaryOf(object, conditions, problems, unhealthy),
    phase: status.phase ?? '',
    endpoint: addressOf(status.endpoint),
    primaryEndpoint: addressOf(status.primaryEndpoint),
    externalEndpoint: addressOf(status.externalEndpoint),
    connectionSecret: connectionSecretName(metadata.name),
    problems,
    underWay: underWay(object, conditions),
    advice: [
      ...nearlyFullMemory(observed),
      ...nearlyFullDisks(observed),
      ...captureAdvice(changeCaptures),
      ...adviceOf(conditions),
    ],
    pointInTimeRecovery: archiveView(status),
    follow: followView(object),
    changeCaptures,
    shards,
    events,
    hidden,
  };
}

export function isSuspended({ status }: ClusterObject): boolean {
  return status?.conditions?.some(({ reason }) => reason === 'Suspended') ?? false;
}

export function shardsOf({ status }: ClusterObject): readonly ShardStatus[] {
  return status?.shards ?? [];
}

export function membersOf(cluster: ClusterObject): readonly MemberStatus[] {
  return shardsOf(cluster).flatMap(({ members }) => members);
}

function addressOf(endpoint: MemoryClusterStatus['endpoint']): string {
  if (endpoint === undefined) return '';
  const { address, port } = endpoint;
  return `${address.includes(':') ? `[${address}]` : address}:${port}`;
}

function isBroken(condition: ConditionValue, type: string): boolean {
  return condition.type === type && condition.status === 'False';
}

function isDiskFull({ reason }: ConditionValue): boolean {
  return reason === 'DiskFull';
}

/** `Following` is also false in normal states, such as after a promotion. Only its faults have a remedy. */
function isFollowingFault(condition: ConditionValue): boolean {
  return condition.type === 'Following' && findingOf(condition).remedy !== '';
}

export function problemsOf(conditions: readonly ConditionValue[]): readonly Finding[] {
  const found = PROBLEMS.flatMap((type) =>
    conditions.filter(
      (one) =>
        (isBroken(one, type) && !TRANSIENT_REASONS.has(one.reason)) ||
        (one.type === type && (type === 'Ready' || type === 'QuorumHealthy') && isAtRisk(one)),
    ),
  );
  found.push(...conditions.filter(isDiskFull), ...conditions.filter(isFollowingFault));
  found.push(...conditions.filter(({ type }) => type === 'ClockSkewed'));
  // `Accepted` has the same message as `NotAccepted`, and a more specific remedy.
  const stalled = conditions.filter(
    ({ type, status, reason }) =>
      type === 'Stalled' && status === 'True' && reason !== 'NotAccepted',
  );
  // Several conditions can report the same cause.
  const reasons = new Set<string>();
  return [...found.slice(0, 1), ...stalled, ...found.slice(1)].map(findingOf).filter((finding) => {
    const isNew = !reasons.has(finding.reason);
    reasons.add(finding.reason);
    return isNew;
  });
}

function isStalled({ condition }: Finding): boolean {
  return condition === 'Stalled';
}

/** If the root cause is known, drops the remedies of its symptoms that advise waiting or checking the network. */
function withoutSymptomRemedies(
  problems: readonly Finding[],
  members: readonly MemberView[],
): readonly Finding[] {
  const stalled = problems.some(isStalled);
  const unreachable = members.filter(({ state }) => state === 'unreachable');
  const podsExplain = unreachable.length > 0 && unreachable.every(({ trouble }) => trouble !== '');
  const isBlocked = stalled || problems.some(({ reason }) => reason === 'MajorityLost');
  return problems.map((finding) => {
    const isSymptom =
      finding.reason === 'Unreachable'
        ? stalled || podsExplain
        : isBlocked && !isStalled(finding) && WAIT_REASONS.has(finding.reason);
    return isSymptom ? { ...finding, remedy: '' } : finding;
  });
}

/** Conditions that report a problem when they are true. */
const WARNINGS = ['ScalingLimited', 'CPULimited', 'ProtectionIncomplete'];

function adviceOf(conditions: readonly ConditionValue[]): readonly Finding[] {
  // An unschedulable pod may request too much memory by mistake. Do not advise a volume to match: it cannot shrink.
  const isUnschedulable = conditions.some(({ reason }) => reason === 'Unschedulable');
  const holds = (one: ConditionValue): boolean =>
    !isDiskFull(one) && !(isUnschedulable && one.reason === 'TooSmall');
  return [
    ...ADVICE.flatMap((type) => conditions.filter((one) => isBroken(one, type) && holds(one))),
    ...conditions.filter(({ type, status }) => WARNINGS.includes(type) && status === 'True'),
    ...conditions.filter(({ reason }) => reason === 'NotFollowing'),
  ].map(findingOf);
}

function isAtRisk({ status, reason }: ConditionValue): boolean {
  return status === 'Unknown' || reason === 'VoterMissing';
}

function findingOf({ type, reason, message }: ConditionValue): Finding {
  const table: Readonly<Record<string, ConditionInfo | undefined>> = CLUSTER_CONDITIONS;
  const info = table[type]?.reasons[reason];
  const remedy = typeof info === 'object' ? info[1] : '';
  // The messages of `CapturesHealthy` contain names that clients have chosen.
  const text = type === 'CapturesHealthy' ? printable(message) : message;
  return { condition: type, reason, message: text, remedy: remedy.replaceAll('`', '') };
}

function summaryOf(
  { metadata, status }: ClusterObject,
  conditions: readonly ConditionValue[],
  problems: readonly Finding[],
  unhealthy: readonly string[],
): string {
  if (metadata.deletionTimestamp !== undefined) return 'is being deleted';
  if (conditions.length === 0) {
    return 'has not been reconciled yet: if this persists, check that the operator is running';
  }
  const ready = conditions.find(({ type }) => type === 'Ready');
  const [first, second] = problems;
  if (first === undefined) {
    if (unhealthy.length > 0) return `is available, but a member is unhealthy: ${unhealthy[0]}`;
    const waiting = WAITS_FOR_BACKUP.exec(conditions.map(({ message }) => message).join(';'));
    if (waiting !== null) return `is available, but ${waiting[0]}`;
    if (isFollowing(status?.follow)) return 'is healthy and read-only';
    return status?.phase === 'updating' ? 'is healthy and being updated' : 'is healthy';
  }
  const cause = second !== undefined && isStalled(second) ? second.message : '';
  const all = cause === '' ? first.message : `${first.message}; ${cause}`;
  if (ready?.status === 'True') return `is available, but ${all}`;
  if (ready?.reason === 'Creating') {
    return cause === '' ? 'is being created' : `cannot be created: ${cause}`;
  }
  if (ready?.reason === 'Suspended') return 'is suspended: no member is running';
  return `is unavailable: ${all}`;
}

function underWay({ metadata, status = {} }: ClusterObject, conditions: readonly ConditionValue[]) {
  const { pendingUpdates, restore } = status;
  const lines = conditions
    .filter(
      ({ type, status: holds }) => holds === 'True' && ['Reconciling', 'Paused'].includes(type),
    )
    .map(({ message }) => message);
  for (const condition of conditions) {
    if (condition.status === 'False' && TRANSIENT_REASONS.has(condition.reason)) {
      lines.push(condition.message);
    }
  }
  const { resharding, members = [], image, waitingFor, notBefore } = pendingUpdates ?? {};
  if (resharding !== undefined) {
    const all = resharding.slots === undefined ? '' : ` of ${resharding.slots} slots`;
    lines.push(`${Math.floor(resharding.progressPercentage)}%${all} migrated`);
  }
  if (restore?.progressPercentage !== undefined && restore.progressPercentage < 100) {
    lines.push(`${restore.progressPercentage}% of the backup restored`);
  }
  const rotation = conditions.find(({ reason }) => reason === 'Rotating');
  if (rotation !== undefined) lines.push(rotation.message);
  if (image !== undefined) lines.push(`all members will be upgraded to the image ${image}`);
  else if (members.length > 0) lines.push(`restart pending for: ${members.join(', ')}`);
  if (waitingFor !== undefined) {
    const window = waitingFor === 'MaintenanceWindow' && status.effective?.maintenanceWindow;
    const when = window ? ` (${window} UTC)` : '';
    lines.push(`waiting for ${WAIT_DESCRIPTIONS[waitingFor] ?? waitingFor}${when}`);
  }
  if (notBefore !== undefined) {
    const { name, namespace = 'default' } = metadata;
    lines.push(
      `the window opens at ${notBefore}; to start now: kubectl holdfast apply-now -n ${namespace} ${name}`,
    );
  }
  if ((status.observedGeneration ?? 0) < (metadata.generation ?? 0) && conditions.length > 0) {
    lines.push('the operator has not reconciled the latest change yet');
  }
  return [...new Set(lines)];
}

function shardView(shard: ShardStatus, { pods, metrics }: ObservedCluster): ShardView {
  const lags = shard.members.map(({ name }) => metrics.get(name)?.lag ?? {});
  const lag: Readonly<Record<string, number>> = Object.assign({}, ...lags) as Record<
    string,
    number
  >;
  return {
    name: shard.name,
    state: shard.state,
    slots: shard.slots,
    members: shard.members.map((member): MemberView => {
      const found = metrics.get(member.name);
      const isData = member.kind === 'data';
      const limit = found?.maxmemoryBytes ?? 0;
      const pod = pods?.get(member.name);
      const missing = pods !== null && pod === undefined && member.state !== 'deleting';
      // The pods may be unknown, and their readiness follows the member's with a delay.
      const isUnready = shard.state === 'degraded' && member.state === 'creating';
      return {
        name: member.name,
        role: found?.role || member.role || member.kind,
        zone: member.zone ?? '',
        state: member.state,
        // An unreachable member has a lag of 0 while the shard is idle, which would be misleading.
        lagEntries: member.state === 'unreachable' ? null : (lag[member.name] ?? null),
        memoryBytes: isData && found !== undefined ? found.memoryBytes : null,
        maxmemoryBytes: isData && limit > 0 ? limit : null,
        ...(found?.tier && { tier: found.tier }),
        // The pod status does not report a full disk.
        trouble: missing
          ? 'it has no pod'
          : found?.freeDiskFraction === 0
            ? DISK_FULL
            : pod?.problem || (isUnready ? 'it is not ready' : ''),
      };
    }),
  };
}
