/** Reads from Linux scheduler statistics how long the command thread has waited for a CPU. */
import { readFileSync } from 'node:fs';
import type { CpuWait } from './stall.ts';

/** The main thread's ID equals the process ID. Other threads may read this file too. */
const FILE = `/proc/self/task/${process.pid}/schedstat`;

/** Parses `<run time ns> <wait time ns> <timeslices>`. Returns 0 on other operating systems. */
export const cpuWaitUs: CpuWait = () => {
  try {
    const waitedNs = Number(readFileSync(FILE, 'latin1').split(' ')[1]);
    return Number.isFinite(waitedNs) ? waitedNs / 1000 : 0;
  } catch {
    return 0;
  }
};
