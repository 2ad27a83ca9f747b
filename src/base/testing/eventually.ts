/** Polls real processes and servers in tests and benchmarks. */
import { setTimeout as sleep } from 'node:timers/promises';

/** Repeats `attempt` until it neither throws nor returns undefined. A timeout reports the last error. */
export async function eventually<T>(
  what: string,
  timeoutMs: number,
  attempt: () => Promise<T | undefined> | T | undefined,
  everyMs = 500,
): Promise<T> {
  const startedMs = performance.now();
  let why: unknown = 'not yet';
  for (;;) {
    try {
      const found = await attempt();
      if (found !== undefined) return found;
    } catch (error) {
      why = error;
    }
    if (performance.now() - startedMs > timeoutMs) {
      const reason = why instanceof Error ? why.message : String(why);
      throw new Error(`${what}: timed out after ${timeoutMs} ms: ${reason}`);
    }
    await sleep(everyMs);
  }
}

/** Waits until a condition holds, and returns the elapsed milliseconds. An error in the condition ends the wait. */
export async function until(
  holds: () => boolean | Promise<boolean>,
  what: string,
  everyMs = 5,
  timeoutMs = 1_800_000,
): Promise<number> {
  const startMs = performance.now();
  while (!(await holds())) {
    if (performance.now() - startMs > timeoutMs)
      throw new Error(`${what}: timed out after ${timeoutMs} ms`);
    await sleep(everyMs);
  }
  return performance.now() - startMs;
}
