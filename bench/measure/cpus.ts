/**
 * Pins the load generator to the last CPU and the servers to all others, so that they do not compete. With one CPU or
 * without `taskset`, nothing is pinned.
 */
import { execFileSync } from 'node:child_process';
import { availableParallelism } from 'node:os';

/** Read before pinning, which hides the other CPUs from this process. */
export const CPU_COUNT = availableParallelism();
const SERVER_CPUS = `0-${CPU_COUNT - 2}`;
const GENERATOR_CPU = String(CPU_COUNT - 1);
let pinned = false;

function pin(pid: number, cpus: string): void {
  execFileSync('taskset', ['-a', '-c', '-p', cpus, String(pid)], { stdio: 'ignore' });
}

/** Pins this process, and so every server that it starts from now on. */
export function pinServers(): void {
  if (CPU_COUNT < 2) return;
  try {
    pin(process.pid, SERVER_CPUS);
    pinned = true;
  } catch {
    // taskset is missing or not permitted. The text above the tables reports that nothing is pinned.
  }
}

/** Moves processes to the servers' CPUs, or away from them, so that their timers do not disturb another server. */
export function setMeasured(pids: readonly number[], isMeasured: boolean): void {
  for (const pid of pinned ? pids : []) {
    try {
      pin(pid, isMeasured ? SERVER_CPUS : GENERATOR_CPU);
    } catch {
      // The process or one of its threads has exited. The load reports a dead server.
    }
  }
}

/** Returns the command prefix that pins the load generator. */
export function clientPrefix(): string[] {
  return pinned ? ['taskset', '-c', GENERATOR_CPU] : [];
}

/** For the text above the tables. */
export function describePinning(): string {
  if (!pinned) return 'no CPU pinning';
  const servers = CPU_COUNT === 2 ? 'the other' : `the other ${CPU_COUNT - 1}`;
  return `load generator on one CPU, each server with all its processes on ${servers}`;
}
