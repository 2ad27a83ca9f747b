/**
 * `npm run sim -- --seeds N [--seed FIRST] [--jobs K] [--moves] [--trace] [--messages]`: runs simulator seeds, prints a
 * summary, and exits with status 1 if a seed failed. `--trace` prints every event of a seed. `--moves` simulates slot
 * migrations between several shards, and `--search` and `--capture` do so with search clients or a change capture.
 * `--tiered` gives every seed data tiering.
 */
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { runFollowingSeed } from './following/run.ts';
import { runMigrationSeed } from './migration/run.ts';
import { runSeeds } from './pool.ts';
import { Report } from './report.ts';
import { type RunResult, runSeed } from './run.ts';

const PROGRESS_MS = 5000;

const { values } = parseArgs({
  options: {
    seeds: { type: 'string', default: '100' },
    seed: { type: 'string', default: '1' },
    jobs: { type: 'string', default: String(availableParallelism()) },
    moves: { type: 'boolean', default: false },
    search: { type: 'boolean', default: false },
    capture: { type: 'boolean', default: false },
    tiered: { type: 'boolean', default: false },
    following: { type: 'boolean', default: false },
    trace: { type: 'boolean', default: false },
    messages: { type: 'boolean', default: false },
  },
});

const workload =
  (['search', 'capture', 'moves', 'following', 'tiered'] as const).find((name) => values[name]) ??
  'shard';
const [seeds, first, jobs] = [values.seeds, values.seed, values.jobs].map(Number);
for (const number of [seeds, first, jobs]) {
  if (!Number.isInteger(number) || number < 0) throw new Error('seeds, seed and jobs are numbers');
}

if (values.trace || values.messages) trace();
else await many();

function traceSeed(seed: number): RunResult {
  const print = (line: string): void => console.log(line);
  if (workload === 'following') return runFollowingSeed(seed, print);
  if (workload !== 'shard' && workload !== 'tiered') return runMigrationSeed(seed, print, workload);
  return runSeed(seed, values.messages ? 'messages' : 'events', print, workload === 'tiered');
}

function trace(): void {
  for (let seed = first; seed < first + seeds; seed++) {
    const result = traceSeed(seed);
    console.log(`seed ${seed}: trace ${result.traceHash}, ${result.events} events`);
    if (result.failure === null) continue;
    process.exitCode = 1;
    if (workload !== 'shard') console.log(result.failure);
  }
}

async function many(): Promise<void> {
  const report = new Report(workload === 'shard' ? '' : `--${workload} `);
  const startMs = performance.now();
  let shownMs = startMs;
  await runSeeds({
    first,
    seeds,
    jobs: Math.max(1, jobs),
    mutant: '',
    workload,
    onResult: (result) => {
      report.add(result);
      const nowMs = performance.now();
      if (result.failure !== null) {
        console.log(`seed ${result.seed} failed: ${result.failure.split('\n')[0]}`);
      }
      if (nowMs - shownMs >= PROGRESS_MS) {
        shownMs = nowMs;
        console.log(report.progress(nowMs - startMs));
      }
      return true;
    },
  });
  console.log(report.summary(performance.now() - startMs));
  if (report.failures.length > 0) process.exitCode = 1;
}
