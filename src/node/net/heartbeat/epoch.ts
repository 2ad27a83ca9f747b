/**
 * Gives the command thread and the heartbeat thread a common clock. `performance.now()` has a different origin in each
 * thread. It uses the same monotonic system clock as `process.hrtime`, whose origin is the same in all threads. The
 * command thread therefore measures its own origin once, and the heartbeat thread counts from that origin.
 */

/** The number of samples. The sample that took the least time is the most accurate. */
const SAMPLES = 50;

/**
 * Returns the `process.hrtime.bigint()` value at which this thread's `performance.now()` was 0, within microseconds.
 */
export function findEpochNs(): bigint {
  let best = { tookNs: 2n ** 62n, epochNs: 0n };
  for (let sample = 0; sample < SAMPLES; sample++) {
    const before = process.hrtime.bigint();
    const nowMs = performance.now();
    const tookNs = process.hrtime.bigint() - before;
    if (tookNs >= best.tookNs) continue;
    best = { tookNs, epochNs: before + tookNs / 2n - BigInt(Math.round(nowMs * 1e6)) };
  }
  return best.epochNs;
}

/** Milliseconds since `epochNs`, on any thread. */
export function msSince(epochNs: bigint): number {
  return Number(process.hrtime.bigint() - epochNs) / 1e6;
}
