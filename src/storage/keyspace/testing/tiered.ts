/** A keyspace with a small tier in memory, for tests. */
import { fromLatin1 } from '#base/bytes.ts';
import type { Tier } from '#storage/keyspace/tier/tier.ts';
import { invariant } from '#base/invariant.ts';
import { Driver } from './driver.ts';
import { eagerTier, MemoryTierFile } from './memory-file.ts';

export const SEGMENT_BYTES = 64 * 1024;
export const RESIDENT_BYTES = 2 << 20;

/** A value that differs for each key and version. */
export function valueOf(key: string, version = 0, length = 1000): string {
  return `${key}/${version}/`.padEnd(length, key);
}

export class Tiered extends Driver {
  readonly file: MemoryTierFile;
  readonly tier: Tier;

  /** @param residentBytes 'eager' spills every value at every opportunity. */
  constructor(
    residentBytes: number | 'eager' = RESIDENT_BYTES,
    file = new MemoryTierFile(SEGMENT_BYTES),
    role: 'primary' | 'replica' = 'primary',
  ) {
    super(role, [1, 2], residentBytes === 'eager' ? eagerTier(file) : { file, residentBytes });
    invariant(this.keyspace.tier !== null, 'the keyspace has a tier');
    this.file = file;
    this.tier = this.keyspace.tier;
  }

  /** Commits the open batch, as the shard does. */
  commit(): void {
    const { keyspace } = this;
    keyspace.effects.clear();
    keyspace.committed(keyspace.openBatch++);
  }

  /** Commits, and runs all background work to its end. */
  settle(): void {
    this.commit();
    while (this.keyspace.freeSlice(10_000));
    do this.file.settle();
    while (this.tier.work() || this.file.pending.length > 0);
  }

  /** Sets the keys `k0`, `k1` and so on, and lets the background work keep up. */
  fill(count: number, version = 0, length = 1000): void {
    for (let n = 0; n < count; n++) {
      this.set(`k${n}`, valueOf(`k${n}`, version, length));
      if (n % 50 === 49) this.settle();
    }
    this.settle();
  }

  /** Makes every value of an eager tier cold and writes it to the file. */
  spillAll(): void {
    for (let i = 0; i < 16; i++) {
      this.tier.relieve();
      this.file.settle();
    }
  }

  isCold(key: string): boolean {
    return this.tier.coldBytesOf(fromLatin1(key), 0, key.length) > 0;
  }

  /** The number of reads from the file. */
  get reads(): number {
    return this.file.counts.reads + this.file.counts.blockingReads;
  }
}
