/** Runs one search task step by step, until it completes, fails, times out or is canceled. */
import { SearchError } from '#engine/search/errors.ts';

/** A task yields this if it cannot continue until something else has happened. */
export const WAIT = 'wait';
/** Like `Steps`, but may also wait. */
export type Task<Result> = Generator<typeof WAIT | void, Result, void>;

export const DEFAULT_TIMEOUT_MS = 10_000;
export const MAX_TIMEOUT_MS = 60_000;

export class Job<Result = unknown> {
  /** Null until the task has ended. */
  outcome: Result | SearchError | null = null;
  readonly startedMs: number;
  timeoutMs = DEFAULT_TIMEOUT_MS;
  /** The likely cause of a timeout at this stage, with its remedy. */
  timeoutHint = 'narrow the query, raise TIMEOUT, or wait until FT.INFO shows no backfill';
  /** The current step runs inside the client's command, whose reply waits for commits and the lease anyway. */
  isInline = false;
  /** Every step runs inside the client's transaction or script. */
  isAtomic = false;
  /** The size of the command's arguments. */
  requestBytes = 0;
  /** The client allows reads from this member even if it is a replica. */
  acceptsReplica = false;
  onDone: (() => void) | null = null;
  readonly #task: Task<Result | null>;

  constructor(nowMs: number, start: (job: Job) => Task<Result>) {
    this.startedMs = nowMs;
    this.#task = start(this);
  }

  isOverdue(nowMs: number): boolean {
    return nowMs - this.startedMs > this.timeoutMs;
  }

  /** Runs one step. Returns false if the task waits. */
  step(nowMs: number): boolean {
    if (this.isOverdue(nowMs)) {
      this.cancel(`ERR Timeout limit was reached after ${this.timeoutMs} ms; ${this.timeoutHint}`);
      return true;
    }
    try {
      const step = this.#task.next();
      if (step.done) this.outcome = step.value;
      return step.value !== WAIT;
    } catch (error) {
      if (!(error instanceof SearchError)) throw error;
      this.outcome = error;
      return true;
    }
  }

  /** Ends the task with this error reply, unless it has ended already. */
  cancel(error = 'ERR the search command was canceled'): void {
    if (this.outcome !== null) return;
    this.outcome = new SearchError(error);
    this.#task.return(null);
  }
}
