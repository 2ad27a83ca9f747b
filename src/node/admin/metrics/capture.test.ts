import { expect, test } from 'vitest';
import type { CaptureStatus } from '#protocol/capture/status.ts';
import { captureMetrics } from './capture.ts';

function report(slowestGroup: string, state: CaptureStatus['state'] = 'capturing'): CaptureStatus {
  return {
    definition: {
      name: 'orders',
      prefixes: [],
      ops: [],
      values: 'Both',
      groups: [],
      partitions: 2,
      maxBytes: 4096,
      maxValueBytes: 16,
      whenFull: 'Gap',
    },
    state,
    collidingKey: '',
    slots: [],
    streams: [
      {
        key: '__changes__:orders:1',
        partition: 1,
        state: 'gap',
        epoch: 1,
        capacityBytes: 1000,
        backlogEvents: 7,
        backlogBytes: 700,
        backlogAgeMs: 1500,
        lastsMs: 90_000,
        slowestGroup,
        gaps: 2,
      },
    ],
    outboxEvents: 3,
    outboxBytes: 300,
    outboxCapacityBytes: 2000,
    oldestOutboxId: 1,
    newestOutboxId: 3,
    events: 10,
    refusedWrites: 4,
  };
}

test('a member has no series for captures that it does not run', () => {
  for (const reports of [[], [report('g', 'replica')], [report('g', 'following')]])
    expect(Object.values(captureMetrics(reports)).flat()).toEqual([]);
});

test('a primary has series for each capture and for each of its streams', () => {
  const capture = { capture: 'orders' };
  const labels = { ...capture, partition: '1' };
  const metrics = captureMetrics([report('search')]);
  expect(metrics).toMatchObject({
    captureEventsTotal: [{ labels: capture, value: 10 }],
    captureRefusedWritesTotal: [{ labels: capture, value: 4 }],
    captureOutboxEvents: [{ labels: capture, value: 3 }],
    captureOutboxBytes: [{ labels: capture, value: 300 }],
    captureOutboxCapacityBytes: [{ labels: capture, value: 2000 }],
    captureBacklogEvents: [{ labels, value: 7 }],
    captureBacklogBytes: [{ labels, value: 700 }],
    captureBacklogAgeSeconds: [{ labels, value: 1.5 }],
    captureCapacityBytes: [{ labels, value: 1000 }],
    captureCapacityLastsSeconds: [{ labels, value: 90 }],
    captureGapsTotal: [{ labels, value: 2 }],
    captureSlowestGroup: [{ labels: { ...labels, group: 'search' }, value: 1 }],
  });
  expect(metrics.captureStreamState.filter(({ value }) => value === 1)).toEqual([
    { labels: { ...labels, state: 'gap' }, value: 1 },
  ]);
});

test.each([
  ['', []],
  ['x'.repeat(100_000), ['x'.repeat(64)]],
  [`${'x'.repeat(63)}🙂`, [`${'x'.repeat(63)}\ufffd`]],
  ['a\r\u001b[2J', ['a\\u000d\\u001b[2J']],
])('the label of the slowest group is short, printable text (%#)', (name, expected) => {
  const { captureSlowestGroup } = captureMetrics([report(name)]);
  expect(captureSlowestGroup.map(({ labels }) => labels['group'])).toEqual(expected);
});
