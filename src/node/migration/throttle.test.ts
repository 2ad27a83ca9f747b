import { expect, test } from 'vitest';
import { Throttle } from './throttle.ts';

test.for([
  [20, 30],
  [500, 550],
])('if a load is committed in %i ms, the next is copied at %i ms', ([takenMs, nextMs]) => {
  const throttle = new Throttle();
  expect(throttle.allows(0)).toBe(true);
  throttle.copied(2, 0);
  throttle.taken(1, takenMs);
  expect(throttle.allows(nextMs)).toBe(false);
  throttle.taken(2, takenMs);
  // Pieces with forwarded client writes do not count as a load.
  throttle.taken(3, nextMs - 1);
  expect([throttle.allows(nextMs - 1), throttle.allows(nextMs)]).toEqual([false, true]);
});

test('an empty load needs no acknowledgment', () => {
  const throttle = new Throttle();
  throttle.copied(0, 0);
  expect(throttle.allows(8)).toBe(true);
});

test.for([1, 10])(
  'quick loads start every 3 ms on average if the source runs every %i ms',
  (stepMs) => {
    const throttle = new Throttle();
    let loads = 0;
    for (let nowMs = 0; nowMs < 3000; nowMs += stepMs) {
      while (throttle.allows(nowMs)) {
        throttle.copied(++loads, nowMs);
        throttle.taken(loads, nowMs);
      }
    }
    expect(loads).toBeCloseTo(1000, -1);
  },
);
