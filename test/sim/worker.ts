/**
 * A worker thread that receives ranges of simulator seeds and returns their results. If a mutant is given, the thread
 * plants it before it loads any product code.
 */
import { parentPort, workerData } from 'node:worker_threads';
import { plant } from './plant.ts';
import type { RunResult } from './run.ts';

/** Seeds [first, first + count). */
export interface SeedRange {
  readonly first: number;
  readonly count: number;
}

/** One shard (run.ts), or slot migrations between several (migration/run.ts) with key commands or with searches. */
export type Workload = 'shard' | 'moves' | 'search';

export interface WorkerData {
  /** The name of a mutant, '' for none. */
  readonly mutant: string;
  readonly workload: Workload;
}

const { mutant, workload } = workerData as WorkerData;
if (mutant !== '') plant(mutant);
const { runMigrationSeed } = await import('./migration/run.ts');
const { runSeed } = await import('./run.ts');

parentPort?.on('message', ({ first, count }: SeedRange) => {
  for (let seed = first; seed < first + count; seed++) {
    const result: RunResult =
      workload === 'shard' ? runSeed(seed) : runMigrationSeed(seed, null, workload);
    parentPort?.postMessage(result);
  }
});
