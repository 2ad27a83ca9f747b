/**
 * prom-client's metrics of the event loop (`nodejs_eventloop_lag_…`) by how late a timer is that this process has
 * anyway. Its own would wake the process many times a second, and count the time between two looks as lag.
 */
import type { RecordableHistogram } from 'node:perf_hooks';
import { Gauge, type Registry } from 'prom-client';

/** To be told to prom-client as its precision, in milliseconds: it never looks by itself. */
export const NEVER_MS = 2 ** 31 - 1;

const FIGURES: Readonly<Record<string, (lateNs: RecordableHistogram) => number>> = {
  min: ({ min }) => min,
  max: ({ max }) => max,
  mean: ({ mean }) => mean,
  stddev: ({ stddev }) => stddev,
  p50: (lateNs) => lateNs.percentile(50),
  p90: (lateNs) => lateNs.percentile(90),
  p99: (lateNs) => lateNs.percentile(99),
};

/** @param lateNs how late the timer was each time since the last scrape, in nanoseconds */
export function tellLoopLag(registry: Registry, lateNs: RecordableHistogram): void {
  for (const [figure, read] of Object.entries(FIGURES)) {
    const name = `nodejs_eventloop_lag_${figure}_seconds`;
    registry.removeSingleMetric(name);
    const gauge = new Gauge({
      name,
      help: `How late a timer of the event loop was since the last scrape: ${figure}.`,
      registers: [registry],
      collect: () => {
        gauge.set(lateNs.count === 0 ? 0 : read(lateNs) / 1e9);
      },
    });
  }
}
