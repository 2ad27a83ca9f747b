/** Lists the Prometheus names of the metrics of all programs, for checking expressions. */
import { ArchiverMetrics } from '#backup/archiver/metrics.ts';
import { METRICS, type MetricKey } from '#monitoring/metrics/metrics.ts';
import { metricName } from '#node/admin/metrics/registry.ts';
import { METRICS as OPERATOR_METRICS, METRIC_PREFIX } from '#operator/runtime/metrics.ts';
import { replicatorMetrics } from '#replicator/runtime/metrics.ts';

const known = new Set<string>();

function add(name: string, type: string): void {
  if (type !== 'histogram') known.add(name);
  else for (const part of ['bucket', 'sum', 'count']) known.add(`${name}_${part}`);
}

for (const key of Object.keys(METRICS) as MetricKey[]) add(metricName(key), METRICS[key].type);
for (const [key, { type }] of Object.entries(OPERATOR_METRICS)) add(METRIC_PREFIX + key, type);
for (const { name } of new ArchiverMetrics().registry.getMetricsAsArray()) known.add(name);
for (const { name } of replicatorMetrics().registry.getMetricsAsArray()) known.add(name);

export function isKnownMetric(name: string): boolean {
  return known.has(name) || name === 'process_start_time_seconds';
}

/** Returns the Holdfast and process metric names in a PromQL expression. */
export function metricsIn(expression: string): readonly string[] {
  return expression.match(/\b(?:holdfast|process)_\w+/g) ?? [];
}
