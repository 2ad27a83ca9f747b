/** Exports the archiver's Prometheus metrics. */
import { Counter, Gauge, Registry } from 'prom-client';
import type { ArchiverStatus } from '#backup/catalog/archiver.ts';
import type { ClusterAccess } from '#backup/catalog/task.ts';

type Sample = Pick<ArchiverStatus, 'windows' | 'gaps' | 'lagMs' | 'error'>;

interface GaugeDefinition {
  readonly help: string;
  readonly read: (status: Sample) => number;
}

const GAUGES: Readonly<Record<string, GaugeDefinition>> = {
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

export class ArchiverMetrics {
  readonly registry = new Registry();
  readonly #ranges = this.#counter(
    'ranges_total',
    'Number of ranges that this process has stored.',
  );
  readonly #bytes = this.#counter(
    'stored_bytes_total',
    'Bytes of log entries that this process has stored.',
  );
  readonly #gauges = Object.entries(GAUGES).map(([key, { help, read }]) => ({
    gauge: new Gauge({ name: PREFIX + key, help, registers: [this.registry] }),
    read,
  }));

  countRange(sizeBytes: number): void {
    this.#ranges.inc();
    this.#bytes.inc(sizeBytes);
  }

  render(
    { namespace, name }: Pick<ClusterAccess, 'namespace' | 'name'>,
    status: Sample,
  ): Promise<string> {
    this.registry.setDefaultLabels({ namespace, memorycluster: name });
    for (const { gauge, read } of this.#gauges) gauge.set(read(status));
    return this.registry.metrics();
  }

  #counter(key: string, help: string): Counter {
    return new Counter({ name: PREFIX + key, help, registers: [this.registry] });
  }
}
