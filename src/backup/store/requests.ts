/** Runs the requests to one bucket, retries transient failures and translates errors. */
import { backoffMs } from '#service/retry/backoff.ts';
import { pause } from '#service/retry/wait.ts';
import { type Fault, requestError } from './remote-errors.ts';
import { StoreError } from './store.ts';

/** How long a failed request is retried if the bucket has responded before. */
const RETRY_MS = 60_000;
const FIRST_PAUSE_MS = 250;
const LONGEST_PAUSE_MS = 8000;
/** The time limits of one request, for SDKs that have no socket timeout. A download continues where it stopped. */
export const REQUEST_MS = 45_000;
export const UPLOAD_MS = 5 * 60_000;

export interface RequestOptions {
  readonly location: string;
  readonly faultOf: (error: unknown) => Fault;
  /** The number of attempts until the bucket has responded. It is small, so that a wrong endpoint fails quickly. */
  readonly firstAttempts: number;
}

export class Requests {
  readonly #options: RequestOptions;
  #hasAnswered = false;

  constructor(options: RequestOptions) {
    this.#options = options;
  }

  /**
   * Runs `call`, which must be safe to repeat. Rejects with {@link StoreError}.
   * @param what the operation, such as `write shop/a.json`.
   */
  async run<T>(what: string, call: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    const { location, faultOf, firstAttempts } = this.#options;
    let untilMs: number | undefined;
    for (let attempt = 1; ; attempt++) {
      const pauseMs = backoffMs(attempt - 1, FIRST_PAUSE_MS, LONGEST_PAUSE_MS);
      try {
        const answer = await call();
        this.#hasAnswered = true;
        return answer;
      } catch (thrown) {
        const error =
          thrown instanceof StoreError
            ? thrown
            : requestError(`cannot ${what} in ${location}`, faultOf(thrown), thrown);
        untilMs ??= Date.now() + RETRY_MS;
        const isTransient = error.code === 'Unreachable' || error.code === 'Damaged';
        const mayWait = this.#hasAnswered
          ? Date.now() + pauseMs < untilMs
          : attempt < firstAttempts;
        if (!isTransient || !mayWait || signal?.aborted === true) throw error;
      }
      // After an abort, the next call throws.
      await pause(pauseMs, signal);
    }
  }
}
