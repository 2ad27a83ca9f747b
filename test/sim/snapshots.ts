/**
 * Simulates a member's snapshot files. Published files survive a crash, and unfinished files do not. Damage is detected
 * when a file is read. A start also detects damage to the newest file, and stops using that file.
 */
import { ByteWriter } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import type { SnapshotFile, SnapshotFiles, SnapshotSink } from '#node/shard/ports.ts';
import { SimDiskError } from './parts/disk-error.ts';
import type { World } from './parts/world.ts';

interface Stored extends SnapshotFile {
  readonly bytes: Uint8Array;
}

export class SimSnapshotFiles implements SnapshotFiles {
  /** Milliseconds that publishing takes, [low, high). */
  publishMs: readonly [number, number] = [1, 40];
  /** Delivers a completion callback to the member, as soon as the member is running. */
  deliver: (run: () => void) => void = (run) => run();
  /** Gives the member a turn after a read. */
  onLoaded: () => void = () => {};
  /** Called before a snapshot of the member's own keyspace is published. */
  onPublish: (index: number, term: number) => void = () => {};
  readonly #world: World;
  readonly #isFull: () => boolean;
  #stored: Stored[] = [];
  readonly #damaged = new Set<Stored>();
  #readsAhead = 0;
  #isHung = false;
  #sinks = new Set<SimSink>();
  /** The most recently created sink. */
  #newest: SimSink | null = null;
  /** The newest sink that is written from the member's own keyspace instead of being fetched. */
  #own: SimSink | null = null;

  /** @param isFull returns true if the disk has no free space. */
  constructor(world: World, isFull: () => boolean) {
    this.#world = world;
    this.#isFull = isFull;
  }

  get files(): readonly SnapshotFile[] {
    return this.#stored;
  }

  read(index: number, offset: number, maxBytes: number): Uint8Array {
    const stored = this.#stored.find((candidate) => candidate.index === index);
    invariant(stored !== undefined, 'a file that is read is there');
    if (this.#damaged.has(stored)) throw new SimDiskError('SNAPSHOT_DAMAGED', `file ${index}`);
    return stored.bytes.slice(offset, offset + maxBytes);
  }

  /** Every third call waits for the disk. */
  readAhead(): boolean {
    if (++this.#readsAhead % 3 !== 0) return true;
    this.#world.after(1, () => this.deliver(this.onLoaded));
    return false;
  }

  create(index: number, term: number): SnapshotSink {
    const sink: SimSink = new SimSink(
      () => this.#isHung,
      (bytes, done) => {
        if (sink === this.#own) this.onPublish(index, term);
        this.#world.after(this.#world.between(...this.publishMs), () => {
          if (!this.#sinks.delete(sink)) return;
          if (this.#isFull()) {
            this.deliver(() => done(new Error('no space left')));
            return;
          }
          this.#store({ index, term, sizeBytes: bytes.length, bytes });
          this.deliver(() => done(null));
        });
      },
    );
    this.#sinks.add(sink);
    this.#newest = sink;
    return sink;
  }

  /** Leaves all further bytes pending, until the returned function is called. */
  hang(): () => void {
    this.#isHung = true;
    return () => {
      this.#isHung = false;
      for (const sink of this.#sinks) sink.pendingBytes = 0;
      this.deliver(this.onLoaded);
    };
  }

  get pendingBytes(): number {
    return this.#newest?.pendingBytes ?? 0;
  }

  /** Marks the newest sink as a snapshot of the member's own keyspace. */
  isOwn(): void {
    this.#own = this.#newest;
  }

  /** Stores a file immediately, without simulating a write. */
  give(index: number, term: number, bytes: Uint8Array): void {
    this.#store({ index, term, sizeBytes: bytes.length, bytes });
  }

  remove(index: number): void {
    this.#stored = this.#stored.filter((stored) => stored.index !== index);
  }

  /** Flips a bit of the file of `index`. */
  damage(index: number): void {
    const stored = this.#stored.find((candidate) => candidate.index === index);
    if (stored !== undefined) this.#damaged.add(stored);
  }

  /** The undamaged files. Only the simulator has this knowledge. */
  get intact(): Pick<SnapshotFiles, 'files' | 'read'> {
    const files = this.#stored.filter((stored) => !this.#damaged.has(stored));
    return { files, read: (index, offset, maxBytes) => this.read(index, offset, maxBytes) };
  }

  /** Drops the newest files while they are damaged, as a start does. */
  dropDamaged(): void {
    for (let newest = this.#stored.at(-1); newest !== undefined; newest = this.#stored.at(-1)) {
      if (!this.#damaged.has(newest)) return;
      this.#stored.pop();
    }
  }

  /** Simulates a crash: files that are not published yet are lost. */
  crash(): void {
    this.#sinks.clear();
  }

  #store(file: Stored): void {
    this.#stored = [...this.#stored.filter(({ index }) => index !== file.index), file];
    this.#stored.sort((a, b) => a.index - b.index);
  }
}

class SimSink implements SnapshotSink {
  pendingBytes = 0;
  readonly #isHung: () => boolean;
  readonly #bytes = new ByteWriter();
  readonly #publish: (bytes: Uint8Array, done: (error: Error | null) => void) => void;

  constructor(
    isHung: () => boolean,
    publish: (bytes: Uint8Array, done: (error: Error | null) => void) => void,
  ) {
    this.#publish = publish;
    this.#isHung = isHung;
  }

  write(bytes: Uint8Array): void {
    this.#bytes.raw(bytes);
    if (this.#isHung()) this.pendingBytes += bytes.length;
  }

  publish(done: (error: Error | null) => void): void {
    this.#publish(this.#bytes.copy(), done);
  }

  abandon(): void {
    this.#bytes.clear();
    this.pendingBytes = 0;
  }
}
