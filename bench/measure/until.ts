/** Waiting for what a server shows only when it is asked. */
import { setTimeout as sleep } from 'node:timers/promises';

const LONGEST_MS = 1_800_000;

/** Asks every `everyMs` until `done`; the milliseconds that it took. Rejects with "no `what`" after half an hour. */
export async function until(
  done: () => boolean | Promise<boolean>,
  what: string,
  everyMs = 5,
): Promise<number> {
  const startMs = performance.now();
  while (!(await done())) {
    if (performance.now() - startMs > LONGEST_MS) throw new Error(`no ${what}`);
    await sleep(everyMs);
  }
  return performance.now() - startMs;
}
