/**
 * The tier file of a replay. It is always encrypted, with keys that exist only in memory, and has no name on the disk,
 * so even a killed job leaves nothing behind.
 *
 * A replay has no clients, so all I/O blocks. A fault is therefore an exception that ends the task with a report.
 */
import { BackupJobError } from '#backup/job/errors.ts';
import type { ReplayTier } from '#protocol/backup/archive-tasks.ts';
import type { TierFile, TierPlace } from '#storage/keyspace/tier/file.ts';
import { DiskTierFile } from '#storage/tier-file/disk-file.ts';

export class ReplayTierFile implements TierFile {
  readonly segmentBytes: number;
  readonly maxSlots: number;
  readonly blockedMs = 0;
  readonly #file: DiskTierFile;
  /** The callbacks of background requests. The tier does not expect them before the request has returned. */
  readonly #completions: (() => void)[] = [];

  constructor({ directory, maxBytes = Infinity }: ReplayTier) {
    try {
      this.#file = new DiskTierFile({ directory, maxBytes, isEncrypted: true, fail });
      this.#file.remove();
    } catch (error) {
      fail(error as Error);
    }
    this.segmentBytes = this.#file.segmentBytes;
    this.maxSlots = this.#file.maxSlots;
  }

  /** Reports the background requests as finished. Returns false if there were none. */
  complete(): boolean {
    const completions = this.#completions;
    if (completions.length === 0) return false;
    while (completions.length > 0) completions.shift()?.();
    return true;
  }

  /** Returns the space to the disk. */
  close(): void {
    this.#file.close();
  }

  oldestRequestMs(): number {
    return 0;
  }

  write(
    place: TierPlace,
    bytes: Uint8Array,
    length: number,
    done: (isWritten: boolean) => void,
  ): void {
    const isWritten = this.writeNow(place, bytes, length);
    this.#completions.push(() => done(isWritten));
  }

  writeNow(place: TierPlace, bytes: Uint8Array, length: number): boolean {
    return this.#file.writeNow(place, bytes, length);
  }

  read(place: TierPlace, offset: number, length: number, into: Uint8Array, done: () => void): void {
    this.readNow(place, offset, length, into);
    this.#completions.push(done);
  }

  readNow(place: TierPlace, offset: number, length: number, into: Uint8Array): void {
    this.#file.readNow(place, offset, length, into);
  }
}

function fail({ message }: Error): never {
  const fault = `the tier file of the replay failed (${message})`;
  throw new BackupJobError('TierFailed', `${fault}: check its volume`);
}
