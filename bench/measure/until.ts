/** Waiting for what a server shows only when it is asked. */
import { setTimeout as sleep } from 'node:timers/promises';
import { cpuNanoseconds } from './process-cpu.ts';

const LONGEST_MS = 1_800_000;
const QUIET_MS = 1000;
/** Of a processor. */
const QUIET_SHARE = 0.05;

/** Asks every `everyMs` until `done`; the milliseconds that it took. Rejects with "no `what`" after half an hour. */
export async function until(
  done: () => boolean | Promise<boolean>,
  what: string,
  everyMs = 5,
): Promise<number> {
  const startMs = performance.now();
  while (!(await done())) {
    if (performance.now() - startMs > LONGEST_MS) throw new Error(`no ${what}`);
    await sleep(everyMs);
  }
  return performance.now() - startMs;
}

/** Waits until a process has done next to nothing for a second. */
export async function untilQuiet(pid: number): Promise<void> {
  await until(async () => {
    const beforeNs = cpuNanoseconds(pid);
    await sleep(QUIET_MS);
    return cpuNanoseconds(pid) - beforeNs < QUIET_MS * 1e6 * QUIET_SHARE;
  }, `rest of process ${pid}`);
}
