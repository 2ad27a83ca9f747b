/**
 * Bounds the number of queries that hold memory on this shard. The memory of a run grows with its steps, so short and
 * long runs have separate limits, and short ones never wait for long ones.
 */
import type { Job } from './job.ts';

/** A run of more steps counts as long. */
const SHORT_STEPS = 16;
const MAX_SHORT_RUNS = 2;
const MAX_LONG_RUNS = 2;

export class RunLimiter {
  readonly #short: Job[] = [];
  /** In arrival order. The first {@link MAX_LONG_RUNS} proceed. */
  readonly #long: Job[] = [];

  /** Returns true if a job that has run this many steps may run another. Otherwise it must free its memory. */
  admits(job: Job, steps: number): boolean {
    if (job.isAtomic) return true;
    if (steps < SHORT_STEPS) return enqueue(this.#short, job) < MAX_SHORT_RUNS;
    remove(this.#short, job);
    return enqueue(this.#long, job) < MAX_LONG_RUNS;
  }

  /** A long run keeps its position until {@link release}, because its result may be large. */
  computed(job: Job): void {
    remove(this.#short, job);
  }

  release(job: Job): void {
    remove(this.#long, job);
  }
}

/** Returns the job's position. */
function enqueue(queue: Job[], job: Job): number {
  const position = queue.indexOf(job);
  return position < 0 ? queue.push(job) - 1 : position;
}

function remove(queue: Job[], job: Job): void {
  const position = queue.indexOf(job);
  if (position >= 0) queue.splice(position, 1);
}
