/**
 * Transfers one shard's snapshot to the store. A large snapshot is streamed while the member creates it.
 *
 * Invariant: the object is completed only if its content is valid and has a digest that the shard has committed.
 */
import { createHash } from 'node:crypto';
import { NodeClientError } from '#clients/admin/errors.ts';
import type { Part } from '#protocol/backup/manifest.ts';
import { SnapshotStatistics } from '#backup/convert/statistics.ts';
import { withoutSettings } from '#backup/convert/without-settings.ts';
import { type Store, StoreError } from '#backup/store/store.ts';
import { invariant } from '#base/invariant.ts';
import { countTransientBytes } from '#service/gc/collect.ts';
import { SnapshotCorruptError } from '#storage/snapshot/format.ts';
import { SnapshotReader } from '#storage/snapshot/reader.ts';
import type { Progress } from './progress.ts';
import type { ShardSource } from './shard-source.ts';
import { confirm, type SourceFile } from './snapshot-download.ts';

/** A member may fail during the transfer, or the store may be unreachable for a while. */
const ATTEMPTS = 5;
/** A smaller shard's snapshot is complete in a moment, and an object of known size needs fewer requests. */
const MIN_STREAMED_BYTES = 32 << 20;

export interface Transferred {
  readonly part: Part;
  readonly statistics: SnapshotStatistics;
}

export async function transferShard(
  source: ShardSource,
  cut: number,
  store: Store,
  object: string,
  progress: Progress,
): Promise<Transferred> {
  for (let attempt = 1; ; attempt++) {
    const mayRun =
      attempt === 1 && (await source.observe()).memory.memoryBytes >= MIN_STREAMED_BYTES;
    const file = await source.find(cut, mayRun);
    const { memory } = await source.observe();
    const transfer = new SnapshotTransfer(source, file, progress);
    try {
      const content = await transfer.run(store, object, memory.memoryBytes);
      const part = { shard: source.name, object, ...content, ...memory };
      return { statistics: transfer.statistics, part };
    } catch (error) {
      transfer.undoProgress();
      if (!isTransient(error, file) || attempt === ATTEMPTS) throw error;
    }
  }
}

/** A member may replace a running snapshot with another member's file, and a store may refuse a wrong estimate. */
function isTransient(error: unknown, { isRunning }: SourceFile): boolean {
  if (error instanceof StoreError)
    return error.code === 'Unreachable' || (isRunning && error.code === 'Failed');
  return error instanceof NodeClientError || (isRunning && error instanceof SnapshotCorruptError);
}

/** Streams a snapshot file to the store, removing its settings and verifying it on the way. */
class SnapshotTransfer {
  readonly statistics = new SnapshotStatistics();
  readonly #source: ShardSource;
  readonly #file: SourceFile;
  readonly #progress: Progress;
  readonly #reader = new SnapshotReader(null, null, this.statistics);
  readonly #hash = createHash('sha256');
  #expectedBytes = 0;
  #readBytes = 0;
  #storedBytes = 0;

  constructor(source: ShardSource, file: SourceFile, progress: Progress) {
    this.#source = source;
    this.#file = file;
    this.#progress = progress;
  }

  async run(
    store: Store,
    object: string,
    memoryBytes: number,
  ): Promise<Omit<Part, 'shard' | 'object' | 'memoryBytes'>> {
    const { isRunning, sizeBytes } = this.#file;
    this.#expect(isRunning ? Math.max(memoryBytes, sizeBytes) : sizeBytes);
    const read = this.#read();
    try {
      const file = await withoutSettings({ sizeBytes, bytes: read });
      const size = isRunning ? { estimatedBytes: this.#expectedBytes } : file.sizeBytes;
      await store.create(object, size, this.#checked(file.bytes));
    } finally {
      // A store that fails before it reads the content leaves the download open.
      await read.return();
    }
    this.#expect(this.#readBytes);
    const { records, digest } = this.#reader.end();
    const { head } = this.#reader;
    invariant(head !== null, 'a complete snapshot file has a header');
    const { index, term, shardTimeMs } = head;
    const slots = this.#source.slotsIn(head);
    const sha256 = this.#hash.digest('hex');
    return {
      sizeBytes: this.#storedBytes,
      slots,
      sha256,
      index,
      term,
      shardTimeMs,
      records,
      digest,
    };
  }

  undoProgress(): void {
    this.#expect(0);
    this.#progress.done(-this.#readBytes);
  }

  #expect(bytes: number): void {
    this.#progress.expect(bytes - this.#expectedBytes);
    this.#expectedBytes = bytes;
  }

  async *#read(): AsyncGenerator<Uint8Array, void> {
    for await (const piece of this.#source.read(this.#file)) {
      yield piece;
      countTransientBytes(piece.length);
      this.#readBytes += piece.length;
      if (this.#readBytes > this.#expectedBytes) this.#expect(this.#readBytes);
      this.#progress.done(piece.length);
    }
  }

  async *#checked(bytes: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
    for await (const piece of bytes) {
      this.#reader.push(piece);
      this.#hash.update(piece);
      this.#storedBytes += piece.length;
      yield piece;
    }
    // The store completes the object only after this generator has ended.
    const { digest } = this.#reader.end();
    if (this.#file.isRunning) await confirm(this.#file, digest);
  }
}
