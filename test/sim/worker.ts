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

export interface WorkerData {
  /** The name of a mutant, '' for none. */
  readonly mutant: string;
  /** If true, runs slot migrations between several shards (migration/run.ts). */
  readonly moves: boolean;
}

const { mutant, moves } = workerData as WorkerData;
if (mutant !== '') plant(mutant);
const run = moves
  ? (await import('./migration/run.ts')).runMigrationSeed
  : (await import('./run.ts')).runSeed;

parentPort?.on('message', ({ first, count }: SeedRange) => {
  for (let seed = first; seed < first + count; seed++) {
    const result: RunResult = run(seed);
    parentPort?.postMessage(result);
  }
});
