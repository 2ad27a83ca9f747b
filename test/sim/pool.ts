/**
 * Runs simulator seeds on a pool of child processes. A fatal V8 error in a worker thread would also end the caller,
 * and SIGKILL stops a busy process at any point without running its teardown.
 */
import { fork } from 'node:child_process';
import { readFileSync } from 'node:fs';
import type { RunResult } from './run.ts';
import type { SeedRange, Workload } from './worker.ts';

/** The number of seeds that a worker receives at a time. */
const SEEDS_PER_REQUEST = 4;
/**
 * A seed normally takes a fraction of a second. One that uses this much CPU time is in an endless loop. The elapsed time
 * would also depend on the other load of the machine.
 */
const STUCK_CPU_MS = 120_000;
const WATCH_INTERVAL_MS = 1000;

export interface PoolOptions {
  readonly first: number;
  readonly seeds: number;
  readonly jobs: number;
  /** The name of the mutant, or '' for none. */
  readonly mutant: string;
  readonly workload: Workload;
  /** Called with each result. Return false to stop the run. */
  readonly onResult: (result: RunResult) => boolean;
}

/** Runs all seeds. Resolves when they are done or `onResult` returns false. Rejects if a worker fails. */
export async function runSeeds(options: PoolOptions): Promise<void> {
  const { first, seeds, jobs, mutant, workload, onResult } = options;
  let next = first;
  const end = first + seeds;
  const over = new AbortController();
  const take = (): SeedRange | null => {
    if (over.signal.aborted || next >= end) return null;
    const range = { first: next, count: Math.min(SEEDS_PER_REQUEST, end - next) };
    next += range.count;
    return range;
  };
  const onWorkerResult = (result: RunResult): void => {
    if (!over.signal.aborted && !onResult(result)) over.abort();
  };
  const workers = Array.from({ length: Math.min(jobs, seeds) }, () =>
    runWorker([workload, mutant], take, onWorkerResult, over.signal),
  );
  try {
    await Promise.all(workers);
  } finally {
    over.abort();
  }
}

/** Runs one worker until no seeds are left, or the run is over. */
function runWorker(
  words: readonly string[],
  take: () => SeedRange | null,
  onResult: (result: RunResult) => void,
  over: AbortSignal,
): Promise<void> {
  const child = fork(new URL('./worker.ts', import.meta.url), words, {
    execArgv: [],
    stdio: ['ignore', 'inherit', 'pipe', 'ipc'],
  });
  let stderr = '';
  child.stderr?.on('data', (chunk: Buffer) => (stderr += chunk.toString()));
  let left = 0;
  let seed = 0;
  let startMs = 0;
  let failure: Error | null = null;
  const stop = (): void => void child.kill('SIGKILL');
  const begin = (one: number): void => {
    seed = one;
    startMs = cpuMs(child.pid);
  };
  const sendNext = (): void => {
    const range = take();
    if (range === null) {
      stop();
      return;
    }
    left = range.count;
    begin(range.first);
    // The `close` event reports a worker that has exited.
    child.send(range, () => {});
  };
  const timer = setInterval(() => {
    if (child.killed || cpuMs(child.pid) - startMs <= STUCK_CPU_MS) return;
    failure = new Error(`seed ${seed} does not end`);
    stop();
  }, WATCH_INTERVAL_MS);
  over.addEventListener('abort', stop);
  return new Promise((resolve, reject) => {
    child.on('message', (result: RunResult) => {
      onResult(result);
      if (--left === 0) sendNext();
      else begin(result.seed + 1);
    });
    child.on('error', reject);
    child.on('close', (code, signal) => {
      clearInterval(timer);
      if (!child.killed)
        failure = new Error(`a worker exited with ${signal ?? code} at seed ${seed}: ${stderr}`);
      if (failure === null) resolve();
      else reject(failure);
    });
    sendNext();
  });
}

/** Returns the CPU time of a process, or 0 if it has exited. Only Linux reports it; elsewhere, the elapsed time counts. */
function cpuMs(pid: number | undefined): number {
  if (process.platform !== 'linux') return performance.now();
  try {
    // Fields 14 and 15 are the user and system time, in hundredths of a second.
    const fields = readFileSync(`/proc/${pid}/stat`, 'latin1').split(') ')[1].split(' ');
    return (Number(fields[11]) + Number(fields[12])) * 10;
  } catch {
    return 0;
  }
}
