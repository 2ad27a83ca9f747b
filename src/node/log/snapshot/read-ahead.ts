/**
 * Loads the frames of snapshot files in the background for readers that proceed from start to end: the loader of the
 * keyspace, and members that fetch a file. It replaces the kernel's read-ahead, so that these reads neither block the
 * command thread nor fill the page cache. It verifies nothing, and a failed read only leaves the frames missing.
 */
import { SpareBuffers } from '#service/gc/spare-buffers.ts';
import type { Files } from '#node/log/files.ts';
import { FRAME_BYTES, FRAME_CONTENT_BYTES, frameAt } from './format.ts';

/** The frames of one read, which is called a run. */
const RUN_FRAMES = 8;
const RUN_CONTENT_BYTES = RUN_FRAMES * FRAME_CONTENT_BYTES;
/** The reads of one reader leave a thread of Node's pool for the log. */
const RUNS_AHEAD = 2;
/** Enough for four readers. */
const MAX_RUNS = 16;

interface Run {
  readonly path: string;
  readonly number: number;
  readonly buffer: Uint8Array;
  /** Null while the read is in progress. */
  loadedBytes: number | null;
}

export class ReadAhead {
  readonly #files: Files;
  readonly #onLoaded: () => void;
  readonly #buffers: SpareBuffers;
  /** Oldest first. */
  #runs: Run[] = [];

  constructor(files: Files, onLoaded: () => void) {
    this.#files = files;
    this.#onLoaded = onLoaded;
    this.#buffers = new SpareBuffers(() => files.allocate(RUN_FRAMES * FRAME_BYTES));
  }

  /**
   * Returns true if the content from `start` to `end` is loaded. Loads it and some more, and drops the run before it.
   */
  request(path: string, contentBytes: number, start: number, end: number): boolean {
    const first = Math.floor(start / RUN_CONTENT_BYTES);
    const needed = Math.ceil(Math.min(end, contentBytes) / RUN_CONTENT_BYTES);
    const wanted = Math.min(needed + RUNS_AHEAD, Math.ceil(contentBytes / RUN_CONTENT_BYTES));
    this.#drop(this.#find(path, first - 1));
    let isLoaded = true;
    for (let number = first; number < wanted; number++) {
      const run = this.#find(path, number) ?? this.#start(path, number);
      if (number < needed && run.loadedBytes === null) isLoaded = false;
    }
    return isLoaded;
  }

  /** Returns the bytes of a frame, which are valid until the next call of any method; null if they are not loaded. */
  frame(path: string, number: number): Uint8Array | null {
    const run = this.#find(path, Math.floor(number / RUN_FRAMES));
    const start = (number % RUN_FRAMES) * FRAME_BYTES;
    const end = Math.min(start + FRAME_BYTES, run?.loadedBytes ?? 0);
    return run !== undefined && start < end ? run.buffer.subarray(start, end) : null;
  }

  /** Drops everything of a file. */
  forget(path: string): void {
    this.#runs = this.#runs.filter((run) => run.path !== path);
  }

  #find(path: string, number: number): Run | undefined {
    return this.#runs.find((run) => run.number === number && run.path === path);
  }

  /** Keeps a run that is still being read, because another reader waits for it. */
  #drop(run: Run | undefined): void {
    if (run === undefined || run.loadedBytes === null) return;
    this.#runs.splice(this.#runs.indexOf(run), 1);
    this.#buffers.give(run.buffer);
  }

  #start(path: string, number: number): Run {
    if (this.#runs.length >= MAX_RUNS) this.#drop(this.#runs[0]);
    const run: Run = { path, number, buffer: this.#buffers.take(), loadedBytes: null };
    this.#runs.push(run);
    void this.#load(run);
    return run;
  }

  async #load(run: Run): Promise<void> {
    run.loadedBytes = await this.#read(run).catch(() => 0);
    this.#onLoaded();
  }

  async #read({ path, number, buffer }: Run): Promise<number> {
    const files = this.#files;
    const file = files.openUncached(path);
    try {
      return await files.readAsync(file, buffer, buffer.length, frameAt(number * RUN_FRAMES));
    } finally {
      files.close(file);
    }
  }
}
