/** Derives Prometheus gauges from the status of an archiver or a replicator. */
import { Gauge, Registry } from 'prom-client';
import type { ClusterAccess } from '#protocol/backup/task.ts';

export type GaugeDefinitions<Status> = Readonly<
  Record<string, { readonly help: string; readonly read: (status: Status) => number }>
>;

export class StatusMetrics<Status> {
  readonly registry = new Registry();
  readonly #updates: readonly ((status: Status) => void)[];

  constructor(prefix: string, gauges: GaugeDefinitions<Status>) {
    this.#updates = Object.entries(gauges).map(([key, { help, read }]) => {
      const gauge = new Gauge({ name: prefix + key, help, registers: [this.registry] });
      return (status) => gauge.set(read(status));
    });
  }

  render(
    { namespace, name }: Pick<ClusterAccess, 'namespace' | 'name'>,
    status: Status,
  ): Promise<string> {
    this.registry.setDefaultLabels({ namespace, memorycluster: name });
    for (const update of this.#updates) update(status);
    return this.registry.metrics();
  }

  /** Returns the lines of the table for the reference page. */
  describe(): string[] {
    const rows = this.registry
      .getMetricsAsArray()
      .map(({ name, type, help }) => `| \`${name}\` | ${type} | ${help} |`);
    return ['| Metric | Type | Description |', '|---|---|---|', ...rows];
  }
}
