/**
 * Publishes the Prometheus gauges of each MemoryCluster, and removes them when the cluster is gone.
 *
 * The gauges for shard availability and backup health are omitted while the cluster is suspended or being deleted, and
 * a shard has no gauge while it is being created or removed. This keeps the alerts on those gauges from firing when no
 * service is expected.
 */
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import type { KubeObject } from '#kube/object.ts';
import type { Observed, SnapshotSummary } from '#operator/controllers/memorycluster/observed.ts';
import type { MetricName, Metrics } from '#operator/runtime/metrics.ts';
import { tolerableLoss } from '#control/topology/zones.ts';

type Labels = Readonly<Record<string, string>>;

interface Series {
  readonly name: MetricName;
  readonly labels: Labels;
  readonly value: number;
}

export class ClusterGauges {
  readonly #metrics: Pick<Metrics, 'set' | 'drop'>;
  readonly #published = new Map<string, readonly Series[]>();

  constructor(metrics: Pick<Metrics, 'set' | 'drop'>) {
    this.#metrics = metrics;
  }

  publish(
    key: string,
    { metadata }: Pick<KubeObject, 'metadata'>,
    status: MemoryClusterStatus,
    snapshots: readonly Pick<SnapshotSummary, 'completedAt' | 'verifiedAt'>[],
    wantedShards: number | null = null,
    members: Observed['members'] = new Map(),
  ): void {
    const { name, namespace = '', deletionTimestamp } = metadata;
    const labels = { namespace, memorycluster: name };
    const series = [
      ...stateSeries(status, labels),
      ...backups(snapshots, labels),
      ...(wantedShards === null
        ? []
        : [{ name: 'memorycluster_wanted_shards', labels, value: wantedShards } as const]),
      ...(deletionTimestamp === undefined ? expected(status, labels, members) : []),
    ];
    this.#replace(key, series);
  }

  forget(key: string): void {
    this.#replace(key, []);
    this.#published.delete(key);
  }

  #replace(key: string, series: readonly Series[]): void {
    const kept = new Set(series.map(idOf));
    for (const old of this.#published.get(key) ?? []) {
      if (!kept.has(idOf(old))) this.#metrics.drop(old.name, old.labels);
    }
    for (const { name, labels, value } of series) this.#metrics.set(name, labels, value);
    this.#published.set(key, series);
  }
}

function idOf({ name, labels }: Series): string {
  return `${name} ${JSON.stringify(labels)}`;
}

function stateSeries(status: MemoryClusterStatus, labels: Labels): Series[] {
  const is = (type: string): number => (conditionOf(status, type)?.status === 'True' ? 1 : 0);
  const [serving = 0, all = 0] = (status.ready ?? '0/0').split('/').map(Number);
  const shards = 'memorycluster_shards';
  return [
    { name: 'memorycluster_ready', labels, value: is('Ready') },
    {
      name: 'memorycluster_restartable',
      labels,
      value: conditionOf(status, 'Restartable')?.status === 'False' ? 0 : 1,
    },
    { name: 'memorycluster_stalled', labels, value: is('Stalled') },
    { name: shards, labels: { ...labels, ready: 'true' }, value: serving },
    { name: shards, labels: { ...labels, ready: 'false' }, value: all - serving },
  ];
}

function backups(
  snapshots: readonly Pick<SnapshotSummary, 'completedAt' | 'verifiedAt'>[],
  labels: Labels,
): Series[] {
  const completed = newest(snapshots.map(({ completedAt }) => completedAt));
  const verified = newest(snapshots.map(({ verifiedAt }) => verifiedAt));
  return [
    { name: 'memorycluster_backup_timestamp_seconds', labels, value: completed },
    { name: 'memorycluster_backup_verified_timestamp_seconds', labels, value: verified },
  ];
}

/** Returns the series that exist only while the cluster is expected to serve. */
function expected(
  status: MemoryClusterStatus,
  labels: Labels,
  observed: Observed['members'],
): Series[] {
  if (conditionOf(status, 'Ready')?.reason === 'Suspended') return [];
  const series: Series[] = [];
  for (const { name: shard, state, members } of status.shards) {
    if (state === 'creating' || state === 'deleting') continue;
    const value = state === 'unavailable' ? 0 : 1;
    series.push({ name: 'memorycluster_shard_serving', labels: { ...labels, shard }, value });
    series.push(...concentration(members, observed, { ...labels, shard }));
  }
  const backup = conditionOf(status, 'BackupHealthy')?.status ?? 'Unknown';
  if (backup !== 'Unknown') {
    const value = backup === 'True' ? 1 : 0;
    series.push({ name: 'memorycluster_backup_healthy', labels, value });
  }
  if (status.autoscaling !== undefined) {
    const value = conditionOf(status, 'ScalingLimited') === undefined ? 0 : 1;
    series.push({ name: 'memorycluster_scaling_limited', labels, value });
  }
  const archive = conditionOf(status, 'ArchiveHealthy');
  if (archive !== undefined && archive.reason !== 'ArchiveStarting') {
    const value = archive.status === 'True' ? 1 : 0;
    series.push({ name: 'memorycluster_archive_healthy', labels, value });
  }
  return series;
}

function concentration(
  members: MemoryClusterStatus['shards'][number]['members'],
  observed: Observed['members'],
  labels: Labels,
): Series[] {
  const voters = members.filter(({ voter }) => voter === true);
  const limit = tolerableLoss(voters.length);
  if (limit < 1) return [];
  const domains = {
    zone: voters.map(({ zone = '' }) => zone),
    node: voters.map(({ name }) => observed.get(name)?.pod?.node ?? ''),
  };
  return Object.entries(domains).map(([domain, names]) => {
    const isCrowded = names.some(
      (name) => name !== '' && names.filter((other) => other === name).length > limit,
    );
    return {
      name: 'memorycluster_shard_concentrated',
      labels: { ...labels, domain },
      value: Number(isCrowded),
    };
  });
}

function conditionOf({ conditions }: MemoryClusterStatus, type: string) {
  return conditions.find((condition) => condition.type === type);
}

/** Returns the latest of the RFC 3339 times in seconds, ignoring ''; 0 if there is none. */
function newest(times: readonly string[]): number {
  return Math.max(0, ...times.map((time) => (time === '' ? 0 : Date.parse(time) / 1000)));
}
