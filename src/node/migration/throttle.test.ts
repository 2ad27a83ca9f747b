import { expect, test } from 'vitest';
import { Throttle } from './throttle.ts';

interface Path {
  /** The time that a load occupies the bottleneck, and its further latency. */
  readonly serviceMs: number;
  readonly delayMs: number;
  readonly hasClients?: true;
  readonly stepMs?: number;
}

/** Migrates for three seconds. */
function migrate({ serviceMs, delayMs, hasClients, stepMs = 0.125 }: Path) {
  const throttle = new Throttle();
  const committedMs: number[] = [];
  const latencies: number[] = [];
  let taken = 0;
  let busyUntilMs = 0;
  for (let nowMs = 0; nowMs < 3000; nowMs += stepMs) {
    while (committedMs[taken] <= nowMs) taken++;
    throttle.taken(taken, nowMs);
    while (throttle.allows(nowMs, hasClients ? nowMs + 1 : 0)) {
      busyUntilMs = Math.max(busyUntilMs, nowMs) + serviceMs;
      latencies.push(busyUntilMs + delayMs - nowMs);
      throttle.copied(committedMs.push(busyUntilMs + delayMs), nowMs);
    }
  }
  return { loads: taken, meanMs: latencies.reduce((sum, ms) => sum + ms) / latencies.length };
}

test('several loads are in flight if that adds little latency', () => {
  const { loads, meanMs } = migrate({ serviceMs: 1, delayMs: 19 });
  expect(loads).toBeGreaterThan((5 * 3000) / 20);
  expect(meanMs).toBeLessThan(21);
});

test('a slow target has few loads in its queue', () => {
  const { loads, meanMs } = migrate({ serviceMs: 20, delayMs: 0 });
  expect(loads).toBeGreaterThan(145);
  expect(meanMs).toBeLessThan(2.5 * 20);
});

test('the rate is limited only while the source has clients', () => {
  const quick = { serviceMs: 0.25, delayMs: 0.25 };
  expect(migrate(quick).loads).toBeGreaterThan(11_000);
  expect(migrate({ ...quick, hasClients: true }).loads).toBeCloseTo(2000, -2);
});

test('an empty load needs no acknowledgment, and neither do the loads of an aborted slice', () => {
  const throttle = new Throttle();
  throttle.copied(0, 0);
  expect(throttle.allows(8, 0)).toBe(true);
  throttle.copied(2, 8);
  throttle.taken(1, 9);
  expect(throttle.allows(20, 0)).toBe(false);
  throttle.begin();
  expect(throttle.allows(20, 0)).toBe(true);
});
