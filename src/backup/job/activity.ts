/**
 * Reports that a task is advancing in phases that have no progress reports, such as the scan of an RDB file. A report
 * follows only from store traffic and never from a timer, so a task that hangs is silent.
 */
import type { Report } from '#protocol/backup/task.ts';
import { keyFieldsOf, type Store } from '#backup/store/store.ts';
import type { Reporter } from './progress.ts';

const SILENT_MS = 30_000;

export class Activity {
  readonly #emit: Reporter;
  readonly #nowMs: () => number;
  /** The report to repeat. It is null after the result, which must stay the last report. */
  #last: Extract<Report, { type: 'progress' }> | null = {
    type: 'progress',
    doneBytes: 0,
    totalBytes: 0,
  };
  #reportedMs: number;
  #storeBytes = 0;

  constructor(emit: Reporter, nowMs: () => number = () => performance.now()) {
    this.#emit = emit;
    this.#nowMs = nowMs;
    this.#reportedMs = nowMs();
  }

  /** All reports of the task must pass through this function. */
  readonly emit: Reporter = (report) => {
    this.#last = report.type === 'progress' ? report : null;
    this.#reportedMs = this.#nowMs();
    this.#emit(report);
  };

  /** Returns a store that reports its traffic. */
  watch(store: Store): Store {
    return {
      location: store.location,
      ...keyFieldsOf(store),
      create: (name, sizeBytes, content) => store.create(name, sizeBytes, this.#counted(content)),
      read: (name, from) => this.#counted(store.read(name, from)),
      list: (prefix, onSkipped) => store.list(prefix, onSkipped),
      scan: (prefix) => store.scan(prefix),
      remove: (names) => store.remove(names),
      close: () => store.close(),
    };
  }

  async *#counted(pieces: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
    for await (const piece of pieces) {
      this.#storeBytes += piece.length;
      if (this.#last !== null && this.#nowMs() - this.#reportedMs >= SILENT_MS) {
        this.emit({ ...this.#last, storeBytes: this.#storeBytes });
      }
      yield piece;
    }
  }
}
