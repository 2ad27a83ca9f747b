/**
 * A child process that receives ranges of simulator seeds and returns their results. Its arguments are a workload and
 * the name of a mutant, '' for none. It plants the mutant before it loads any product code.
 */
import { plant } from './plant.ts';
import type { RunResult } from './run.ts';

/** Seeds [first, first + count). */
export interface SeedRange {
  readonly first: number;
  readonly count: number;
}

/**
 * One shard (run.ts), the same with data tiering in every seed, slot migrations with key commands, searches or
 * a change capture (migration/run.ts), or a following shard.
 */
export type Workload = 'shard' | 'tiered' | 'moves' | 'search' | 'capture' | 'following';

const [workload, mutant] = process.argv.slice(2) as [Workload, string];
if (mutant !== '') plant(mutant);
const { runMigrationSeed } = await import('./migration/run.ts');
const { runSeed } = await import('./run.ts');
const { runFollowingSeed } = await import('./following/run.ts');

function run(seed: number): RunResult {
  if (workload === 'following') return runFollowingSeed(seed);
  if (workload === 'tiered') return runSeed(seed, 'none', () => {}, true);
  return workload === 'shard' ? runSeed(seed) : runMigrationSeed(seed, null, workload);
}

process.on('message', ({ first, count }: SeedRange) => {
  for (let seed = first; seed < first + count; seed++) {
    process.send?.(run(seed));
  }
});
