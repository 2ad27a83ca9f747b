/** Exports the replicator's Prometheus metrics. */
import type { ReplicatorStatus } from '#protocol/replicator/status.ts';
import { type GaugeDefinitions, StatusMetrics } from '#service/companion/status-metrics.ts';

type Sample = Pick<ReplicatorStatus, 'lagMs' | 'error' | 'stopReason' | 'doneBytes' | 'totalBytes'>;

const GAUGES: GaugeDefinitions<Sample> = {
  lag_seconds: {
    help: 'Age of the position of the stream that is furthest behind; 0 during the initial copy.',
    read: ({ lagMs }) => (lagMs ?? 0) / 1000,
  },
  stopped: {
    help: '1 if following has stopped permanently.',
    read: ({ stopReason }) => Number(stopReason !== null),
  },
  failing: {
    help: '1 while the replicator retries after an error.',
    read: ({ error }) => Number(error !== null),
  },
  copy_progress_ratio: {
    help: 'Completed fraction of the current transfer of the initial copy; 0 if its size is unknown.',
    read: ({ doneBytes, totalBytes }) => (totalBytes === 0 ? 0 : doneBytes / totalBytes),
  },
  resident_memory_bytes: {
    help: 'Resident memory of the replicator.',
    read: () => process.memoryUsage.rss(),
  },
};

export function replicatorMetrics(): StatusMetrics<Sample> {
  return new StatusMetrics('holdfast_replicator_', GAUGES);
}
