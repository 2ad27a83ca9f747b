/** Shares a few milliseconds of each event-loop iteration among search jobs, so that they never stall other clients. */
import type { SearchHost } from './host.ts';
import type { Job } from './job.ts';

/** The steps of one iteration: this many inside commands, and as many again for unfinished jobs. */
const STEPS_PER_TURN = 16;
/** Unfinished jobs also stop after this time, in case their steps are slow. */
const TURN_MS = 2;
/** Further commands wait in arrival order. */
const MAX_ACTIVE_COMMANDS = 64;
/** The arguments of active commands may have this share of the limit on a result. Parsing multiplies their size. */
const REQUEST_SHARE = 1 / 64;
/** A command in a transaction or script blocks the member, so all such commands of one iteration share this limit. */
const ATOMIC_MS = 500;

type SchedulerHost = Pick<SearchHost, 'clock' | 'wake' | 'resultBytes'>;

export class Scheduler {
  readonly #host: SchedulerHost;
  /** In round-robin order. */
  readonly #running = new Set<Job>();
  readonly #activeCommands = new Set<Job>();
  readonly #queuedCommands = new Set<Job>();
  #activeBytes = 0;
  #inlineSteps = 0;
  #atomicMs = 0;

  constructor(host: SchedulerHost) {
    this.#host = host;
  }

  get size(): number {
    return this.#running.size + this.#queuedCommands.size;
  }

  /** Adds a job that is not a command. It is never queued, because commands on other members may wait for it. */
  add(job: Job): void {
    this.#running.add(job);
    this.#host.wake();
  }

  /** Starts a command's job. A short one completes during this call. */
  addCommand(job: Job): void {
    if (this.#queuedCommands.size === 0 && this.#hasCapacity) {
      this.#runInline(job);
      if (job.outcome !== null) return;
      this.#activate(job);
    } else {
      this.#queuedCommands.add(job);
    }
    this.#host.wake();
  }

  /** Completes the job of a command that cannot block. */
  runAtomically(job: Job): void {
    const { clock } = this.#host;
    const endMs = job.startedMs + ATOMIC_MS - this.#atomicMs;
    job.isInline = true;
    job.isAtomic = true;
    while (job.outcome === null) {
      const nowMs = clock.monotonicMs();
      if (nowMs > endMs) {
        job.cancel(
          `ERR Timeout limit was reached: searches in a transaction or script may take ${ATOMIC_MS} ms`,
        );
      } else if (!job.step(nowMs)) {
        job.cancel('ERR this search needs other members; run it outside the transaction or script');
      }
    }
    this.#atomicMs += clock.monotonicMs() - job.startedMs;
  }

  /** Call once in each event-loop iteration, between execution units. */
  run(): void {
    this.#inlineSteps = 0;
    this.#atomicMs = 0;
    if (this.size === 0) return;
    const { clock } = this.#host;
    const nowMs = clock.monotonicMs();
    this.#admit(nowMs);
    let steps = 0;
    let waiting = 0;
    // A Set's iterator also visits the jobs that are added again at its end.
    for (const job of this.#running) {
      this.#running.delete(job);
      const hasWorked = job.outcome !== null || job.step(nowMs);
      if (job.outcome === null) this.#running.add(job);
      else this.#finish(job);
      waiting = hasWorked ? 0 : waiting + 1;
      if (hasWorked && (++steps === STEPS_PER_TURN || clock.monotonicMs() - nowMs > TURN_MS)) break;
      if (waiting >= this.#running.size) break;
    }
    if (steps > 0) this.#host.wake();
  }

  #runInline(job: Job): void {
    job.isInline = true;
    for (let left = STEPS_PER_TURN - this.#inlineSteps; left > 0; left--) {
      this.#inlineSteps++;
      if (!job.step(job.startedMs) || job.outcome !== null) break;
    }
    job.isInline = false;
  }

  #admit(nowMs: number): void {
    for (const job of this.#queuedCommands) {
      if (!this.#hasCapacity && !job.isOverdue(nowMs)) return;
      this.#queuedCommands.delete(job);
      this.#activate(job);
    }
  }

  get #hasCapacity(): boolean {
    return (
      this.#activeCommands.size < MAX_ACTIVE_COMMANDS &&
      this.#activeBytes <= this.#host.resultBytes * REQUEST_SHARE
    );
  }

  #activate(job: Job): void {
    this.#activeBytes += job.requestBytes;
    this.#activeCommands.add(job);
    this.#running.add(job);
  }

  #finish(job: Job): void {
    if (this.#activeCommands.delete(job)) this.#activeBytes -= job.requestBytes;
    job.onDone?.();
  }
}
