import { expect, test } from 'vitest';
import { Histogram } from '#base/histogram.ts';
import { UsualSync } from './sync-median.ts';

interface Second {
  readonly syncMs?: number;
  readonly waitingMs?: number;
  readonly lateMs?: number;
}

/** In milliseconds, after so many seconds of each kind. */
function usualAfter(...spells: (readonly [count: number, second: Second])[]): number {
  const durations = new Histogram();
  const usual = new UsualSync(durations);
  let nowMs = 0;
  for (const [count, { syncMs, waitingMs = 0, lateMs = 1 }] of spells) {
    for (let second = 0; second < count; second++) {
      if (syncMs !== undefined) durations.observe(syncMs / 1000);
      nowMs += 1000;
      usual.look(nowMs, waitingMs, lateMs);
    }
  }
  return Math.round(usual.seconds(nowMs) * 1000);
}

const [FAST, SLOW, IDLE] = [{ syncMs: 2 }, { syncMs: 200 }, {}];

test('a disk is slow, and fast again, after eight seconds of it', () => {
  expect(usualAfter([60, FAST], [7, SLOW])).toBe(2);
  expect(usualAfter([60, FAST], [8, SLOW])).toBe(200);
  expect(usualAfter([60, SLOW], [8, FAST])).toBe(2);
});

test('a disk that stands still is slow, though it ends no sync', () => {
  expect(usualAfter([60, FAST], [8, { waitingMs: 3000 }])).toBe(3000);
});

test('a few syncs say nothing, nor do old ones', () => {
  expect(usualAfter([4, SLOW])).toBe(0);
  expect(usualAfter([20, SLOW], [200, IDLE])).toBe(200);
  expect(usualAfter([20, SLOW], [300, IDLE])).toBe(0);
});

test('the disk is not blamed for a busy thread', () => {
  expect(usualAfter([60, FAST], [60, { syncMs: 200, lateMs: 100 }])).toBe(0);
  expect(usualAfter([60, { syncMs: 900, lateMs: 100 }])).toBe(900);
});
