import { expect, test } from 'vitest';
import { Histogram } from '#base/histogram.ts';
import { SyncMedian } from './sync-median.ts';

interface Second {
  readonly syncMs?: number;
  readonly waitingMs?: number;
  readonly lateMs?: number;
}

/** Returns the median in milliseconds after `count` seconds of each kind of behavior. */
function usualAfter(...spells: (readonly [count: number, second: Second])[]): number {
  const durations = new Histogram();
  const usual = new SyncMedian(durations);
  let nowMs = 0;
  for (const [count, { syncMs, waitingMs = 0, lateMs = 1 }] of spells) {
    for (let second = 0; second < count; second++) {
      if (syncMs !== undefined) durations.observe(syncMs / 1000);
      nowMs += 1000;
      usual.sample(nowMs, waitingMs, lateMs);
    }
  }
  return Math.round(usual.seconds(nowMs) * 1000);
}

const [FAST, SLOW, IDLE] = [{ syncMs: 2 }, { syncMs: 200 }, {}];

test('the median follows a change in disk latency after eight seconds', () => {
  expect(usualAfter([60, FAST], [7, SLOW])).toBe(2);
  expect(usualAfter([60, FAST], [8, SLOW])).toBe(200);
  expect(usualAfter([60, SLOW], [8, FAST])).toBe(2);
});

test('a stalled disk counts as slow although it completes no sync', () => {
  expect(usualAfter([60, FAST], [8, { waitingMs: 3000 }])).toBe(3000);
});

test('the median is 0 if there are too few samples or only old ones', () => {
  expect(usualAfter([4, SLOW])).toBe(0);
  expect(usualAfter([20, SLOW], [200, IDLE])).toBe(200);
  expect(usualAfter([20, SLOW], [300, IDLE])).toBe(0);
});

test('delays caused by a busy thread do not count as disk latency', () => {
  expect(usualAfter([60, FAST], [60, { syncMs: 200, lateMs: 100 }])).toBe(0);
  expect(usualAfter([60, { syncMs: 900, lateMs: 100 }])).toBe(900);
});
