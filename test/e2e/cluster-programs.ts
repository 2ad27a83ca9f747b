/**
 * Runs typical redis-py workloads (clients/programs.py) during a failover: a job queue, a stream with consumer groups,
 * Pub/Sub and a client-side cache.
 */
import { expect } from 'vitest';
import { eventually } from '#base/testing/eventually.ts';
import type { RunningProgram } from './client-pod.ts';
import type { Load } from './load.ts';

/** The number of rounds before the failover, and again after it. In a round, every client makes progress. */
const ROUNDS = 10;

/** The line that the program prints after each round. */
interface Round {
  /** `name:port` of the member that has the keys. */
  readonly primary?: string;
}

/** The program's last line, without its lists of violations. */
interface WorkloadResult {
  /** The number of pairs of an unbroken publisher and one connection of a subscriber, which must miss no message. */
  readonly news: { readonly whole: number };
  readonly stream: { readonly takenOver: number };
  readonly cache: {
    /** The longest time for which the cache returned an old value after a write was acknowledged. */
    readonly behindMs: number;
    readonly remembered: number;
  };
}

/** Waits for `ROUNDS` rounds with a primary other than `lost`, and returns that primary. */
function waitForProgress(program: RunningProgram, lost = ''): Promise<string> {
  return eventually('all clients make progress', 120_000, async () => {
    const primaries = program.lines
      .map((line) => (JSON.parse(line) as Round).primary)
      .filter((primary) => primary !== undefined && primary !== lost);
    return primaries.length >= ROUNDS ? primaries.at(-1) : undefined;
  });
}

/** Deletes the pod of the primary that has the programs' keys, and checks their results. */
export async function expectProgramsSurviveFailover({
  namespace,
  pod,
  settings,
}: Load): Promise<void> {
  const program = pod.start(['python3', 'programs.py'], settings);
  try {
    const lost = await waitForProgress(program);
    const name = `${lost.split('.', 1)[0]}-0`;
    await namespace.kubectl('delete', 'pod', name, '--grace-period=0', '--force', '--wait=false');
    await waitForProgress(program, lost);
  } finally {
    await program.stop();
    console.log(`e2e: programs: ${program.lines.at(-1)?.slice(0, 5000)}`);
  }
  const result = JSON.parse(program.lines.at(-1) ?? '') as WorkloadResult;
  expect(result).toMatchObject({
    queue: { lost: [], twice: [] },
    news: { missed: [], disordered: [] },
    stream: { undone: [], pending: [], again: [] },
  });
  expect(result.cache.behindMs).toBeLessThan(100);
  // Check that the run exercised each behavior.
  expect(result.news.whole).toBeGreaterThan(0);
  expect(result.stream.takenOver).toBeGreaterThan(0);
  expect(result.cache.remembered).toBeGreaterThan(ROUNDS);
}
