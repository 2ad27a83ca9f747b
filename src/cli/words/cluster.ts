/**
 * What is told of a cluster: its objects as the API server has them, and figures of its members, in one picture.
 * Whatever could not be read is left out of it, and said.
 */
import { SLOW_SYNC_SECONDS } from '#base/slow-disk.ts';
import type { ConditionValue } from '#api/schema/blocks.ts';
import { CLUSTER_CONDITIONS } from '#api/conditions/conditions.ts';
import type { ConditionInfo } from '#api/conditions/conditions.ts';
import type { MemoryClusterStatus, ShardStatus } from '#api/memorycluster-status.ts';
import { connectionSecretName } from '#api/names.ts';
import type { MemberFigures } from './metrics.ts';
import type { PodPicture } from './pods.ts';

/** The parts of a MemoryCluster that are told of; any may be missing. */
export interface ClusterObject {
  readonly metadata: {
    readonly name: string;
    readonly namespace?: string;
    readonly generation?: number;
    readonly deletionTimestamp?: string;
  };
  readonly status?: Partial<MemoryClusterStatus>;
}

export interface EventPicture {
  /** RFC 3339. */
  readonly time: string;
  readonly type: string;
  readonly reason: string;
  readonly about: string;
  readonly message: string;
}

export interface Seen {
  readonly object: ClusterObject;
  /** By name of the member; null: they may not be read. */
  readonly pods: ReadonlyMap<string, PodPicture> | null;
  readonly figures: ReadonlyMap<string, MemberFigures>;
  /** The newest first. */
  readonly events: readonly EventPicture[];
  /** What could not be read, and why. */
  readonly hidden: readonly string[];
}

export interface Finding {
  readonly condition: string;
  readonly reason: string;
  readonly message: string;
  /** What there is to do about it; '' where there is nothing. */
  readonly remedy: string;
}

export interface MemberPicture {
  readonly name: string;
  readonly role: string;
  readonly zone: string;
  readonly state: string;
  /** Entries that its log is behind; null: unknown, or it is the primary. */
  readonly lagEntries: number | null;
  readonly memoryBytes: number | null;
  /** null: unknown, or no limit. */
  readonly maxmemoryBytes: number | null;
  /** What is wrong with its pod or disk; '' when nothing is. */
  readonly trouble: string;
}

export interface ShardPicture {
  readonly name: string;
  readonly state: string;
  readonly slots: readonly string[];
  readonly members: readonly MemberPicture[];
}

export interface ClusterPicture {
  readonly namespace: string;
  readonly name: string;
  readonly healthy: boolean;
  /** How it is, after its name: `is healthy`. */
  readonly summary: string;
  readonly phase: string;
  readonly endpoint: string;
  /** For clients that know no clusters; '' with several shards. */
  readonly primaryEndpoint: string;
  /** The Secret with host, port and CA. */
  readonly connectionSecret: string;
  readonly problems: readonly Finding[];
  /** What is being done, and what it waits for. */
  readonly underWay: readonly string[];
  /** What could be better. */
  readonly advice: readonly Finding[];
  readonly shards: readonly ShardPicture[];
  readonly events: readonly EventPicture[];
  readonly hidden: readonly string[];
}

/** Whose status `False` means that something is wrong, the worst first. */
const PROBLEMS = [
  'Ready',
  'QuorumHealthy',
  'SlotsAssigned',
  'Accepted',
  'MembersReachable',
  'ACLSynced',
  'TLSReady',
  'BackupHealthy',
];
const ADVICE = ['StorageFits', 'ZoneSpread'];
/** What passes by itself, or was asked for. */
const CALM_REASONS = new Set(['Applying', 'Issuing', 'Bootstrapping', 'IssuerNotSupported']);

/** Of a disk, from 0 to 1. */
const TIGHT_SHARE = 0.1;
const DISK_FULL = 'its disk is full: raise storage.size, or delete keys';

const WAITS: Readonly<Record<string, string>> = {
  MaintenanceWindow: 'the maintenance window',
  MembersHealthy: 'all members to be healthy',
  OtherClusters: 'other clusters, which get the new image first',
  NamesKnown: 'every client to know the new names of the members',
};

export function pictureOf(seen: Seen): ClusterPicture {
  const { object, events, hidden } = seen;
  const { metadata, status = {} } = object;
  const { conditions = [] } = status;
  const isSuspended = conditions.some(({ reason }) => reason === 'Suspended');
  const shown = isSuspended ? { ...seen, pods: null } : seen;
  const shards = (status.shards ?? []).map((shard) => pictureOfShard(shard, shown));
  const members = shards.flatMap((shard) => shard.members);
  const problems = [...withoutGuesses(problemsOf(conditions), members), ...slowDisks(seen)];
  const troubled = members
    .filter(({ trouble }) => trouble !== '')
    .map(({ name, trouble }) => `${name}: ${trouble}`);
  return {
    namespace: metadata.namespace ?? '',
    name: metadata.name,
    healthy: conditions.length > 0 && problems.length === 0 && troubled.length === 0,
    summary: summaryOf(object, conditions, problems, troubled),
    phase: status.phase ?? '',
    endpoint: addressOf(status.endpoint),
    primaryEndpoint: addressOf(status.primaryEndpoint),
    connectionSecret: connectionSecretName(metadata.name),
    problems,
    underWay: underWay(object, conditions),
    advice: [...tightDisks(seen), ...adviceOf(conditions)],
    shards,
    events,
    hidden,
  };
}

function addressOf(endpoint: MemoryClusterStatus['endpoint']): string {
  return endpoint === undefined ? '' : `${endpoint.address}:${endpoint.port}`;
}

function isBroken(condition: ConditionValue, type: string): boolean {
  return condition.type === type && condition.status === 'False';
}

function isDiskFull({ reason }: ConditionValue): boolean {
  return reason === 'DiskFull';
}

function problemsOf(conditions: readonly ConditionValue[]): readonly Finding[] {
  const found = PROBLEMS.flatMap((type) =>
    conditions.filter(
      (one) =>
        (isBroken(one, type) && !CALM_REASONS.has(one.reason)) ||
        (one.type === type && (type === 'Ready' || type === 'QuorumHealthy') && isDoubtful(one)),
    ),
  );
  found.push(...conditions.filter(isDiskFull));
  const stalled = conditions.filter(({ type, status }) => type === 'Stalled' && status === 'True');
  // several conditions may say the same of one cause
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

/** Where the cause is known, its symptoms advise neither to wait nor to look at the network. */
function withoutGuesses(
  problems: readonly Finding[],
  members: readonly MemberPicture[],
): readonly Finding[] {
  const stalled = problems.some(isStalled);
  const silent = members.filter(({ state }) => state === 'unreachable');
  const podsExplain = silent.length > 0 && silent.every(({ trouble }) => trouble !== '');
  return problems.map((finding) => {
    const isGuess =
      finding.reason === 'Unreachable'
        ? stalled || podsExplain
        : stalled && !isStalled(finding) && finding.remedy.startsWith('Wait');
    return isGuess ? { ...finding, remedy: '' } : finding;
  });
}

/** Conditions that report a problem when they are true. */
const WARNINGS = ['CPULimited', 'ProtectionIncomplete'];

function adviceOf(conditions: readonly ConditionValue[]): readonly Finding[] {
  // the memory that volumes are too small for may be the very mistake, and a volume never shrinks
  const findsNoNode = conditions.some(({ reason }) => reason === 'Unschedulable');
  const holds = (one: ConditionValue): boolean =>
    !isDiskFull(one) && !(findsNoNode && one.reason === 'TooSmall');
  return [
    ...ADVICE.flatMap((type) => conditions.filter((one) => isBroken(one, type) && holds(one))),
    ...conditions.filter(({ type, status }) => WARNINGS.includes(type) && status === 'True'),
  ].map(findingOf);
}

/** Those that take writes yet, but not for long. */
function tightDisks({ figures }: Seen): readonly Finding[] {
  const tight = [...figures].filter(
    ([, { roomShare }]) => roomShare > 0 && roomShare < TIGHT_SHARE,
  );
  if (tight.length === 0) return [];
  const names = tight.map(([name]) => name).sort();
  const message = `less than ${TIGHT_SHARE * 100} % of the disk is left for writes at ${names.join(', ')}`;
  const remedy =
    'Raise storage.size before writes are refused, or see what else lies on the volume.';
  return [{ condition: 'Disks', reason: 'DiskNearlyFull', message, remedy }];
}

/** No condition tells of these: the operator does nothing about them, and waits for none. */
function slowDisks({ object, figures }: Seen): readonly Finding[] {
  const { name: cluster, namespace = 'default' } = object.metadata;
  return (object.status?.shards ?? []).flatMap(({ name: shard, members }): Finding[] => {
    const slow = members.flatMap(({ name }) => {
      const seconds = figures.get(name)?.usualSyncSeconds ?? 0;
      return seconds < SLOW_SYNC_SECONDS ? [] : [{ name, ms: Math.round(seconds * 1000) }];
    });
    if (slow.length === 0) return [];
    const named = slow.map(({ name, ms }) => `${name} (${ms} ms for a sync)`).join(', ');
    const relief =
      slow.some(({ name }) => figures.get(name)?.role === 'primary') &&
      members.some(({ role }) => role === 'replica')
        ? `Under much load clients wait for the primary: have it hand over (kubectl holdfast failover -n ${namespace} ${cluster} ${shard}). `
        : '';
    const remedy =
      slow.length * 2 < members.length
        ? relief +
          'See what else uses that disk or its node, and whether the volume is at its limit of IOPS or throughput. ' +
          `For another volume: kubectl holdfast rebuild -n ${namespace} ${cluster} ${slow[0].name}`
        : 'Every write waits for one of these. Give the volumes more IOPS or throughput, or spread the writes with ' +
          'more shards (numShards).';
    return [
      { condition: 'Disks', reason: 'DiskSlow', message: `the disk is slow at ${named}`, remedy },
    ];
  });
}

function isDoubtful({ status, reason }: ConditionValue): boolean {
  return status === 'Unknown' || reason === 'VoterMissing';
}

function findingOf({ type, reason, message }: ConditionValue): Finding {
  const table: Readonly<Record<string, ConditionInfo | undefined>> = CLUSTER_CONDITIONS;
  const info = table[type]?.reasons[reason];
  const remedy = typeof info === 'object' ? info[1] : '';
  return { condition: type, reason, message, remedy: remedy.replaceAll('`', '') };
}

function summaryOf(
  { metadata, status }: ClusterObject,
  conditions: readonly ConditionValue[],
  problems: readonly Finding[],
  troubled: readonly string[],
): string {
  if (metadata.deletionTimestamp !== undefined) return 'is being deleted';
  if (conditions.length === 0) {
    return 'has not been seen by the operator yet: if that lasts, see that the operator runs';
  }
  const ready = conditions.find(({ type }) => type === 'Ready');
  const [first, second] = problems;
  if (first === undefined) {
    if (troubled.length > 0) return `is served, but not all members are well: ${troubled[0]}`;
    return status?.phase === 'updating' ? 'is healthy, and being changed' : 'is healthy';
  }
  const cause = second !== undefined && isStalled(second) ? second.message : '';
  const all = cause === '' ? first.message : `${first.message}; ${cause}`;
  if (ready?.status === 'True') return `is served, but ${all}`;
  if (ready?.reason === 'Creating') {
    return cause === '' ? 'is being formed' : `cannot be formed: ${cause}`;
  }
  if (ready?.reason === 'Suspended') return 'is suspended: no member runs';
  return `is not served: ${all}`;
}

function underWay({ metadata, status = {} }: ClusterObject, conditions: readonly ConditionValue[]) {
  const { pendingUpdates, restore } = status;
  const lines = conditions
    .filter(
      ({ type, status: holds }) => holds === 'True' && ['Reconciling', 'Paused'].includes(type),
    )
    .map(({ message }) => message);
  for (const condition of conditions) {
    if (condition.status === 'False' && CALM_REASONS.has(condition.reason)) {
      lines.push(condition.message);
    }
  }
  const { resharding, members = [], image, waitingFor, notBefore } = pendingUpdates ?? {};
  if (resharding !== undefined) {
    const all = resharding.slots === undefined ? '' : ` of ${resharding.slots} slots`;
    lines.push(`${Math.floor(resharding.progressPercentage)} %${all} have moved`);
  }
  if (restore?.progressPercentage !== undefined && restore.progressPercentage < 100) {
    lines.push(`the members have ${restore.progressPercentage} % of the backup`);
  }
  if (image !== undefined) lines.push(`all members will get the image ${image}`);
  else if (members.length > 0) lines.push(`still to be restarted: ${members.join(', ')}`);
  if (waitingFor !== undefined) {
    const window = waitingFor === 'MaintenanceWindow' && status.effective?.maintenanceWindow;
    const when = window ? ` (${window} UTC)` : '';
    lines.push(`this waits for ${WAITS[waitingFor] ?? waitingFor}${when}`);
  }
  if (notBefore !== undefined) {
    const { name, namespace = 'default' } = metadata;
    lines.push(
      `it opens at ${notBefore}; to begin at once: kubectl holdfast apply-now -n ${namespace} ${name}`,
    );
  }
  if ((status.observedGeneration ?? 0) < (metadata.generation ?? 0) && conditions.length > 0) {
    lines.push('the operator has not seen the latest change of the object yet');
  }
  return [...new Set(lines)];
}

function pictureOfShard(shard: ShardStatus, { pods, figures }: Seen): ShardPicture {
  const lags = shard.members.map(({ name }) => figures.get(name)?.lag ?? {});
  const lag: Readonly<Record<string, number>> = Object.assign({}, ...lags) as Record<
    string,
    number
  >;
  return {
    name: shard.name,
    state: shard.state,
    slots: shard.slots,
    members: shard.members.map((member): MemberPicture => {
      const found = figures.get(member.name);
      const isData = member.kind === 'data';
      const limit = found?.maxmemoryBytes ?? 0;
      const pod = pods?.get(member.name);
      const missing = pods !== null && pod === undefined && member.state !== 'deleting';
      return {
        name: member.name,
        role: found?.role || member.role || member.kind,
        zone: member.zone ?? '',
        state: member.state,
        // who is gone lacks nothing while nothing is written
        lagEntries: member.state === 'unreachable' ? null : (lag[member.name] ?? null),
        memoryBytes: isData && found !== undefined ? found.memoryBytes : null,
        maxmemoryBytes: isData && limit > 0 ? limit : null,
        // the pod of a member without room does not say so
        trouble: missing
          ? 'it has no pod'
          : found?.roomShare === 0
            ? DISK_FULL
            : (pod?.trouble ?? ''),
      };
    }),
  };
}
