/**
 * Runs work on this shard over many event-loop iterations, and ensures that its result is as valid as a command's reply
 * (rules W2, W5 and W6 in docs/internals/write-path.md):
 * - The shard owned the covered slots from the first step to the last.
 * - Everything that the work can have read is committed, and the lease was valid afterward.
 */
import type { Steps } from '#base/steps.ts';
import { SearchError } from '#engine/search/errors.ts';
import { type SearchHost, serves } from './host.ts';
import { type Job, type Task, WAIT } from './job.ts';
import { RunLimiter } from './run-limiter.ts';
import { difference, intersection, type SlotSet } from './slot-set.ts';

export interface Covered<Result> {
  readonly slots: SlotSet;
  readonly result: Result;
}

export interface Work<Result> {
  /** Steps run only while the member may write. They hold little memory, so any number of them may run. */
  readonly writes?: boolean;
  /** The result waits for the commit even with `durability: async`. */
  readonly isDurable?: boolean;
  start(slots: SlotSet): Steps<Result>;
}

const INTERRUPTED = Symbol('interrupted');

export class ReadGuard {
  readonly #host: SearchHost;
  readonly #limiter = new RunLimiter();
  readonly #restarted = new Set<Job>();

  constructor(host: SearchHost) {
    this.#host = host;
  }

  /** No further slots should be exported, because a run that has started over would otherwise never finish. */
  get holdsSlots(): boolean {
    return this.#restarted.size > 0;
  }

  /** Runs `work` on the slots in `wanted` that this shard owns. Returns null if this member can serve none of them. */
  *run<Result>(job: Job, wanted: SlotSet, work: Work<Result>): Task<Covered<Result> | null> {
    const host = this.#host;
    try {
      for (;;) {
        const { role, epoch } = host;
        const slots = intersection(wanted, host.ownedSlots);
        if (slots.length === 0 || !serves(host, job)) return null;
        const isValid = (): boolean => host.role === role && host.epoch === epoch;
        const result = yield* this.#attempt(job, slots, work, isValid);
        this.#restarted.delete(job);
        if (result !== INTERRUPTED && (yield* this.#confirm(job, work, isValid))) {
          if (result instanceof SearchError) throw result;
          return { slots, result };
        }
        this.#limiter.release(job);
        this.#restarted.add(job);
      }
    } finally {
      this.#limiter.release(job);
      this.#restarted.delete(job);
    }
  }

  /** Returns an error as a result, because it too may depend on uncommitted data. */
  *#attempt<Result>(
    job: Job,
    slots: SlotSet,
    work: Work<Result>,
    isValid: () => boolean,
  ): Task<Result | SearchError | typeof INTERRUPTED> {
    const host = this.#host;
    let steps: Steps<Result | typeof INTERRUPTED> | null = null;
    let owned = host.ownedSlots;
    try {
      for (let count = 0; isValid();) {
        if (owned !== host.ownedSlots && difference(slots, host.ownedSlots).length > 0) break;
        owned = host.ownedSlots;
        if (work.writes !== true && !this.#limiter.admits(job, count)) {
          steps?.return(INTERRUPTED);
          steps = null;
          yield WAIT;
          continue;
        }
        if (work.writes === true ? !host.mayWrite : host.holdsReads) {
          yield WAIT;
          continue;
        }
        steps ??= work.start(slots);
        const step = steps.next();
        if (step.done) return step.value;
        count++;
        yield;
      }
      return INTERRUPTED;
    } catch (error) {
      if (error instanceof SearchError) return error;
      throw error;
    } finally {
      steps?.return(INTERRUPTED);
      this.#limiter.computed(job);
    }
  }

  /** Returns false if the data that was read may never be committed. */
  *#confirm(job: Job, { isDurable }: Work<unknown>, isValid: () => boolean): Task<boolean> {
    const host = this.#host;
    if (host.role === 'replica') return true;
    if (job.isInline) {
      host.keyspace.awaitedBatch = Math.max(host.keyspace.awaitedBatch, host.newestBatch);
      return true;
    }
    const batch = host.waitsForCommit || isDurable === true ? host.inUnit() : 0;
    while (isValid() && !host.mayRelease(batch)) yield WAIT;
    return isValid();
  }
}
