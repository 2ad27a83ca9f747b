/** Builds the view of a cluster from observations of different ages. A shard never has two primaries in it. */
import type { ShardStatus } from '#api/memorycluster-status.ts';
import {
  clusterView,
  type ClusterView,
  type Finding,
  isSuspended,
  type MemberView,
  type ObservedCluster,
} from '#management/model/cluster.ts';

export interface LiveView extends Omit<ClusterView, 'events'> {
  /** True if no member runs because of `spec.suspend`. Such a cluster is not `healthy`. */
  readonly suspended: boolean;
  /** Null unless slots are migrating. */
  readonly reshardingPercent: number | null;
}

export function liveView(observed: Omit<ObservedCluster, 'events'>): LiveView {
  const { object } = observed;
  const { shards = [], pendingUpdates } = object.status ?? {};
  const primaries = new Set(shards.map((shard) => latestPrimary(shard, observed.metrics)));
  const metrics = new Map(
    [...observed.metrics].map(([name, one]) => [
      name,
      primaries.has(name) ? one : { ...one, lag: {} },
    ]),
  );
  const withRole = (member: MemberView): MemberView => {
    if (primaries.has(member.name)) return { ...member, role: 'primary' };
    return member.role === 'primary' ? { ...member, role: 'replica' } : member;
  };
  const { events: _, ...view } = clusterView({ ...observed, metrics, events: [] });
  return {
    ...view,
    shards: view.shards.map((shard) => ({ ...shard, members: shard.members.map(withRole) })),
    suspended: isSuspended(object),
    reshardingPercent: pendingUpdates?.resharding?.progressPercentage ?? null,
  };
}

const LOCAL_REMEDIES: ReadonlyMap<string, string> = new Map([
  ['StartFailed', 'Fix the error in the message. The start is retried automatically.'],
  ['Invalid', 'Fix the error in the message.'],
  ['ArchiverUnavailable', 'Fix the error in the message. The archiver is restarted automatically.'],
  [
    'ReplicatorUnavailable',
    'Fix the error in the message. The replicator is restarted automatically.',
  ],
  ['DiskSlow', 'Check what else uses the disk or the CPUs of this machine.'],
  ['DiskNearlyFull', 'Free some space on the disk of the data folder.'],
  [
    'VoterMissing',
    'Wait for the member to restart. If this persists, check its process and its log.',
  ],
  [
    'MajorityLost',
    'Check the logs and processes of these members. If their data is lost permanently, use holdfast recover.',
  ],
  ['MembersUnknown', 'Wait for the members to start. If this persists, check their logs.'],
  ['Unreachable', "Check the member's process and its log."],
  ['ShardUnavailable', "Wait: failover takes seconds. If this persists, check the members' logs."],
]);

/** Like {@link liveView}, but names the ignored fields and replaces the remedies that apply only to Kubernetes. */
export function localView(observed: Omit<ObservedCluster, 'events'>): LiveView {
  const view = liveView(observed);
  const { inactiveFields = [] } = observed.object.status ?? {};
  const message = `these fields have no effect in local mode: ${inactiveFields.join(', ')}`;
  const ignored = { condition: 'Accepted', reason: 'FieldsIgnored', message, remedy: '' };
  const advice = inactiveFields.length === 0 ? view.advice : [...view.advice, ignored];
  const adapt = (one: Finding): Finding => {
    const isFailure = one.condition === 'Ready' && view.phase.endsWith('-failed');
    const reason = isFailure ? 'StartFailed' : one.reason;
    return { ...one, reason, remedy: one.remedy && (LOCAL_REMEDIES.get(reason) ?? one.remedy) };
  };
  return { ...view, problems: view.problems.map(adapt), advice: advice.map(adapt) };
}

/** Returns the primary of the highest Raft term that the status or any member reports, if that term has one. */
function latestPrimary(
  shard: ShardStatus,
  metrics: ObservedCluster['metrics'],
): string | undefined {
  const reports = [
    { name: shard.primary, role: shard.primary && 'primary', term: shard.term ?? 0 },
    ...shard.members.map(({ name }) => ({ name, role: '', term: 0, ...metrics.get(name) })),
  ];
  const latest = Math.max(...reports.map(({ term }) => term));
  return reports.find(({ role, term }) => role === 'primary' && term === latest)?.name;
}
