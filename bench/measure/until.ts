/** Waits for a process to finish its background work. */
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '#base/testing/eventually.ts';
import { cpuNanoseconds } from './process-cpu.ts';

const QUIET_MS = 1000;
/** A fraction of one CPU. */
const QUIET_SHARE = 0.05;

/** Waits until a process has been almost idle for a second. */
export async function untilQuiet(pid: number): Promise<void> {
  await until(async () => {
    const beforeNs = cpuNanoseconds(pid);
    await sleep(QUIET_MS);
    return cpuNanoseconds(pid) - beforeNs < QUIET_MS * 1e6 * QUIET_SHARE;
  }, `process ${pid} to become idle`);
}
