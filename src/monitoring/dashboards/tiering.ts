/** Defines the row of the cluster dashboard about data tiering. Its graphs are 0 for other clusters. */
import { each, graph, rate } from './cluster-queries.ts';
import type { Row } from './dashboard.ts';

function eachRate(metric: string): string {
  return `max by (member) (${rate(metric)})`;
}

export const TIERING_ROW: Row = {
  title: 'Data tiering',
  panels: [
    graph(
      'Resident data',
      'bytes',
      {
        '{{member}}': each('tier_resident_bytes'),
        '{{member}} cannot spill': each('tier_ineligible_bytes'),
        limit: `max(${each('tier_resident_limit_bytes')})`,
      },
      'The data in memory. Values spill above 98% of the limit. Writes are rejected if the part that cannot spill reaches the limit.',
    ),
    graph(
      'Cold data',
      'bytes',
      { '{{member}}': each('tier_cold_bytes'), '{{member}} file': each('tier_file_bytes') },
      'The memory that the cold values would take, and the size of the tier file. The file grows to 1.5 times the capacity.',
    ),
    graph(
      'Loads and spills',
      'ops',
      {
        '{{member}} loads': eachRate('tier_loads_total'),
        '{{member}} spills': eachRate('tier_spills_total'),
      },
      'Values moved into and out of memory per second. Sustained loads mean that the working set does not fit in memory.',
    ),
    graph(
      'Blocking loads',
      'ops',
      { '{{member}}': eachRate('tier_blocking_loads_total') },
      'Loads per second that delay all clients, such as those of searches and of undeclared script keys.',
    ),
    graph(
      'Tier throughput',
      'Bps',
      {
        '{{member}} read': eachRate('tier_read_bytes_total'),
        '{{member}} written': eachRate('tier_written_bytes_total'),
      },
      'Bytes read from and written to the tier file per second, including compaction and snapshots.',
    ),
    graph(
      'Apply lag of tiered replicas',
      's',
      { '{{member}}': each('tier_apply_lag_seconds') },
      'The time that committed entries wait until a replica applies them. If all replicas exceed 2 s, the primary delays writes.',
    ),
  ],
};
