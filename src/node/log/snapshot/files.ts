/**
 * Manages the member's snapshot directory (../FORMAT.md §9). A file gets its final name only after its content is
 * synced, so every file listed after a crash is complete.
 *
 * Opening checks the header, name and length of each file. It does not check the content, which may be hundreds of
 * gigabytes and is read before use anyway. The content is stored in frames (64 KiB blocks with their own checksums).
 * Each frame is verified when it is read, so damaged bytes are never returned. `verify` checks an entire file without
 * blocking, for a file that will be relied on later.
 *
 * The snapshot directory has no lock of its own. The lock on the member's data directory (`../identity.ts`) excludes
 * other processes.
 */
import path from 'node:path';
import { SpareBuffers } from '#service/gc/spare-buffers.ts';
import { type EncryptedFiles, fingerprintsOf, type KeyRing, NO_KEYS } from '#node/log/cipher.ts';
import { SnapshotDamagedError, SnapshotGoneError } from '#node/log/errors.ts';
import { type Files, nodeFiles } from '#node/log/files.ts';
import { TEMPORARY_SUFFIX } from '#node/log/segment.ts';
import type { SnapshotFile, SnapshotFiles } from '#node/shard/ports.ts';
import { FRAME_CONTENT_BYTES, snapshotName, snapshotOf } from './format.ts';
import { ReadAhead } from './read-ahead.ts';
import {
  loadFrame,
  openReading,
  type Reading,
  readInSlices,
  SLICES_BUFFER_BYTES,
} from './reader.ts';
import { FrameSink, type SinkOptions } from './sink.ts';

/** An empty file of this name records that a read has found damage. */
const DAMAGE_MARKER = 'damage-found';
/** How often a copy that waits for the disk checks its sink. */
const COPY_POLL_MS = 1000;

export interface SnapshotOptions {
  /** Created if missing. */
  readonly directory: string;
  /** Called if a file cannot be removed, or damage cannot be recorded. Removal is retried after the next opening. */
  readonly onError?: (error: Error) => void;
  /** Called when a background read or write has finished. */
  readonly onProgress?: () => void;
  /** A snapshot being written fails with ENOSPC if fewer bytes than this are free on the disk. Default 0. */
  readonly reserveBytes?: number;
  /** The encryption keys. By default there are none, and files are plaintext. */
  readonly keys?: KeyRing;
  readonly files?: Files;
}

/** SnapshotOptions with defaults filled in. */
interface CompleteOptions extends SnapshotOptions {
  readonly keys: KeyRing;
  readonly reserveBytes: number;
  readonly files: Files;
}

/** A snapshot file that exists but is unusable. */
export interface DamagedSnapshot {
  readonly index: number;
  readonly error: SnapshotDamagedError;
}

/**
 * Opens or creates the snapshot directory and removes incomplete temporary files. Throws LogVersionError for a file of
 * a newer version, or a system error. Damaged files are not listed, and are kept for analysis until the next snapshot
 * is published.
 */
export function openSnapshots(options: SnapshotOptions): SnapshotDirectory {
  const { files = nodeFiles, keys = NO_KEYS, directory } = options;
  const complete = { ...options, files, keys, reserveBytes: options.reserveBytes ?? 0 };
  files.makeDirectory(directory);
  // A directory entry created just before the last crash may not be durable yet.
  files.syncDirectory(directory);
  const found: SnapshotFile[] = [];
  const damaged: DamagedSnapshot[] = [];
  const keysByPath = new Map<string, readonly string[]>();
  for (const name of files.list(directory)) {
    const filePath = path.join(directory, name);
    if (isTemporarySnapshot(name)) files.remove(filePath);
    const identity = snapshotOf(name);
    if (identity === null) continue;
    try {
      const reading = openReading(complete, filePath, identity, (header) => {
        keysByPath.set(filePath, fingerprintsOf([header]));
      });
      files.close(reading.file);
      found.push({ ...identity, sizeBytes: reading.header.contentBytes });
    } catch (error) {
      if (!(error instanceof SnapshotDamagedError)) throw error;
      damaged.push({ index: identity.index, error });
    }
  }
  found.sort((a, b) => a.index - b.index);
  return new SnapshotDirectory(complete, found, damaged, keysByPath);
}

/** Returns whether `name` is the temporary name of a snapshot file being written. */
export function isTemporarySnapshot(name: string): boolean {
  if (!name.endsWith(TEMPORARY_SUFFIX)) return false;
  return snapshotOf(name.slice(0, -TEMPORARY_SUFFIX.length).replace(/\.\d+$/, '')) !== null;
}

/**
 * Moves all snapshot files to another directory, which is created if missing. The files must not be open. Each file is
 * in one of the two directories at all times, so an interrupted call can be repeated.
 */
export function moveSnapshots(from: string, to: string, files: Files = nodeFiles): void {
  files.makeDirectory(to);
  for (const name of files.list(from)) {
    if (snapshotOf(name) !== null) files.rename(path.join(from, name), path.join(to, name));
  }
  files.syncDirectory(to);
  files.syncDirectory(from);
}

/** An open snapshot directory. Use {@link openSnapshots} to create one. */
export class SnapshotDirectory implements SnapshotFiles, EncryptedFiles {
  readonly #options: CompleteOptions;
  #list: readonly SnapshotFile[];
  #damaged: readonly DamagedSnapshot[];
  /** The fingerprints of the keys that each path may need after a crash, whether or not the file is listed. */
  readonly #keysByPath: Map<string, readonly string[]>;
  #isClosed = false;
  readonly #sinks = new Set<FrameSink>();
  /** The indexes of the files that have been fully verified since opening. */
  readonly #verified = new Set<number>();
  #sinkCount = 0;
  /** The file of the most recent `read`. */
  #reading: Reading | null = null;
  /** The reused buffer that `read` returns. */
  #bytes = new Uint8Array(0);
  readonly #ahead: ReadAhead;
  readonly #sliceBuffers: SpareBuffers;
  /** Serializes renames and removals. */
  #names: Promise<void> = Promise.resolve();

  constructor(
    options: CompleteOptions,
    list: readonly SnapshotFile[],
    damaged: readonly DamagedSnapshot[],
    keysByPath: Map<string, readonly string[]>,
  ) {
    this.#keysByPath = keysByPath;
    this.#options = options;
    this.#list = list;
    this.#damaged = damaged;
    this.#ahead = new ReadAhead(options.files, () => options.onProgress?.());
    this.#sliceBuffers = new SpareBuffers(() => options.files.allocate(SLICES_BUFFER_BYTES));
  }

  get files(): readonly SnapshotFile[] {
    return this.#list;
  }

  /** The unusable files, for logging. */
  get damaged(): readonly DamagedSnapshot[] {
    return this.#damaged;
  }

  /**
   * See {@link SnapshotFiles}. Throws SNAPSHOT_DAMAGED or SNAPSHOT_GONE, or the system's error. Reading
   * forward in small pieces reads and checks each frame once.
   */
  read(index: number, offset: number, maxBytes: number): Uint8Array {
    try {
      return this.#read(index, offset, maxBytes);
    } catch (error) {
      if (error instanceof SnapshotDamagedError) this.#recordDamage();
      throw error;
    }
  }

  #read(index: number, offset: number, maxBytes: number): Uint8Array {
    const reading = this.#open(index);
    const end = Math.min(offset + maxBytes, reading.header.contentBytes);
    const count = Math.max(0, end - offset);
    if (this.#bytes.length < count) this.#bytes = new Uint8Array(count);
    const bytes = this.#bytes.subarray(0, count);
    for (let at = offset; at < end;) {
      const number = Math.floor(at / FRAME_CONTENT_BYTES);
      const loaded = this.#ahead.frame(reading.path, number);
      const content = loadFrame(this.#options.files, reading, number, loaded);
      const from = at - number * FRAME_CONTENT_BYTES;
      const part = Math.min(content.length - from, end - at);
      bytes.set(content.subarray(from, from + part), at - offset);
      at += part;
    }
    if (end === reading.header.contentBytes) this.#ahead.forget(reading.path);
    return bytes;
  }

  readAhead(index: number, offset: number, maxBytes: number): boolean {
    const file = this.#listed(index);
    if (file === undefined) return true;
    return this.#ahead.request(this.#pathOf(file), file.sizeBytes, offset, offset + maxBytes);
  }

  /**
   * Like {@link read}, for a remote reader. Reads do not block, and each slice is valid until the next one is
   * requested. A file that is not published yet must have the bytes; see {@link untilWritten}.
   */
  async *readInSlices(
    index: number,
    offset: number,
    maxBytes: number,
  ): AsyncGenerator<Uint8Array, void, undefined> {
    const file = this.#unfinished(index)?.written ?? this.#headerOf(index);
    yield* readInSlices(this.#options.files, this.#sliceBuffers, file, offset, maxBytes);
  }

  /**
   * Waits while the file at `index` is being created and does not have `bytes` of content yet, or is being published.
   * Returns false if that is still so after `timeoutMs`.
   */
  async untilWritten(index: number, bytes: number, timeoutMs: number): Promise<boolean> {
    const endMs = performance.now() + timeoutMs;
    for (let sink = this.#unfinished(index); sink !== undefined; sink = this.#unfinished(index)) {
      if (bytes <= (sink.written?.header.contentBytes ?? -1)) break;
      if (!(await sink.advanced(endMs - performance.now()))) return false;
    }
    return true;
  }

  get neededKeys(): readonly string[] {
    return [...[...this.#keysByPath.values()].flat(), ...fingerprintsOf([...this.#sinks])];
  }

  /** A new snapshot takes priority, because the disk may have space for only one more file. */
  async reencryptNext(): Promise<boolean> {
    const [stale] =
      [...this.#keysByPath].find(([, used]) => this.#options.keys.isOutdated(used)) ?? [];
    if (stale === undefined || this.#isClosed || this.#sinks.size > 0) return false;
    const file = this.#list.find((one) => this.#pathOf(one) === stale);
    if (file !== undefined) await this.#reencrypt(file);
    // The header of a damaged or obsolete file would also prevent a start.
    else await this.#serialize(() => this.#removeDurably([stale]));
    return true;
  }

  async #reencrypt(file: SnapshotFile): Promise<void> {
    const { keys } = this.#options;
    const sink: FrameSink = this.#newSink(file, (_, temporary) =>
      this.#replace(file, temporary, sink),
    );
    const isWanted = (): boolean =>
      !this.#isClosed &&
      this.#sinks.size === 1 &&
      this.#list.includes(file) &&
      !keys.lacksAny(fingerprintsOf([sink]));
    try {
      let copiedBytes = 0;
      for await (const slice of this.readInSlices(file.index, 0, Infinity)) {
        if (!isWanted() || sink.error !== null) break;
        sink.write(slice);
        copiedBytes += slice.length;
        while (sink.pendingBytes > 0) await sink.advanced(COPY_POLL_MS);
      }
      if (copiedBytes === file.sizeBytes && isWanted()) sink.publish(() => {});
    } finally {
      sink.abandon();
      await sink.finished;
    }
    if (sink.error !== null) throw sink.error;
  }

  /** The rename does not yield, so that no reader combines the header of one file with the frames of the other. */
  async #replace(file: SnapshotFile, temporary: string, sink: FrameSink): Promise<void> {
    const { files, directory } = this.#options;
    if (!this.#list.includes(file)) {
      await files.removeAsync(temporary);
      return;
    }
    const name = this.#pathOf(file);
    const old = files.openUncached(name);
    try {
      this.#addKey(name, sink);
      files.rename(temporary, name);
      this.#closeReading();
      this.#ahead.forget(name);
      await files.syncDirectoryAsync(directory);
      this.#keysByPath.set(name, fingerprintsOf([sink]));
    } finally {
      await files.closeAsync(old);
    }
  }

  #addKey(name: string, sink: FrameSink): void {
    this.#keysByPath.set(name, [...(this.#keysByPath.get(name) ?? []), ...fingerprintsOf([sink])]);
  }

  create(index: number, term: number): FrameSink {
    const sink: FrameSink = this.#newSink({ index, term }, (file, temporary) =>
      this.#adopt(file, temporary, sink),
    );
    return sink;
  }

  #newSink(
    { index, term }: Pick<SnapshotFile, 'index' | 'term'>,
    adopt: SinkOptions['adopt'],
  ): FrameSink {
    const name = path.join(this.#options.directory, snapshotName(index, term));
    const sink = new FrameSink({
      files: this.#options.files,
      keys: this.#options.keys,
      reserveBytes: this.#options.reserveBytes,
      index,
      term,
      // Each sink has a unique temporary name, because an abandoned sink may still be removing its file.
      temporary: `${name}.${++this.#sinkCount}${TEMPORARY_SUFFIX}`,
      onWritten: () => this.#options.onProgress?.(),
      adopt: (file, temporary) => this.#serialize(() => adopt(file, temporary)),
    });
    this.#sinks.add(sink);
    void sink.finished.then(() => this.#sinks.delete(sink));
    return sink;
  }

  remove(index: number): void {
    this.#verified.delete(index);
    const gone = this.#list.filter((file) => file.index === index);
    this.#list = this.#list.filter((file) => file.index !== index);
    if (this.#reading?.header.index === index) this.#closeReading();
    const paths = gone.map((file) => this.#pathOf(file));
    for (const filePath of paths) this.#ahead.forget(filePath);
    if (paths.length > 0) void this.#serialize(() => this.#removeAll(paths));
  }

  /**
   * Reads and verifies the entire file, blocking for only one chunk at a time. Rejects with SNAPSHOT_DAMAGED,
   * SNAPSHOT_GONE or a system error.
   */
  async verify(index: number): Promise<void> {
    const file = this.#headerOf(index);
    const slices = readInSlices(this.#options.files, this.#sliceBuffers, file, 0, Infinity);
    while ((await slices.next()).done !== true);
    this.#verified.add(index);
  }

  /** A {@link read}, possibly by an earlier process, has found damage since all files were last known to be intact. */
  get hasFoundDamage(): boolean {
    const { files, directory } = this.#options;
    return files.list(directory).includes(DAMAGE_MARKER);
  }

  /** Excludes damaged files from the list until the newest one is intact. Rejects with a system error. */
  async verifyNewest(): Promise<void> {
    for (let newest = this.files.at(-1); newest !== undefined; newest = this.files.at(-1)) {
      try {
        await this.verify(newest.index);
        if (this.#damaged.length === 0) this.#options.files.remove(this.#markerPath);
        return;
      } catch (error) {
        if (!(error instanceof SnapshotDamagedError)) throw error;
        this.markDamaged(newest.index, error);
      }
    }
  }

  /** A blocking {@link verify}, for use at startup. A file that was already verified is not read again. */
  check(index: number): void {
    if (this.#verified.has(index)) return;
    const { files } = this.#options;
    const reading = this.#openReader(index);
    try {
      const frames = Math.ceil(reading.header.contentBytes / FRAME_CONTENT_BYTES);
      for (let number = 0; number < frames; number++) loadFrame(files, reading, number);
    } finally {
      files.close(reading.file);
    }
  }

  /** Records that this process has verified all files in another way. */
  trustAll(): void {
    for (const { index } of this.#list) this.#verified.add(index);
  }

  /** Removes a damaged file from the list. */
  markDamaged(index: number, error: SnapshotDamagedError): void {
    this.#list = this.#list.filter((file) => file.index !== index);
    this.#damaged = [...this.#damaged, { index, error }];
    if (this.#reading?.header.index === index) this.#closeReading();
  }

  /** Abandons what is not published, and waits for the disk. */
  async close(): Promise<void> {
    this.#isClosed = true;
    const finished = [...this.#sinks].map((sink) => {
      sink.abandon();
      return sink.finished;
    });
    await Promise.all(finished);
    await this.#names;
    this.#closeReading();
  }

  /** Runs `work` after all earlier renames and removals have finished. */
  #serialize(work: () => Promise<void>): Promise<void> {
    const done = this.#names.then(work);
    this.#names = done.catch(() => {});
    return done;
  }

  async #adopt(file: SnapshotFile, temporary: string, sink: FrameSink): Promise<void> {
    const name = this.#pathOf(file);
    const { files, directory } = this.#options;
    if (this.#list.some(({ index }) => index === file.index)) {
      // The same snapshot was created twice. Keep the existing file, which may be in use by a reader.
      await files.removeAsync(temporary);
      return;
    }
    this.#addKey(name, sink);
    await files.renameAsync(temporary, name);
    try {
      await files.syncDirectoryAsync(directory);
    } catch (error) {
      // The rename is visible but may not be durable, so remove the file.
      await files.removeAsync(name).catch(() => {});
      throw error;
    }
    this.#list = [...this.#list, file].sort((a, b) => a.index - b.index);
    const paths = this.#damaged
      .map(({ error }) => error.file)
      .filter((filePath) => filePath !== name);
    this.#damaged = [];
    if (paths.length > 0) void this.#serialize(() => this.#removeAll(paths));
  }

  async #removeAll(paths: readonly string[]): Promise<void> {
    await this.#removeDurably(paths).catch((error: Error) => this.#options.onError?.(error));
  }

  async #removeDurably(paths: readonly string[]): Promise<void> {
    const { files, directory } = this.#options;
    for (const filePath of paths) await files.removeAsync(filePath);
    await files.syncDirectoryAsync(directory);
    for (const filePath of paths) this.#keysByPath.delete(filePath);
  }

  get #markerPath(): string {
    return path.join(this.#options.directory, DAMAGE_MARKER);
  }

  /** The marker needs no sync: if it is lost, the next read finds the damage again. */
  #recordDamage(): void {
    const { files, onError } = this.#options;
    try {
      files.close(files.create(this.#markerPath));
    } catch (error) {
      onError?.(error as Error);
    }
  }

  #listed(index: number): SnapshotFile | undefined {
    return this.#list.find((candidate) => candidate.index === index);
  }

  /** Returns the newest sink for `index`, unless the file is published. */
  #unfinished(index: number): FrameSink | undefined {
    if (this.#listed(index) !== undefined) return undefined;
    return [...this.#sinks].findLast((sink) => sink.index === index && !sink.isOver);
  }

  #headerOf(index: number): Pick<Reading, 'header' | 'path'> {
    const reading = this.#openReader(index);
    this.#options.files.close(reading.file);
    return reading;
  }

  #pathOf(file: SnapshotFile): string {
    return path.join(this.#options.directory, snapshotName(file.index, file.term));
  }

  #open(index: number): Reading {
    if (this.#reading?.header.index === index) return this.#reading;
    this.#closeReading();
    this.#reading = this.#openReader(index);
    return this.#reading;
  }

  #openReader(index: number): Reading {
    const file = this.#listed(index);
    if (file === undefined) throw new SnapshotGoneError(index);
    return openReading(this.#options, this.#pathOf(file), file);
  }

  #closeReading(): void {
    if (this.#reading !== null) this.#options.files.close(this.#reading.file);
    this.#reading = null;
  }
}
