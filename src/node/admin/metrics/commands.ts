/** Aggregates the per-command counters into metrics by command, by group and by access type, at scrape time. */
import { MEMORY_CAUSES } from '#protocol/resp/memory-causes.ts';
import type { HistogramCounts } from '#base/histogram.ts';
import type { MetricsSample } from '#monitoring/metrics/metrics.ts';

/** Looks up commands by the IDs that index the statistics. */
export interface CommandGroups {
  readonly size: number;
  byId(id: number): {
    readonly fullName: string;
    readonly isWrite: boolean;
    readonly isReadOnly: boolean;
    readonly spec: { readonly group: string };
  };
}

/** See `CommandStatistics` in the session module. */
export interface CommandCounts {
  readonly calls: ArrayLike<number>;
  readonly failed: ArrayLike<number>;
  readonly rejected: ArrayLike<number>;
  readonly microseconds: ArrayLike<number>;
  readonly errors: ReadonlyMap<string, number>;
  readonly refusals: ReadonlyMap<string, number>;
  latenciesOf(id: number): { between(boundsSeconds: readonly number[]): ArrayLike<number> } | null;
}

export interface CommandMetricsOptions {
  readonly commands: CommandGroups;
  readonly durationBoundsSeconds: readonly number[];
}

type CommandMetrics = Pick<
  MetricsSample,
  | 'commandsTotal'
  | 'commandErrorsTotal'
  | 'commandDurationSeconds'
  | 'commandsByGroupTotal'
  | 'commandsByAccessTotal'
  | 'commandDurationByAccessSeconds'
  | 'errorsTotal'
  | 'memoryRefusalsTotal'
>;

interface Sum {
  calls: number;
  readonly counts: Float64Array;
  sumSeconds: number;
}

/** @param statistics null until the member has been created. */
export function commandMetrics(
  statistics: CommandCounts | null,
  { commands, durationBoundsSeconds: boundsSeconds }: CommandMetricsOptions,
): CommandMetrics {
  const commandsTotal: Record<string, number> = {};
  const commandErrorsTotal: Record<string, number> = {};
  const commandDurationSeconds: Record<string, HistogramCounts> = {};
  const byGroup: Record<string, number> = {};
  const buckets = boundsSeconds.length + 1;
  const newSum = (): Sum => ({ calls: 0, counts: new Float64Array(buckets), sumSeconds: 0 });
  const byAccess = { read: newSum(), write: newSum(), other: newSum() };
  for (let id = 0; id < commands.size; id++) {
    const { fullName, isWrite, isReadOnly, spec } = commands.byId(id);
    // Export every group from the start, because rate() needs an initial 0.
    byGroup[spec.group] ??= 0;
    if (statistics === null) continue;
    const calls = statistics.calls[id];
    const errors = statistics.failed[id] + statistics.rejected[id];
    if (calls === 0 && errors === 0) continue;
    const counts = statistics.latenciesOf(id)?.between(boundsSeconds) ?? new Float64Array(buckets);
    const sumSeconds = statistics.microseconds[id] / 1e6;
    commandsTotal[fullName] = calls;
    commandErrorsTotal[fullName] = errors;
    commandDurationSeconds[fullName] = { boundsSeconds, counts, sumSeconds };
    byGroup[spec.group] += calls;
    const sum = byAccess[accessOf(isWrite, isReadOnly)];
    sum.calls += calls;
    sum.sumSeconds += sumSeconds;
    for (let i = 0; i < buckets; i++) sum.counts[i] += counts[i];
  }
  const { read, write, other } = byAccess;
  return {
    commandsTotal,
    commandErrorsTotal,
    commandDurationSeconds,
    commandsByGroupTotal: byGroup,
    commandsByAccessTotal: { read: read.calls, write: write.calls, other: other.calls },
    commandDurationByAccessSeconds: {
      read: { boundsSeconds, ...read },
      write: { boundsSeconds, ...write },
      other: { boundsSeconds, ...other },
    },
    errorsTotal: { ...ERRORS_FROM_START, ...Object.fromEntries(statistics?.errors ?? []) },
    memoryRefusalsTotal: Object.fromEntries(
      MEMORY_CAUSES.map((cause) => [cause, statistics?.refusals.get(cause) ?? 0]),
    ),
  };
}

/** These codes are exported from the start, so that the first error shows as an increase. */
const ERRORS_FROM_START = { OOM: 0, NOREPLICAS: 0 };

function accessOf(isWrite: boolean, isReadOnly: boolean): 'read' | 'write' | 'other' {
  if (isWrite) return 'write';
  return isReadOnly ? 'read' : 'other';
}
