/** What Linux says of the time that the command thread has waited for a processor. */
import { readFileSync } from 'node:fs';
import type { ProcessorWait } from './stall.ts';

/** The main thread of a process has its id; other threads may read this too. */
const FILE = `/proc/self/task/${process.pid}/schedstat`;

/** Reads `<ran ns> <waited ns> <times>`; 0 on other systems. */
export const processorWaitUs: ProcessorWait = () => {
  try {
    const waitedNs = Number(readFileSync(FILE, 'latin1').split(' ')[1]);
    return Number.isFinite(waitedNs) ? waitedNs / 1000 : 0;
  } catch {
    return 0;
  }
};
