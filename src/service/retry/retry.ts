/** Repeats an operation through failures that are expected to pass. */
import { setTimeout as sleep } from 'node:timers/promises';

const DELAY_MS = 250;

/**
 * Rejects with the error of the last attempt if it is not transient, or if `periodMs` has passed since the first
 * failure. `attempt` must be safe to repeat.
 */
export async function retry<T>(
  isTransient: (error: unknown) => boolean,
  periodMs: number,
  attempt: (isRetry: boolean) => Promise<T>,
): Promise<T> {
  for (let deadlineMs: number | null = null; ; await sleep(DELAY_MS)) {
    try {
      return await attempt(deadlineMs !== null);
    } catch (error) {
      deadlineMs ??= performance.now() + periodMs;
      if (!isTransient(error) || performance.now() > deadlineMs) throw error;
    }
  }
}
