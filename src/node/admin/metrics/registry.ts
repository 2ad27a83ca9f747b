/**
 * Renders a node's metrics in the Prometheus text format, using prom-client. Names, types and help come from the
 * metrics table, and values from one sample per scrape. It adds prom-client's process metrics (CPU, memory, garbage
 * collection).
 */
import { createHistogram } from 'node:perf_hooks';
import { Registry, collectDefaultMetrics } from 'prom-client';
import type { Metric } from 'prom-client';
import type { HistogramCounts } from '#base/histogram.ts';
import { renderCloudWatch } from '#monitoring/metrics/cloudwatch.ts';
import { NEVER_MS, registerLoopLag } from './loop-lag.ts';
import { METRICS } from '#monitoring/metrics/metrics.ts';
import type {
  MetricKey,
  MetricRow,
  MetricsSample,
  MetricsSource,
  Series,
} from '#monitoring/metrics/metrics.ts';

export interface MetricsOptions {
  /** The labels of every series: memorycluster, namespace, shard and member. */
  readonly labels: Readonly<Record<string, string>>;
  /** Whether to include prom-client's process metrics. Defaults to true. */
  readonly processMetrics?: boolean;
}

const KEYS = Object.keys(METRICS) as MetricKey[];

export class Metrics {
  readonly contentType: string;
  /** The owner of a timer on the measured thread records each delay of that timer here. */
  readonly loopLateNs = createHistogram();
  readonly #registry = new Registry();
  readonly #source: MetricsSource;
  #sample: MetricsSample | null = null;

  constructor(source: MetricsSource, options: MetricsOptions) {
    this.#source = source;
    this.contentType = this.#registry.contentType;
    this.#registry.setDefaultLabels(options.labels);
    for (const key of KEYS) this.#register(key);
    if (options.processMetrics !== false) {
      collectDefaultMetrics({ register: this.#registry, eventLoopMonitoringPrecision: NEVER_MS });
      registerLoopLag(this.#registry, this.loopLateNs);
    }
  }

  /** The text of one scrape. */
  async text(): Promise<string> {
    this.#sample = this.#source.sample();
    const text = await this.#registry.metrics();
    this.loopLateNs.reset();
    return text;
  }

  #register(key: MetricKey): void {
    const row: MetricRow = METRICS[key];
    const name = metricName(key);
    const type = row.type === 'info' ? 'gauge' : row.type;
    // prom-client needs only the name of a metric and, at scrape time, its values.
    const metric = {
      name,
      help: row.help,
      type,
      get: async () => ({
        name,
        help: row.help,
        type,
        aggregator: 'sum',
        values: this.#sample === null ? [] : valuesOf(row, name, this.#sample[key]),
      }),
    };
    this.#registry.registerMetric(metric as unknown as Metric);
  }
}

/** Converts a key to its exported name: `connectionsTotal` → `holdfast_connections_total`. */
export function metricName(key: MetricKey): string {
  return `holdfast_${key.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)}`;
}

/** The text of docs/reference/metrics.md. */
export function renderMetrics(): string {
  const lines = [
    '# Member metrics',
    '',
    '<!-- Written by `node src/node/admin/metrics/generate.ts` from src/monitoring/metrics/metrics.ts. -->',
    '',
    'Each member serves Prometheus metrics over plain HTTP at `/metrics` on port 9121, with the labels `memorycluster`, `namespace`,',
    "`shard` and `member`. It also serves prom-client's process metrics (`process_…`, `nodejs_…`). If you configure scraping yourself,",
    'set `honorLabels` to keep these labels, as the PodMonitor of the chart does.',
    '',
    'The label `peer` names the other member; select by that label. For compatibility, metrics with `peer` still repeat its value in `member`. In a later release, `member` will',
    'name the scraped member, as it already does in all other metrics and in `holdfast_replication_lag_seconds`.',
    '',
    '| Metric | Type | Label | Description |',
    '|---|---|---|---|',
  ];
  for (const key of KEYS) {
    const row: MetricRow = METRICS[key];
    lines.push(
      `| \`${metricName(key)}\` | ${row.type} | ${row.labels?.join(', ') ?? row.label ?? ''} | ${row.help} |`,
    );
  }
  lines.push('', ...renderCloudWatch());
  return `${lines.join('\n')}\n`;
}

interface Value {
  readonly metricName?: string;
  readonly labels: Readonly<Record<string, string | number>>;
  readonly value: number;
}

function valuesOf(row: MetricRow, name: string, sample: MetricsSample[MetricKey]): Value[] {
  if (typeof sample === 'number') return [{ labels: {}, value: sample }];
  if (row.labels !== undefined) return [...(sample as readonly Series[])];
  if (row.type === 'info')
    return [{ labels: sample as Readonly<Record<string, string>>, value: 1 }];
  if (row.type === 'histogram' && row.label === undefined) {
    return histogramValues(name, {}, sample as HistogramCounts);
  }
  const values: Value[] = [];
  for (const [labelValue, value] of Object.entries(sample)) {
    const labels = row.label === undefined ? {} : { [row.label]: labelValue };
    if (typeof value === 'number') values.push({ labels, value: value });
    else values.push(...histogramValues(name, labels, value as HistogramCounts));
  }
  return values;
}

function histogramValues(
  name: string,
  labels: Readonly<Record<string, string>>,
  { boundsSeconds, counts, sumSeconds }: HistogramCounts,
): Value[] {
  const values: Value[] = [];
  let total = 0;
  for (let bucket = 0; bucket <= boundsSeconds.length; bucket++) {
    total += counts[bucket];
    const le = bucket < boundsSeconds.length ? boundsSeconds[bucket] : '+Inf';
    values.push({ metricName: `${name}_bucket`, labels: { le, ...labels }, value: total });
  }
  values.push({ metricName: `${name}_sum`, labels, value: sumSeconds });
  values.push({ metricName: `${name}_count`, labels, value: total });
  return values;
}
