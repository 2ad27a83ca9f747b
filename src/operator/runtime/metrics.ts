/**
 * Declares the operator's metrics in one table, from which the registry and the documentation are built. All names
 * start with `holdfast_operator_`, and all labels have low cardinality.
 */
import { collectDefaultMetrics, Counter, Gauge, Histogram, Registry } from 'prom-client';
import type { ApplyObserver } from '#kube/apply.ts';
import type { ReflectorObserver } from '#kube/reflector.ts';
import type { WorkQueueObserver } from './workqueue.ts';

export interface MetricInfo {
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly help: string;
  /** The unit of the value. It is also part of the name if Prometheus conventions require it. */
  readonly unit: string;
  readonly labels: readonly string[];
  readonly buckets?: readonly number[];
}

/** Every metric by its name without the prefix. */
export const METRICS = {
  reconcile_total: {
    type: 'counter',
    help: 'Number of reconciles, by kind and result (success or error).',
    unit: 'reconciles',
    labels: ['kind', 'result'],
  },
  reconcile_duration_seconds: {
    type: 'histogram',
    help: 'Duration of one reconcile.',
    unit: 'seconds',
    labels: ['kind'],
    buckets: [0.005, 0.02, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 120],
  },
  workqueue_depth: {
    type: 'gauge',
    help: 'Number of objects that are waiting to be reconciled.',
    unit: 'objects',
    labels: ['kind'],
  },
  workqueue_retries_total: {
    type: 'counter',
    help: 'Number of failed reconciles that were queued for a retry.',
    unit: 'retries',
    labels: ['kind'],
  },
  watch_restarts_total: {
    type: 'counter',
    help: 'Number of API server watches that ended and were restarted, by error code.',
    unit: 'restarts',
    labels: ['kind', 'code'],
  },
  relists_total: {
    type: 'counter',
    help: 'Number of full list requests, by kind.',
    unit: 'lists',
    labels: ['kind'],
  },
  cache_missed_total: {
    type: 'counter',
    help: 'Number of changes that a full list found and the watch had missed.',
    unit: 'changes',
    labels: ['kind'],
  },
  api_requests_total: {
    type: 'counter',
    help: 'Requests to the API server, by HTTP status.',
    unit: 'requests',
    labels: ['method', 'status'],
  },
  apply_total: {
    type: 'counter',
    help: 'Number of owned objects compared with their desired state, by outcome (created, changed or unchanged).',
    unit: 'objects',
    labels: ['kind', 'outcome'],
  },
  is_leader: {
    type: 'gauge',
    help: '1 if this operator replica is the leader, 0 if it is on standby.',
    unit: '',
    labels: [],
  },
  namespace_served: {
    type: 'gauge',
    help: '1 if the operator serves this namespace of watchNamespaces, 0 if the namespace is missing or the operator lacks permissions in it.',
    unit: '',
    labels: ['watched_namespace'],
  },
  memorycluster_ready: {
    type: 'gauge',
    help: '1 if the Ready condition is True: all slots are served, and at least one user can connect.',
    unit: '',
    labels: ['namespace', 'memorycluster'],
  },
  memorycluster_restartable: {
    type: 'gauge',
    help: '0 if a member could not start again, because its claim is being deleted or an encryption key is missing.',
    unit: '',
    labels: ['namespace', 'memorycluster'],
  },
  memorycluster_stalled: {
    type: 'gauge',
    help: '1 if the operator cannot make progress on the cluster until an administrator intervenes.',
    unit: '',
    labels: ['namespace', 'memorycluster'],
  },
  memorycluster_shards: {
    type: 'gauge',
    help: 'Number of shards in the cluster, by whether they are serving (ready: true or false).',
    unit: 'shards',
    labels: ['namespace', 'memorycluster', 'ready'],
  },
  memorycluster_scaling_limited: {
    type: 'gauge',
    help: '1 if the data needs more memory and autoscaling adds no shard, otherwise 0. Absent without autoscaling.',
    unit: '',
    labels: ['namespace', 'memorycluster'],
  },
  memorycluster_wanted_shards: {
    type: 'gauge',
    help:
      'Recommended number of shards of the current size. It is higher than the current number if the shards are over 70% full, ' +
      'and lower only if the remaining shards would be at most half full. Absent while a shard has no primary.',
    unit: 'shards',
    labels: ['namespace', 'memorycluster'],
  },
  memorycluster_shard_serving: {
    type: 'gauge',
    help: '1 if the shard has a serving primary, 0 if not. Absent while the shard is not formed yet, is suspended or is being removed.',
    unit: '',
    labels: ['namespace', 'memorycluster', 'shard'],
  },
  memorycluster_shard_concentrated: {
    type: 'gauge',
    help: '1 if the shard would lose its majority with one zone (domain="zone") or one node (domain="node"), 0 if not. Absent for a shard with fewer than three voters, and while it is suspended or being removed.',
    unit: '',
    labels: ['namespace', 'memorycluster', 'shard', 'domain'],
  },
  memorycluster_backup_healthy: {
    type: 'gauge',
    help: '1 if automatic snapshots succeed; 0 if they fail or a backup has lost its key or claim. Otherwise absent if they are disabled or none is due yet.',
    unit: '',
    labels: ['namespace', 'memorycluster'],
  },
  memorycluster_archive_healthy: {
    type: 'gauge',
    help: '1 if the log archive is up to date, 0 if not. Absent if archiving is off or is starting.',
    unit: '',
    labels: ['namespace', 'memorycluster'],
  },
  memorycluster_backup_timestamp_seconds: {
    type: 'gauge',
    help: 'Unix time at which the newest backup of the cluster completed; 0 if there is none. Only backups that have a Snapshot count.',
    unit: 'seconds',
    labels: ['namespace', 'memorycluster'],
  },
  memorycluster_backup_verified_timestamp_seconds: {
    type: 'gauge',
    help: 'Unix time of the last successful verification of a backup of the cluster; 0 if there is none. Only backups that have a Snapshot count.',
    unit: 'seconds',
    labels: ['namespace', 'memorycluster'],
  },
  member_requests_failed_total: {
    type: 'counter',
    help: 'Number of failed admin API requests to members, by error code.',
    unit: 'calls',
    labels: ['code'],
  },
} as const satisfies Readonly<Record<string, MetricInfo>>;

export type MetricName = keyof typeof METRICS;

export const METRIC_PREFIX = 'holdfast_operator_';

/** The registry behind /metrics, and the observers that feed it. */
export class Metrics implements ReflectorObserver, WorkQueueObserver, ApplyObserver {
  readonly registry = new Registry();
  readonly #counters = new Map<string, Counter>();
  readonly #gauges = new Map<string, Gauge>();
  readonly #histograms = new Map<string, Histogram>();

  constructor(options: { readonly processMetrics?: boolean } = {}) {
    const registers = [this.registry];
    for (const [key, info] of Object.entries(METRICS) as [MetricName, MetricInfo][]) {
      const common = {
        name: `${METRIC_PREFIX}${key}`,
        help: info.help,
        labelNames: [...info.labels],
        registers,
      };
      if (info.type === 'counter') this.#counters.set(key, new Counter(common));
      else if (info.type === 'gauge') this.#gauges.set(key, new Gauge(common));
      else {
        const buckets = [...(info.buckets ?? [])];
        this.#histograms.set(key, new Histogram({ ...common, buckets }));
      }
    }
    this.set('is_leader', {}, 0);
    if (options.processMetrics === true) collectDefaultMetrics({ register: this.registry });
  }

  count(name: MetricName, labels: Readonly<Record<string, string>>, by = 1): void {
    this.#counters.get(name)?.inc(labels, by);
  }

  set(name: MetricName, labels: Readonly<Record<string, string>>, value: number): void {
    this.#gauges.get(name)?.set(labels, value);
  }

  /** Removes a series, so that a deleted object leaves no value behind. */
  drop(name: MetricName, labels: Readonly<Record<string, string>>): void {
    this.#gauges.get(name)?.remove(labels);
  }

  watchRestarted(kind: string, code: string): void {
    this.count('watch_restarts_total', { kind, code });
  }

  relisted(kind: string): void {
    this.count('relists_total', { kind });
  }

  cacheMissed(kind: string, count: number): void {
    this.count('cache_missed_total', { kind }, count);
  }

  depth(kind: string, depth: number): void {
    this.set('workqueue_depth', { kind }, depth);
  }

  retried(kind: string): void {
    this.count('workqueue_retries_total', { kind });
  }

  done(kind: string, seconds: number, result: 'success' | 'error'): void {
    this.count('reconcile_total', { kind, result });
    this.#histograms.get('reconcile_duration_seconds')?.observe({ kind }, seconds);
  }

  applied(kind: string, outcome: string): void {
    this.count('apply_total', { kind, outcome });
  }

  requested(method: string, status: number): void {
    this.count('api_requests_total', { method, status: String(status) });
  }
}

/** Renders docs/reference/operator-metrics.md. */
export function renderMetrics(): string {
  const rows = (Object.entries(METRICS) as [MetricName, MetricInfo][]).map(([key, info]) => {
    const labels = info.labels.map((label) => `\`${label}\``).join(', ');
    return `| \`${METRIC_PREFIX}${key}\` | ${info.type} | ${info.unit} | ${labels} | ${info.help} |`;
  });
  return [
    '# Operator metrics',
    '',
    'The operator serves these metrics at `/metrics` on its metrics port. `npm run generate` creates this page from `src/operator/runtime/metrics.ts`.',
    'The metrics of members are in [Metrics](metrics.md).',
    '',
    '| Metric | Type | Unit | Labels | Description |',
    '|---|---|---|---|---|',
    ...rows,
    '',
  ].join('\n');
}
