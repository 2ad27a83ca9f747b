/** Lists the rule tests of the alerts about change capture. */
import type { Scenario } from './scenario.ts';

function series(metric: string, more: object = {}, member = '001'): string {
  const labels = { shard: '0001', member: `shop-0001-${member}`, capture: 'orders', ...more };
  return `capture_${metric} ${JSON.stringify(labels)}`;
}

const STREAM = { partition: '0' };
const BACKLOG = 'HoldfastCaptureBacklogHigh';
const GAP = 'HoldfastCaptureGap';
const CAPACITY = { [series('capacity_bytes', STREAM)]: '1000x40' };
const OUTBOX_CAPACITY = { [series('outbox_capacity_bytes')]: '1000x40' };

export const SLOW_GROUP_SCENARIO: Scenario = {
  what: 'CaptureBacklogHigh: fires above half of the capacity, even if the slowest group changes',
  series: {
    ...CAPACITY,
    [series('backlog_bytes', STREAM)]: '600x10 100x10',
    [series('slowest_group', { ...STREAM, group: 'search' })]: '1x2 stale _x2 1x10',
    [series('slowest_group', { ...STREAM, group: 'billing' })]: '_x3 1x2 stale',
  },
  fires: { '4m': [], '7m': [BACKLOG], '13m': [] },
};

export const CAPTURE_SCENARIOS: readonly Scenario[] = [
  SLOW_GROUP_SCENARIO,
  {
    what: 'CaptureBacklogHigh: stays silent for a burst, and below half of the capacity',
    series: { ...CAPACITY, [series('backlog_bytes', STREAM)]: '900x3 490x20' },
    fires: { '3m': [], '6m': [], '20m': [] },
  },
  {
    what: 'CaptureOutboxHigh: fires until the outbox drains',
    series: { ...OUTBOX_CAPACITY, [series('outbox_bytes')]: '600x10 0x10' },
    fires: { '4m': [], '7m': ['HoldfastCaptureOutboxHigh shard=0001'], '13m': [] },
  },
  {
    what: 'CaptureOutboxHigh: stays silent while the shard of the stream fails over',
    series: { ...OUTBOX_CAPACITY, [series('outbox_bytes')]: '0x3 900x1 10x20' },
    fires: { '5m': [], '10m': [] },
  },
  {
    what: 'CaptureGap: fires while the stream discards events',
    series: {
      [series('stream_state', { ...STREAM, state: 'gap' })]: '1x30 0x10',
      [series('gaps_total', STREAM)]: '1x40',
    },
    fires: { '2m': [GAP], '29m': [GAP], '33m': [] },
  },
  {
    what: 'CaptureGap: fires for a gap between two scrapes, even during a failover',
    series: {
      [series('gaps_total', STREAM)]: '0x5 stale',
      [series('gaps_total', STREAM, '002')]: '_x6 1x30',
    },
    fires: { '5m': [], '8m': [GAP], '25m': [] },
  },
  {
    what: 'CaptureGap: stays silent if a new primary reports old gaps',
    series: {
      [series('gaps_total', STREAM)]: '3x5 stale',
      [series('gaps_total', STREAM, '002')]: '_x6 3x30',
    },
    fires: { '8m': [], '25m': [] },
  },
  {
    what: 'CaptureRefusesWrites: fires while writes are rejected',
    series: { [series('refused_writes_total')]: '0x5 10+10x5 60x20' },
    fires: { '5m': [], '8m': ['HoldfastCaptureRefusesWrites shard=0001'], '20m': [] },
  },
  {
    what: 'CaptureRefusesWrites: stays silent if a restart resets the count of old refusals',
    series: { [series('refused_writes_total')]: '60x10 0x10' },
    fires: { '8m': [], '13m': [] },
  },
];
