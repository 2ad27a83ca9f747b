/** Manages the keyspace of a replay. It does the memory maintenance that a member does between commands. */
import { randomInt } from 'node:crypto';
import { BackupJobError } from '#backup/job/errors.ts';
import { collectGarbage } from '#service/gc/collect.ts';
import { Keyspace } from '#storage/keyspace/keyspace.ts';
import { maxHeldBytes } from '#storage/keyspace/memory/memory-use.ts';

const ELEMENTS_PER_SLICE = 20_000;
/** A smaller keyspace does not justify a full garbage collection. */
const COLLECTED_BYTES = 32 << 20;

export class ReplayMemory {
  readonly keyspace: Keyspace;
  readonly #limitBytes: number;

  /** @param limitBytes 0 for no limit. It has the same tolerance as `maxmemory`, which a full member exceeds. */
  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes === 0 ? Infinity : limitBytes;
    const hashSeed = [randomInt(2 ** 31), randomInt(2 ** 31)] as const;
    this.keyspace = new Keyspace({ hashSeed, maxmemoryBytes: limitBytes });
    this.keyspace.role = 'replica';
    this.keyspace.recording = false;
  }

  get isExceeded(): boolean {
    return this.keyspace.heldBytes > maxHeldBytes(this.#limitBytes);
  }

  /** Throws `DoesNotFit` if the keys exceed the limit. */
  check(shard: string): void {
    if (!this.isExceeded) return;
    const limit = `${Math.ceil(this.#limitBytes / 2 ** 20)} MiB`;
    const fix = 'give the new cluster at least the memory that a member of the source had';
    const fault = `the keys of shard ${shard} need more than the ${limit} that the replay may use`;
    throw new BackupJobError('DoesNotFit', `${fault}: ${fix}`);
  }

  /** Frees deleted data and reduces fragmentation. It must not run while a snapshot is loaded. */
  reclaim(): void {
    while (this.keyspace.freeSlice(ELEMENTS_PER_SLICE));
    this.keyspace.compactSlice(ELEMENTS_PER_SLICE);
  }

  /** Empties the keyspace and returns its memory to the operating system. */
  release(): void {
    const isLarge = this.keyspace.reservedBytes >= COLLECTED_BYTES;
    this.keyspace.clear();
    this.reclaim();
    if (isLarge) collectGarbage();
  }
}
