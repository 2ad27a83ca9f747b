/** Exports the archiver's Prometheus metrics. */
import { Counter } from 'prom-client';
import type { ArchiverStatus } from '#protocol/backup/archiver.ts';
import { type GaugeDefinitions, StatusMetrics } from '#service/companion/status-metrics.ts';

type Sample = Pick<ArchiverStatus, 'windows' | 'gaps' | 'lagMs' | 'error'>;

const GAUGES: GaugeDefinitions<Sample> = {
  lag_seconds: {
    help: 'Age of the newest archived entry of the shard that is furthest behind.',
    read: ({ lagMs }) => lagMs / 1000,
  },
  window_open: {
    help: '1 if archived writes become restorable; 0 before the first base backup and during a gap.',
    read: ({ windows, gaps }) =>
      Number(windows.length > 0 && gaps.every(({ toMs }) => toMs !== null)),
  },
  earliest_timestamp_seconds: {
    help: 'Earliest restorable time; 0 if there is none.',
    read: ({ windows }) => (windows.at(0)?.fromMs ?? 0) / 1000,
  },
  latest_timestamp_seconds: {
    help: 'Latest restorable time; 0 if there is none.',
    read: ({ windows }) => (windows.at(-1)?.toMs ?? 0) / 1000,
  },
  gaps: {
    help: 'Number of periods after the earliest restorable time that cannot be restored.',
    read: ({ gaps }) => gaps.length,
  },
  failing: {
    help: '1 while archiving, a base backup or the deletion of expired objects fails.',
    read: ({ error }) => Number(error !== null),
  },
  resident_memory_bytes: {
    help: 'Resident memory of the archiver.',
    read: () => process.memoryUsage.rss(),
  },
};

const PREFIX = 'holdfast_archive_';

export class ArchiverMetrics extends StatusMetrics<Sample> {
  readonly #ranges = this.#counter(
    'ranges_total',
    'Number of ranges that this process has stored.',
  );
  readonly #bytes = this.#counter(
    'stored_bytes_total',
    'Bytes of log entries that this process has stored.',
  );

  constructor() {
    super(PREFIX, GAUGES);
  }

  countRange(sizeBytes: number): void {
    this.#ranges.inc();
    this.#bytes.inc(sizeBytes);
  }

  #counter(key: string, help: string): Counter {
    return new Counter({ name: PREFIX + key, help, registers: [this.registry] });
  }
}
