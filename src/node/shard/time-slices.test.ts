import { expect, test } from 'vitest';
import { TICK_MS, TimeSlices } from './time-slices.ts';

/** Runs endless work for ten seconds, beside clients that take `clientMs` of each iteration. */
function run(share: number, clientMs: number) {
  let [nowMs, workedMs, longestMs, tickAtMs] = [0, 0, 0, 0];
  const slices = new TimeSlices(
    { monotonicMs: () => nowMs, wallMs: () => 0 },
    () => (nowMs += 0.02) > 0,
  );
  for (; nowMs < 10_000; nowMs += clientMs) {
    if (nowMs >= tickAtMs) {
      slices.allow(share);
      tickAtMs = nowMs + TICK_MS;
    }
    const startMs = nowMs;
    slices.run();
    workedMs += nowMs - startMs;
    longestMs = Math.max(longestMs, nowMs - startMs);
  }
  return { share: workedMs / nowMs, longestMs };
}

test.each([0.01, 0.2, 1, 5, 50, 300])(
  'work keeps its share beside iterations of %d ms',
  (clientMs) => {
    const { share, longestMs } = run(0.25, clientMs);
    expect(share).toBeGreaterThan(0.16);
    expect(share).toBeLessThan(0.3);
    expect(longestMs).toBeLessThan(Math.max(0.1, clientMs / 3) + 0.03);
  },
);
