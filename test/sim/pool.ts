/** Runs simulator seeds on a pool of worker threads. */
import { Worker } from 'node:worker_threads';
import type { RunResult } from './run.ts';
import type { SeedRange, WorkerData } from './worker.ts';

/** The number of seeds that a thread receives at a time. */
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
  readonly workload: WorkerData['workload'];
  /** Called with each result. Return false to stop the run. */
  readonly onResult: (result: RunResult) => boolean;
}

/** Runs all seeds. Resolves when they are done or `onResult` returns false. Rejects if a thread fails. */
export async function runSeeds(options: PoolOptions): Promise<void> {
  const { first, seeds, jobs, mutant, workload, onResult } = options;
  let next = first;
  const end = first + seeds;
  let over = false;
  const take = (): SeedRange | null => {
    if (over || next >= end) return null;
    const range = { first: next, count: Math.min(SEEDS_PER_REQUEST, end - next) };
    next += range.count;
    return range;
  };
  const onWorkerResult = (result: RunResult): void => {
    if (!over && !onResult(result)) over = true;
  };
  const threads = Array.from({ length: Math.min(jobs, seeds) }, () =>
    runThread({ mutant, workload }, take, onWorkerResult, () => over),
  );
  await Promise.all(threads);
}

/** Runs one worker thread until no seeds are left, or another thread has ended the run. */
function runThread(
  workerData: WorkerData,
  take: () => SeedRange | null,
  onResult: (result: RunResult) => void,
  isOver: () => boolean,
): Promise<void> {
  const worker = new Worker(new URL('./worker.ts', import.meta.url), { workerData });
  let left = 0;
  let running = '';
  let failure: Error | null = null;
  let timer: NodeJS.Timeout | undefined;
  const stop = (): void => {
    clearInterval(timer);
    void worker.terminate();
  };
  const watch = (seed: number): void => {
    clearInterval(timer);
    running = `seed ${seed}`;
    let startMs: number | undefined;
    const check = ({ user, system }: NodeJS.CpuUsage): void => {
      const usedMs = (user + system) / 1000;
      startMs ??= usedMs;
      if (usedMs - startMs > STUCK_CPU_MS) failure = new Error(`seed ${seed} does not end`);
      if (failure !== null || isOver()) stop();
    };
    // The request fails if the thread has not started yet, or has exited.
    timer = setInterval(() => void worker.cpuUsage().then(check, () => {}), WATCH_INTERVAL_MS);
  };
  const sendNext = (): void => {
    const range = take();
    if (range === null) {
      stop();
      return;
    }
    left = range.count;
    watch(range.first);
    worker.postMessage(range);
  };
  return new Promise((resolve, reject) => {
    worker.on('message', (result: RunResult) => {
      onResult(result);
      left--;
      if (left === 0 || isOver()) sendNext();
      else watch(result.seed + 1);
    });
    worker.on('error', (cause) => {
      failure = new Error(`a thread fails at ${running}: ${String(cause)}`, { cause });
    });
    worker.on('exit', () => {
      clearInterval(timer);
      if (failure === null) resolve();
      else reject(failure);
    });
    sendNext();
  });
}
