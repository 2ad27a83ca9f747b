/**
 * A tier file in memory, for tests. Asynchronous requests finish when the test says so. A read of a slot that holds
 * another segment fails, as the checksums of the real file would make it.
 *
 * With TIER_EAGER=1, the keyspaces of the test helpers spill every value after every command and effect.
 */
import { invariant } from '#base/invariant.ts';
import type { TierFile, TierPlace } from '#storage/keyspace/tier/file.ts';
import type { TierOptions } from '#storage/keyspace/tier/tier.ts';

export class MemoryTierFile implements TierFile {
  readonly segmentBytes: number;
  readonly maxSlots: number;
  blockedMs = 0;
  /** The disk has space for this many slots. */
  diskSlots = Infinity;
  readonly counts = { reads: 0, blockingReads: 0, readBytes: 0, writes: 0, blockingWrites: 0 };
  /** The unfinished requests, oldest first. Calling one finishes it. */
  readonly pending: (() => void)[] = [];
  /** If set, it receives the requests instead of {@link pending}. */
  schedule: ((finish: () => void) => void) | null = null;
  readonly #slots = new Map<number, { readonly id: number; readonly bytes: Uint8Array }>();

  constructor(segmentBytes = 256 * 1024, maxSlots = 1 << 20) {
    this.segmentBytes = segmentBytes;
    this.maxSlots = maxSlots;
  }

  get allocatedSlots(): number {
    return this.#slots.size;
  }

  /** Finishes all requests, including those that their completion starts. */
  settle(): void {
    while (this.pending.length > 0) this.pending.shift()?.();
  }

  oldestRequestMs(): number {
    return 0;
  }

  write(
    { id, slot }: TierPlace,
    bytes: Uint8Array,
    length: number,
    done: (isWritten: boolean) => void,
  ): void {
    this.counts.writes++;
    this.#later(() => done(this.#store({ id, slot }, bytes, length)));
  }

  writeNow(place: TierPlace, bytes: Uint8Array, length: number): boolean {
    this.counts.blockingWrites++;
    return this.#store(place, bytes, length);
  }

  read(place: TierPlace, offset: number, length: number, into: Uint8Array, done: () => void): void {
    this.counts.reads++;
    this.#later(() => {
      this.#fetch(place, offset, length, into);
      done();
    });
  }

  readNow(place: TierPlace, offset: number, length: number, into: Uint8Array): void {
    this.counts.blockingReads++;
    this.#fetch(place, offset, length, into);
  }

  #later(finish: () => void): void {
    if (this.schedule === null) this.pending.push(finish);
    else this.schedule(finish);
  }

  #store({ id, slot }: TierPlace, bytes: Uint8Array, length: number): boolean {
    invariant(slot >= 0 && slot < this.maxSlots, 'a slot is within the file');
    if (!this.#slots.has(slot) && this.#slots.size >= this.diskSlots) return false;
    this.#slots.set(slot, { id, bytes: bytes.slice(0, length) });
    return true;
  }

  #fetch({ id, slot }: TierPlace, offset: number, length: number, into: Uint8Array): void {
    const stored = this.#slots.get(slot);
    invariant(stored?.id === id, 'a slot holds the segment that is read from it');
    invariant(offset + length <= stored.bytes.length, 'a read is within its segment');
    this.counts.readBytes += length;
    into.set(stored.bytes.subarray(offset, offset + length));
  }
}

/** Returns a tier that spills every value at every opportunity. Without a call of `settle`, all I/O blocks. */
export function eagerTier(file = new MemoryTierFile()): TierOptions {
  return { file, residentBytes: 2 ** 40, isEager: true };
}

export const IS_EAGER = process.env['TIER_EAGER'] === '1';

/** Returns the tier of a test helper's keyspace. */
export function testTier(): TierOptions | null {
  return IS_EAGER ? eagerTier() : null;
}
