/**
 * Reads the CPU time of a process from the scheduler's accounting. On a shared machine, CPU per operation is more
 * meaningful than operations per second.
 */
import { readdirSync, readFileSync } from 'node:fs';

/** Returns the CPU time of all live threads in nanoseconds, from /proc/PID/task/TID/schedstat. */
export function cpuNanoseconds(pid: number): number {
  let sum = 0;
  for (const thread of readdirSync(`/proc/${pid}/task`)) {
    sum += parseSchedstat(readOrEmpty(`/proc/${pid}/task/${thread}/schedstat`));
  }
  return sum;
}

/** Returns the CPU time of the main thread in nanoseconds. */
export function mainThreadNanoseconds(pid: number): number {
  return parseSchedstat(readFileSync(`/proc/${pid}/schedstat`, 'latin1'));
}

/** Returns the first field, which is the time spent on a CPU. */
export function parseSchedstat(content: string): number {
  return content === '' ? 0 : Number(content.split(' ')[0]);
}

/** Clock ticks in user mode and in the kernel. */
export interface Ticks {
  readonly user: number;
  readonly kernel: number;
}

/** Returns the ticks of all threads of the process. */
export function processTicks(pid: number): Ticks {
  return parseTicks(readFileSync(`/proc/${pid}/stat`, 'latin1'));
}

/** Returns the ticks of the main thread. */
export function mainThreadTicks(pid: number): Ticks {
  return parseTicks(readFileSync(`/proc/${pid}/task/${pid}/stat`, 'latin1'));
}

/** The process name in parentheses may contain any character, so fields are counted after it. */
export function parseTicks(stat: string): Ticks {
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return { user: Number(fields[11]), kernel: Number(fields[12]) };
}

/** Returns the CPU seconds used by this process's exited children, with a resolution of 10 ms. */
export function endedChildrenSeconds(): number {
  const stat = readFileSync('/proc/self/stat', 'latin1');
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[13]) + Number(fields[14])) / 100;
}

/** Returns '' if the file is gone, because a thread may exit at any time. */
function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'latin1');
  } catch {
    return '';
  }
}
