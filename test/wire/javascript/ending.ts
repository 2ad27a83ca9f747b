/**
 * Shared code for test applications that run until stdin delivers a line or ends, and then print their result. Their
 * only database setting is `REDIS_URL`.
 */
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';

export const url = process.env['REDIS_URL'] ?? '';

let stopRequested = false;
const input = createInterface({ input: process.stdin });
for (const event of ['line', 'close']) input.once(event, () => (stopRequested = true));

export function isEnding(): boolean {
  return stopRequested;
}

export function printLine(line: string): void {
  process.stdout.write(`${line}\n`);
}

/** Prints the result as the last line and exits. */
export function printResult(lost: readonly string[], twice: readonly string[]): void {
  // Exit only after the write completes. Otherwise output that a slow reader has not consumed is lost.
  process.stdout.write(`${JSON.stringify({ lost, twice })}\n`, () => process.exit());
}

/** Retries a request until it succeeds, as the user of a website would. */
export async function retry<T>(ask: () => Promise<T>): Promise<T> {
  return ask().catch(() => delay(20).then(() => retry(ask)));
}

/** Tracks which jobs were enqueued and which have finished. */
export class Jobs {
  readonly #open = new Set<string>();
  readonly #done = new Set<string>();
  readonly #twice = new Set<string>();
  #lastDoneMs = performance.now();

  /** Records a job whose enqueuing was acknowledged. */
  given(job: string): void {
    if (!this.#done.has(job)) this.#open.add(job);
  }

  done(job: string): void {
    if (this.#done.has(job)) this.#twice.add(job);
    this.#done.add(job);
    this.#open.delete(job);
    this.#lastDoneMs = performance.now();
    printLine(job);
  }

  /** Waits until all jobs have finished, or none has finished for `patienceMs`, and prints the result. */
  async end(patienceMs: number): Promise<void> {
    while (this.#open.size > 0 && performance.now() - this.#lastDoneMs < patienceMs) {
      await delay(50);
    }
    printResult([...this.#open], [...this.#twice]);
  }
}
