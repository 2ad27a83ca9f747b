import { expect, test } from 'vitest';
import { runSeeds } from './pool.ts';

const POOL = { first: 3, jobs: 2, mutant: '', workload: 'shard' } as const;

test('the pool reports each seed once', async () => {
  const seeds: number[] = [];
  await runSeeds({ ...POOL, seeds: 5, onResult: ({ seed }) => seeds.push(seed) > 0 });
  expect(seeds.toSorted((a, b) => a - b)).toEqual([3, 4, 5, 6, 7]);
});

test('a worker that exits fails the run with its error output', async () => {
  const run = runSeeds({ ...POOL, seeds: 1, mutant: 'absent', onResult: () => true });
  await expect(run).rejects.toThrow(/exited with 1 at seed 3: .*no mutant called absent/s);
});
