/**
 * Runs work on this shard over many event-loop iterations, and ensures that its result is as valid as a command's reply
 * (rules W2, W5 and W6 in docs/internals/write-path.md):
 * - The shard owned the covered slots from the first step to the last.
 * - Everything that the work can have read is committed, and the lease was valid afterward.
 */
import type { Steps } from '#base/steps.ts';
import { SearchError } from '#node/search/errors.ts';
import type { SearchHost } from './host.ts';
import { type Job, type Task, WAIT } from './job.ts';
import { difference, intersection, type SlotSet } from './slot-set.ts';

/** Work of more steps counts as long. Its memory grows with its steps, so only a few long runs proceed at a time. */
const SHORT_STEPS = 16;
const MAX_LONG_RUNS = 2;

export interface Covered<Result> {
  readonly slots: SlotSet;
  readonly result: Result;
}

export interface Work<Result> {
  /** Steps run only while the member may write. */
  readonly writes?: boolean;
  /** The result waits for the commit even with `durability: async`. */
  readonly isDurable?: boolean;
  start(slots: SlotSet): Steps<Result>;
}

const INTERRUPTED = Symbol('interrupted');

export class ReadGuard {
  readonly #host: SearchHost;
  /** The long runs in arrival order. The first {@link MAX_LONG_RUNS} proceed. */
  readonly #longRuns: Job[] = [];
  readonly #restarted = new Set<Job>();

  constructor(host: SearchHost) {
    this.#host = host;
  }

  /** No further slots should be exported, because a run that has started over would otherwise never finish. */
  get holdsSlots(): boolean {
    return this.#restarted.size > 0;
  }

  serves(job: Job): boolean {
    const { role } = this.#host;
    return role === 'primary' || (role === 'replica' && job.acceptsReplica);
  }

  /** Runs `work` on the slots in `wanted` that this shard owns. Returns null if this member can serve none of them. */
  *run<Result>(job: Job, wanted: SlotSet, work: Work<Result>): Task<Covered<Result> | null> {
    const host = this.#host;
    try {
      for (;;) {
        const { role, epoch } = host;
        const slots = intersection(wanted, host.ownedSlots);
        if (slots.length === 0 || !this.serves(job)) return null;
        const isValid = (): boolean => host.role === role && host.epoch === epoch;
        const result = yield* this.#attempt(job, slots, work, isValid);
        this.#restarted.delete(job);
        if (result !== INTERRUPTED && (yield* this.#confirm(job, work, isValid))) {
          if (result instanceof SearchError) throw result;
          return { slots, result };
        }
        this.#restarted.add(job);
      }
    } finally {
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
    const steps: Steps<Result | typeof INTERRUPTED> = work.start(slots);
    let owned = host.ownedSlots;
    try {
      for (let count = 0; isValid(); ) {
        if (owned !== host.ownedSlots && difference(slots, host.ownedSlots).length > 0) break;
        owned = host.ownedSlots;
        const isHeld = work.writes === true ? !host.mayWrite : host.holdsReads;
        if (isHeld || (count >= SHORT_STEPS && !job.isInline && !this.#mayRunLong(job))) {
          yield WAIT;
          continue;
        }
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
      steps.return(INTERRUPTED);
      const position = this.#longRuns.indexOf(job);
      if (position >= 0) this.#longRuns.splice(position, 1);
    }
  }

  #mayRunLong(job: Job): boolean {
    if (!this.#longRuns.includes(job)) this.#longRuns.push(job);
    return this.#longRuns.indexOf(job) < MAX_LONG_RUNS;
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
