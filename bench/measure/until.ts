/** Polls a server or process until a condition holds. */
import { setTimeout as sleep } from 'node:timers/promises';
import { cpuNanoseconds } from './process-cpu.ts';

const LONGEST_MS = 1_800_000;
const QUIET_MS = 1000;
/** A fraction of one CPU. */
const QUIET_SHARE = 0.05;

/** Polls `done` every `everyMs` and resolves with the elapsed milliseconds. Rejects after 30 minutes. */
export async function until(
  done: () => boolean | Promise<boolean>,
  what: string,
  everyMs = 5,
): Promise<number> {
  const startMs = performance.now();
  while (!(await done())) {
    if (performance.now() - startMs > LONGEST_MS) throw new Error(`timed out waiting for ${what}`);
    await sleep(everyMs);
  }
  return performance.now() - startMs;
}

/** Waits until a process has been almost idle for a second. */
export async function untilQuiet(pid: number): Promise<void> {
  await until(async () => {
    const beforeNs = cpuNanoseconds(pid);
    await sleep(QUIET_MS);
    return cpuNanoseconds(pid) - beforeNs < QUIET_MS * 1e6 * QUIET_SHARE;
  }, `process ${pid} to become idle`);
}
