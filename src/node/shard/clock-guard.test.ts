import { expect, test } from 'vitest';
import { ClockGuard, clockToleranceMs } from './clock-guard.ts';

/** Clocks that the tests advance manually. */
class ManualClock {
  monotonic = 1000;
  wall = 1_700_000_000_000;
  /** How long the thread is descheduled before each of the next reads of the wall clock. */
  delaysMs: number[] = [];

  monotonicMs(): number {
    return this.monotonic;
  }

  wallMs(): number {
    this.pass(this.delaysMs.shift() ?? 0);
    return this.wall;
  }

  /** Advances time by `durationMs`, during `stoppedMs` of which the monotonic clock is stopped. */
  pass(durationMs: number, stoppedMs = 0): void {
    this.wall += durationMs;
    this.monotonic += durationMs - stoppedMs;
  }
}

test('a suspended machine is detected once, with the length of the suspension', () => {
  const clock = new ManualClock();
  const guard = new ClockGuard(clock, 20);
  clock.pass(100);
  expect(guard.jumped()).toBe(false);
  clock.pass(35, 30);
  expect([guard.jumped(), guard.lastJumpMs]).toEqual([true, 30]);
  clock.pass(5);
  expect(guard.jumped()).toBe(false);
});

test('a wall clock that is set back is noticed', () => {
  const clock = new ManualClock();
  const guard = new ClockGuard(clock, 20);
  clock.wall -= 60_000;
  expect([guard.jumped(), guard.lastJumpMs]).toEqual([true, -60_000]);
});

test('small clock steps add up, so that no lease is extended by more than the tolerance', () => {
  const clock = new ManualClock();
  const guard = new ClockGuard(clock, 20);
  let unnoticedMs = 0;
  for (let check = 0; check < 10; check++) {
    clock.pass(15, 10);
    if (guard.jumped()) break;
    unnoticedMs += 10;
  }
  expect(unnoticedMs).toBeLessThanOrEqual(20);
});

test.each([[[300]], [[300, 40, 25]], [[19]]])(
  'a thread that is descheduled between the two reads for %j ms sees no jump, then or later',
  (delaysMs) => {
    const clock = new ManualClock();
    clock.delaysMs = [...delaysMs];
    const guard = new ClockGuard(clock, 20);
    expect(guard.jumped()).toBe(false);
    clock.pass(1000);
    clock.delaysMs = [...delaysMs];
    expect(guard.jumped()).toBe(false);
    clock.wall -= 2;
    expect(guard.jumped()).toBe(false);
  },
);

test('a suspension is detected even if the thread is descheduled during every read', () => {
  for (const delaysMs of [[300], Array.from({ length: 100 }, () => 300)]) {
    const clock = new ManualClock();
    const guard = new ClockGuard(clock, 20);
    clock.pass(35, 30);
    clock.delaysMs = delaysMs;
    expect(guard.jumped()).toBe(true);
    expect(guard.lastJumpMs).toBeGreaterThanOrEqual(30);
  }
});

test('a slow drift is never a jump', () => {
  const clock = new ManualClock();
  const guard = new ClockGuard(clock, 20);
  for (let check = 0; check < 10_000; check++) {
    clock.pass(10, 0.3);
    expect(guard.jumped()).toBe(false);
  }
});

test('the tolerance is well below the margin between the lease and the election timeout', () => {
  expect(clockToleranceMs(250, 400, 0.8)).toBeCloseTo(20);
  expect(clockToleranceMs(10, 400, 0.8)).toBe(10);
});
