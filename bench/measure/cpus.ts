/**
 * Pins the load generator to the last CPU and the servers to all others, so that they do not compete. With one CPU or
 * without `taskset`, nothing is pinned.
 */
import { execFileSync } from 'node:child_process';
import { availableParallelism } from 'node:os';

/** Read before pinning, which hides the other CPUs from this process. */
export const CPU_COUNT = availableParallelism();
let pinned = false;

/** Pins this process, and so every server that it starts from now on. */
export function pinServers(): void {
  if (CPU_COUNT < 2) return;
  try {
    const servers = `0-${CPU_COUNT - 2}`;
    execFileSync('taskset', ['-a', '-c', '-p', servers, String(process.pid)], { stdio: 'ignore' });
    pinned = true;
  } catch {
    // taskset is missing or not permitted. The text above the tables reports that nothing is pinned.
  }
}

/** Returns the command prefix that pins the load generator. */
export function clientPrefix(): string[] {
  return pinned ? ['taskset', '-c', String(CPU_COUNT - 1)] : [];
}

/** For the text above the tables. */
export function describePinning(): string {
  if (!pinned) return 'no CPU pinning';
  const servers = CPU_COUNT === 2 ? 'the other' : `the other ${CPU_COUNT - 1}`;
  return `load generator on one CPU, each server with all its processes on ${servers}`;
}
