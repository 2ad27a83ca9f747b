/** Reports the progress of a task, at most once a second. */
import type { Report } from '#backup/catalog/task.ts';

const PAUSE_MS = 1000;

export type Say = (report: Report) => void;

export class Progress {
  readonly #say: Say;
  #doneBytes = 0;
  #totalBytes = 0;
  #saidMs = -Infinity;

  constructor(say: Say) {
    this.#say = say;
  }

  /** Adds to the total number of bytes to transfer. A negative value undoes a failed attempt. */
  expect(bytes: number): void {
    this.#totalBytes += bytes;
  }

  done(bytes: number): void {
    this.#doneBytes += bytes;
    const nowMs = performance.now();
    if (nowMs - this.#saidMs < PAUSE_MS) return;
    this.#saidMs = nowMs;
    this.#say({ type: 'progress', doneBytes: this.#doneBytes, totalBytes: this.#totalBytes });
  }
}
