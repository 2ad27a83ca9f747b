/** Defines the row of the cluster dashboard about change capture. Its graphs are empty for other clusters. */
import { CHOSEN, graph, rate } from './cluster-queries.ts';
import type { Row } from './dashboard.ts';

const STREAM = '{{capture}}:{{partition}}';
const HALF_FULL = { levels: ['green', [0.5, 'orange']], max: 1 } as const;

function maxBy(labels: string, metric: string): string {
  return `max by (capture, ${labels}) (holdfast_capture_${metric}{${CHOSEN}})`;
}

export const CAPTURE_ROW: Row = {
  title: 'Change capture',
  panels: [
    graph(
      'Capture backlog',
      'percentunit',
      {
        [STREAM]: `${maxBy('partition', 'backlog_bytes')} / ${maxBy('partition', 'capacity_bytes')}`,
      },
      "The part of each stream's capacity that unacknowledged events take. A full stream discards events or rejects writes.",
      HALF_FULL,
    ),
    graph(
      'Oldest unacknowledged event',
      's',
      {
        [`${STREAM} {{group}}`]: `${maxBy('partition, group', 'slowest_group')} * on (capture, partition) group_left () ${maxBy('partition', 'backlog_age_seconds')}`,
      },
      'The age of the oldest event in each backlog, with the group that has not acknowledged it.',
    ),
    graph(
      'Capture outboxes',
      'percentunit',
      {
        '{{capture}} {{shard}}': `${maxBy('shard', 'outbox_bytes')} / ${maxBy('shard', 'outbox_capacity_bytes')}`,
      },
      "The used part of each shard's outbox, in which events wait until their stream has stored them.",
      HALF_FULL,
    ),
    graph(
      'Captured events and refused writes',
      'ops',
      {
        '{{capture}} events': `sum by (capture) (${rate('capture_events_total')})`,
        '{{capture}} refused': `sum by (capture) (${rate('capture_refused_writes_total')})`,
      },
      'Events created per second, and writes rejected per second because a capture is full.',
      { width: 12 },
    ),
    graph(
      'Capture gaps',
      'short',
      { [STREAM]: maxBy('partition', 'gaps_total') },
      'The number of gap events in the life of each stream. After each one, consumers must resynchronize.',
      { width: 12 },
    ),
  ],
};
