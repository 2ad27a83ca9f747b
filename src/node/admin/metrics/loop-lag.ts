/**
 * Replaces prom-client's event loop metrics (`nodejs_eventloop_lag_…`) with the delay of a timer that the process
 * already runs. prom-client's own monitor would wake the process many times a second and count its sampling interval as
 * lag.
 */
import type { RecordableHistogram } from 'node:perf_hooks';
import { Gauge, type Registry } from 'prom-client';

/** Passed to prom-client as its monitoring precision in milliseconds, so that it never samples. */
export const NEVER_MS = 2 ** 31 - 1;

const STATISTICS: Readonly<Record<string, (lateNs: RecordableHistogram) => number>> = {
  min: ({ min }) => min,
  max: ({ max }) => max,
  mean: ({ mean }) => mean,
  stddev: ({ stddev }) => stddev,
  p50: (lateNs) => lateNs.percentile(50),
  p90: (lateNs) => lateNs.percentile(90),
  p99: (lateNs) => lateNs.percentile(99),
};

/** @param lateNs the timer's delays since the last scrape, in nanoseconds. */
export function registerLoopLag(registry: Registry, lateNs: RecordableHistogram): void {
  for (const [statistic, read] of Object.entries(STATISTICS)) {
    const name = `nodejs_eventloop_lag_${statistic}_seconds`;
    registry.removeSingleMetric(name);
    const gauge = new Gauge({
      name,
      help: `Event loop lag since the last scrape (${statistic}), measured as the delay of a timer.`,
      registers: [registry],
      collect: () => {
        gauge.set(lateNs.count === 0 ? 0 : read(lateNs) / 1e9);
      },
    });
  }
}
