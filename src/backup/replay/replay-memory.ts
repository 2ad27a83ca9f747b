/** Manages the keyspace of a replay. It does the memory maintenance that a member does between commands. */
import { randomInt } from 'node:crypto';
import { BackupJobError } from '#backup/job/errors.ts';
import type { ReplayTask } from '#protocol/backup/archive-tasks.ts';
import { collectGarbage } from '#service/gc/collect.ts';
import { Keyspace } from '#storage/keyspace/keyspace.ts';
import { maxHeldBytes } from '#storage/keyspace/memory/memory-use.ts';
import { ReplayTierFile } from './tier-file.ts';

const ELEMENTS_PER_SLICE = 20_000;
/** A smaller keyspace does not justify a full garbage collection. */
const COLLECTED_BYTES = 32 << 20;
/** The tier's work pauses after this many slices that free no memory. They suffice to compact one segment. */
const IDLE_SLICES = 32;
/** Before the replay fails, the tier gets enough such slices to scan all keys twice, and some for compaction. */
const KEYS_PER_LAST_SLICE = 10;
const MIN_LAST_SLICES = 4096;

export class ReplayMemory {
  readonly keyspace: Keyspace;
  readonly #limitBytes: number;
  readonly #file: ReplayTierFile | null;

  /** The limit has the same tolerance as `maxmemory`, which a full member exceeds. */
  constructor({ memoryBytes, tier }: Pick<ReplayTask, 'memoryBytes' | 'tier'>) {
    this.#limitBytes = memoryBytes === 0 ? Infinity : memoryBytes;
    const file = tier === undefined ? null : new ReplayTierFile(tier);
    this.#file = file;
    this.keyspace = new Keyspace({
      hashSeed: [randomInt(2 ** 31), randomInt(2 ** 31)],
      maxmemoryBytes: memoryBytes,
      tier: file && { file, residentBytes: this.#limitBytes },
    });
    this.keyspace.role = 'replica';
    this.keyspace.recording = false;
    if (file !== null) this.keyspace.limitBytes = memoryBytes;
  }

  /** Call it after each piece of the base. Throws `DoesNotFit` if the keys exceed the limit. */
  afterLoading(shard: string): void {
    // Spills leave holes in the arena.
    if (this.#file !== null) this.reclaim();
    this.#spillOrRefuse(shard);
  }

  /** Call it after each entry. Throws `DoesNotFit` if the keys exceed the limit. */
  afterEntry(shard: string): void {
    // A small entry, such as a COPY, can need much memory.
    if (this.#isExceeded || this.keyspace.needsCompaction) this.reclaim();
    this.#spillOrRefuse(shard);
  }

  /** Frees deleted data and reduces fragmentation. */
  reclaim(): void {
    const { keyspace } = this;
    do while (keyspace.freeSlice(ELEMENTS_PER_SLICE));
    while (keyspace.compactSlice(ELEMENTS_PER_SLICE) && keyspace.needsCompaction);
    // The setter makes the tier leave room for the waste that compaction could not remove.
    if (this.#file !== null) keyspace.limitBytes = this.#limitBytes;
  }

  /** Keeps every value in its place until {@link release}, so that two scans yield the same bytes. */
  freeze(): void {
    this.reclaim();
    this.keyspace.tier?.setFrozen(true);
  }

  /** Empties the keyspace and returns its memory to the operating system. */
  release(): void {
    const isLarge = this.keyspace.reservedBytes >= COLLECTED_BYTES;
    this.keyspace.clear();
    this.keyspace.tier?.setFrozen(false);
    this.reclaim();
    if (isLarge) collectGarbage();
  }

  /** Frees the tier file. The keyspace must not be used afterward. */
  close(): void {
    this.#file?.close();
  }

  get #isExceeded(): boolean {
    return this.keyspace.heldBytes > maxHeldBytes(this.#limitBytes);
  }

  #spillOrRefuse(shard: string): void {
    this.#spill(IDLE_SLICES);
    if (!this.#isExceeded) return;
    const { size, staged } = this.keyspace;
    this.#spill(MIN_LAST_SLICES + (size + staged.size) / KEYS_PER_LAST_SLICE);
    if (this.#isExceeded) throw new BackupJobError('DoesNotFit', this.#refusal(shard));
  }

  #spill(maxIdleSlices: number): void {
    const { keyspace } = this;
    const file = this.#file;
    if (keyspace.tier === null || file === null) return;
    for (let idleSlices = 0, leastBytes = keyspace.heldBytes; idleSlices < maxIdleSlices;) {
      const hasWorked = keyspace.tier.work();
      if (!file.complete() && !hasWorked) return;
      idleSlices = keyspace.heldBytes < leastBytes ? 0 : idleSlices + 1;
      leastBytes = Math.min(leastBytes, keyspace.heldBytes);
    }
  }

  #refusal(shard: string): string {
    const { tier } = this.keyspace;
    if (tier?.isFull === true && !tier.isExhausted) {
      const fault = `the values of shard ${shard} need more than the ${mebibytes(tier.statistics.fileBytes)} that the replay has on disk`;
      return `${fault}: free disk space, or give the new cluster at least the dataTiering.capacity of the source`;
    }
    const data = tier === null ? '' : ' and its values that cannot move to disk';
    const fault = `the keys of shard ${shard}${data} need more than the ${mebibytes(this.#limitBytes)} that the replay may use`;
    return `${fault}: give the new cluster at least the memory that a member of the source had`;
  }
}

function mebibytes(bytes: number): string {
  return `${Math.ceil(bytes / 2 ** 20)} MiB`;
}
