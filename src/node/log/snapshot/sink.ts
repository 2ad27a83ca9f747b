/**
 * Writes a new snapshot file. Incoming bytes are split into frames (64 KiB blocks with their own checksums;
 * ../FORMAT.md §9) and written to a temporary file in the background, one write at a time and past the page cache if
 * possible. The header, which contains the content length, is written last. The file is then synced and renamed.
 *
 * A failure discards only this file. Writing also fails if it reaches the disk space that is reserved for the log, so
 * that the log can continue.
 */
import { randomInt } from 'node:crypto';
import path from 'node:path';
import { invariant } from '#base/invariant.ts';
import { SpareBuffers } from '#service/gc/spare-buffers.ts';
import type { KeyRing } from '#node/log/cipher.ts';
import { DiskReservedError } from '#node/log/errors.ts';
import type { Files } from '#node/log/files.ts';
import type { SnapshotFile, SnapshotSink } from '#node/shard/ports.ts';
import {
  encodeSnapshotHeader,
  FRAME_BYTES,
  FRAME_CHECK_BYTES,
  FRAME_CONTENT_BYTES,
  frameAt,
  SNAPSHOT_HEADER_BYTES,
  type SnapshotHeader,
  sealFrame,
} from './format.ts';

/** After this many bytes, check free space and sync the page cache, so that a log sync waits behind little data. */
const SYNC_BYTES = 4 << 20;
/** Frames per write. Each write takes one event-loop iteration, and a busy member has only a few hundred per second. */
const RUN_FRAMES = 16;
const RUN_BYTES = RUN_FRAMES * FRAME_BYTES;

/** The dependencies and settings of a sink. */
export interface SinkOptions {
  readonly files: Files;
  readonly keys: KeyRing;
  /** Bytes that must stay free on the disk. */
  readonly reserveBytes: number;
  readonly index: number;
  readonly term: number;
  /** The path of the file until it is published. */
  readonly temporary: string;
  /** Called after each write. */
  readonly onWritten: () => void;
  /** Durably renames the synced file to its final name. */
  readonly adopt: (file: SnapshotFile, temporary: string) => Promise<void>;
}

export class FrameSink implements SnapshotSink {
  readonly #options: SinkOptions;
  readonly #protection: Pick<SnapshotHeader, 'salt' | 'cipher'>;
  #state: 'open' | 'publishing' | 'abandoned' = 'open';
  #error: Error | null = null;
  #done: ((error: Error | null) => void) | null = null;
  #wake: (() => void) | null = null;
  /** The consecutive frames for the next write, and their length so far. */
  #run: Uint8Array;
  #filled = 0;
  #sealedFrames = 0;
  /** Full runs that wait to be written, oldest first. */
  readonly #waiting: Uint8Array[] = [];
  readonly #spares: SpareBuffers;
  #writtenFrames = 0;
  /** Readers of the unfinished file that wait for the next write, or for the end. */
  readonly #watchers = new Set<(hasAdvanced: boolean) => void>();
  /** The file is published or discarded. */
  isOver = false;
  #contentBytes = 0;
  #unsynced = 0;
  /** Resolves when the file is published or discarded. Rejects if `done` throws. */
  readonly finished: Promise<void>;

  constructor(options: SinkOptions) {
    this.#options = options;
    this.#protection = { salt: randomInt(2 ** 32), cipher: options.keys.newCipher() };
    this.#spares = new SpareBuffers(() => options.files.allocate(RUN_BYTES));
    this.#run = this.#spares.take();
    this.finished = this.#work();
  }

  get index(): number {
    return this.#options.index;
  }

  get cipher(): SnapshotHeader['cipher'] {
    return this.#protection.cipher;
  }

  /** The path and a header for the frames written so far; null once the file is being published or discarded. */
  get written(): { readonly path: string; readonly header: SnapshotHeader } | null {
    if (this.#state !== 'open' || this.#error !== null) return null;
    const { index, term, temporary } = this.#options;
    const contentBytes = this.#writtenFrames * FRAME_CONTENT_BYTES;
    return { path: temporary, header: { index, term, contentBytes, ...this.#protection } };
  }

  /** Resolves with true after the next write or when the sink {@link isOver}, or with false after the timeout. */
  advanced(timeoutMs: number): Promise<boolean> {
    return new Promise((resolve) => {
      const watcher = (hasAdvanced: boolean): void => {
        clearTimeout(timer);
        this.#watchers.delete(watcher);
        resolve(hasAdvanced);
      };
      const timer = setTimeout(watcher, Math.max(1, timeoutMs), false);
      this.#watchers.add(watcher);
    });
  }

  /** See {@link SnapshotSink}. A run of frames that is not full yet (less than 1 MiB) is not counted. */
  get pendingBytes(): number {
    return this.#waiting.length * RUN_FRAMES * FRAME_CONTENT_BYTES;
  }

  /** The error that failed this snapshot, or null if none has occurred so far. */
  get error(): Error | null {
    return this.#error;
  }

  /** See {@link SnapshotSink}. After a failure or `abandon` bytes are ignored. */
  write(bytes: Uint8Array): void {
    invariant(this.#state !== 'publishing', 'a snapshot must not be written to after publish');
    if (this.#state === 'abandoned' || this.#error !== null) return;
    this.#contentBytes += bytes.length;
    for (let at = 0; at < bytes.length;) {
      if (this.#filled % FRAME_BYTES === 0) this.#filled += FRAME_CHECK_BYTES;
      const count = Math.min(bytes.length - at, FRAME_BYTES - (this.#filled % FRAME_BYTES));
      this.#run.set(bytes.subarray(at, at + count), this.#filled);
      this.#filled += count;
      at += count;
      if (this.#filled % FRAME_BYTES === 0) this.#sealLastFrame();
      if (this.#filled === RUN_BYTES) this.#runFull();
    }
  }

  publish(done: (error: Error | null) => void): void {
    invariant(this.#state === 'open', 'a snapshot can be published only once');
    this.#state = 'publishing';
    this.#done = done;
    // The file may have failed earlier. Report that now, but never synchronously.
    if (this.#error !== null) void this.finished.then(() => this.#notifyDone());
    this.#resume();
  }

  /** Discards the file. Does nothing once `publish` has been called. */
  abandon(): void {
    if (this.#state !== 'open') return;
    this.#state = 'abandoned';
    this.#waiting.length = 0;
    this.#resume();
  }

  /** Runs as soon as a frame is complete, while its bytes are in the CPU cache. */
  #sealLastFrame(): void {
    const number = this.#sealedFrames++;
    const frame = this.#run.subarray((number % RUN_FRAMES) * FRAME_BYTES, this.#filled);
    sealFrame(frame, number, this.#protection);
  }

  #runFull(): void {
    this.#waiting.push(this.#run);
    this.#run = this.#spares.take();
    this.#filled = 0;
    this.#resume();
  }

  #resume(): void {
    this.#wake?.();
    this.#wake = null;
  }

  /** Writes the file, then publishes or removes it. */
  async #work(): Promise<void> {
    const { files, index, term, temporary, adopt } = this.#options;
    let published = false;
    try {
      await this.#checkSpace();
      if (await this.#makeFile()) {
        await adopt({ index, term, sizeBytes: this.#contentBytes }, temporary);
        published = true;
      }
    } catch (error) {
      this.#error = error as Error;
      this.#waiting.length = 0;
    }
    // If removal fails now, the file is removed at the next opening.
    if (!published) await files.removeAsync(temporary).catch(() => {});
    this.isOver = true;
    this.#notifyWatchers();
    if (this.#state === 'publishing') this.#notifyDone();
  }

  /** Writes and syncs the temporary file. Returns false if the sink was abandoned. */
  async #makeFile(): Promise<boolean> {
    const { files, index, term, temporary } = this.#options;
    const file = await files.createAsync(temporary);
    try {
      if (!(await this.#writeFrames(file))) return false;
      const header = { index, term, contentBytes: this.#contentBytes, ...this.#protection };
      this.#run.set(encodeSnapshotHeader(header));
      await files.writeAsync(file, this.#run, SNAPSHOT_HEADER_BYTES, 0);
      await files.syncAsync(file);
      return true;
    } finally {
      files.close(file);
    }
  }

  /** Writes frames as they arrive. Returns true when the content is complete, or false if the sink was abandoned. */
  async #writeFrames(file: number): Promise<boolean> {
    for (;;) {
      if (this.#state === 'abandoned') return false;
      if (this.#waiting.length > 0) {
        const [run] = this.#waiting;
        await this.#writeRun(file, run);
        this.#writtenFrames += RUN_FRAMES;
        this.#waiting.shift();
        this.#spares.give(run);
        this.#notifyWatchers();
        this.#options.onWritten();
      } else if (this.#state === 'publishing') {
        if (this.#filled % FRAME_BYTES !== 0) this.#sealLastFrame();
        if (this.#filled > 0) await this.#writeLastRun();
        return true;
      } else {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      }
    }
  }

  /** The last run can have any length, which direct I/O does not allow. It therefore needs its own descriptor. */
  async #writeLastRun(): Promise<void> {
    const { files, temporary } = this.#options;
    const file = files.open(temporary);
    try {
      await this.#writeRun(file, this.#run.subarray(0, this.#filled));
    } finally {
      files.close(file);
    }
  }

  /** Writes the next frames. */
  async #writeRun(file: number, run: Uint8Array): Promise<void> {
    const { files } = this.#options;
    await files.writeAsync(file, run, run.length, frameAt(this.#writtenFrames));
    this.#unsynced += run.length;
    if (this.#unsynced < SYNC_BYTES) return;
    this.#unsynced = 0;
    if (files.isDirect !== true) await files.syncAsync(file);
    await this.#checkSpace();
  }

  /** Throws if the snapshot is using the space that the log needs to continue and to be reopened. */
  async #checkSpace(): Promise<void> {
    const { files, temporary, reserveBytes } = this.#options;
    const { freeBytes } = await files.spaceAsync(path.dirname(temporary));
    if (freeBytes < reserveBytes) throw new DiskReservedError(temporary, reserveBytes);
  }

  #notifyWatchers(): void {
    for (const watcher of this.#watchers) watcher(true);
  }

  #notifyDone(): void {
    const done = this.#done;
    this.#done = null;
    done?.(this.#error);
  }
}
