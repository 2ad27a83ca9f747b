/** Reports the progress of a task, at most once a second. */
import type { Report } from '#protocol/backup/task.ts';

const PAUSE_MS = 1000;

export type Reporter = (report: Report) => void;

export class Progress {
  readonly #emit: Reporter;
  #doneBytes = 0;
  #totalBytes = 0;
  #reportedMs = -Infinity;

  constructor(emit: Reporter) {
    this.#emit = emit;
  }

  /** Adds to the total number of bytes to transfer. A negative value undoes a failed attempt. */
  expect(bytes: number): void {
    this.#totalBytes += bytes;
  }

  done(bytes: number): void {
    this.#doneBytes += bytes;
    this.#report();
  }

  /** Shows that a long phase without transfers is advancing. The operator stops a job that stays silent. */
  scanned(scannedBytes: number): void {
    this.#report({ scannedBytes });
  }

  #report(more?: { readonly scannedBytes: number }): void {
    const nowMs = performance.now();
    if (nowMs - this.#reportedMs < PAUSE_MS) return;
    this.#reportedMs = nowMs;
    this.#emit({
      type: 'progress',
      doneBytes: this.#doneBytes,
      totalBytes: this.#totalBytes,
      ...more,
    });
  }
}
