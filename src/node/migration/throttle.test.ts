import { expect, test } from 'vitest';
import { Throttle } from './throttle.ts';

test.for([
  [1, 8],
  [20, 40],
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
