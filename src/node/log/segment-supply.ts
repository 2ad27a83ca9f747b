/**
 * Preallocates and recycles log segment files. The next segment is created in the background, so that appends rarely
 * wait for it and a full disk is detected while the current segment still has space. When compaction drops the oldest
 * segments, a few of their files are kept for reuse and the others are deleted (rules F2, F4 and F17 in ./FORMAT.md).
 *
 * - Dropped segments are renamed or deleted oldest first, and the directory is synced after each. A crash therefore
 *   never leaves a gap in the numbers of the segment files.
 * - Only after that sync can a file be reused. It gets a new header, which is synced before the file gets its new name.
 * - The new header has a new checksum salt and a new segment generation: a counter that identifies one use of a file
 *   and is unrelated to the shard's generation. The old data stays in the file but matches neither, so it is never read
 *   as valid.
 */
import { randomInt } from 'node:crypto';
import type { DiskSpace } from './files.ts';
import type { SegmentHeader } from './format.ts';
import {
  createSegment,
  recycleSegment,
  type Segment,
  type SegmentLocation,
  sparePath,
} from './segment.ts';

/**
 * Limits on the dropped segments kept for reuse. A snapshot after a quiet period drops eight at once, and a new segment
 * must be written twice. Up to eight are therefore kept if they take only a small share of the disk.
 */
export const MIN_SPARES = 2;
const MAX_SPARES = 8;
const SPARE_SHARE = 1 / 16;
/** A new segment is filled at least this many times as fast as the log uses the current one. */
const FILL_LEAD = 2;

export interface SupplyOptions extends SegmentLocation {
  /** Bytes that must stay free on the disk. */
  readonly reserveBytes: number;
  /** The generation of the first segment to create. */
  readonly nextGeneration: number;
  readonly onFull: (full: boolean) => void;
  /** Called if creating a segment fails for a reason other than lack of space. */
  readonly onFailed: (error: Error) => void;
  /** Called each time part of a new segment has been synced. */
  readonly onProgress: () => unknown;
  /** The space that the log has before it needs the next segment. */
  readonly tailFreeBytes: () => number;
}

/** A segment that the log has dropped but that is still on disk under its segment name. */
interface Retired {
  readonly segment: Segment;
  /** The path under which the file is retained, instead of being recycled or removed. */
  readonly retainAs?: string;
  /** The file was retained, so its size has counted as free space. */
  readonly wasRetained?: true;
  /** The spare path after the rename, null if the file is no spare, or undefined before it is moved. */
  movedTo: string | null | undefined;
}

export class SegmentSupply {
  /** True from when a segment cannot be created for lack of space until one is created. */
  full = false;
  /** The disk space as last measured. */
  space: DiskSpace;
  /** Bytes that must stay free in addition to the reserve, for files other than segments. */
  heldBytes = 0;
  /** The size of the released segments that are not yet recycled or removed. */
  releasedBytes = 0;
  /** The headers that the next segment may have on disk. */
  coming: readonly SegmentHeader[] = [];
  readonly #options: SupplyOptions;
  #generation: number;
  #next: Segment | null = null;
  #ordinal: number;
  /** Files of size `segmentBytes` that can be reused. */
  readonly #spares: string[];
  /** Oldest first. */
  readonly #retired: Retired[] = [];
  #making: Promise<void> | null = null;
  #retiring: Promise<void> | null = null;
  #measuring: Promise<void> | null = null;
  #waiting: (() => void) | null = null;
  #closed = false;
  #recycled = 0;

  /**
   * @param ordinal the ordinal of the first segment to create
   * @param spares the spare files found on opening
   */
  constructor(
    options: SupplyOptions,
    ordinal: number,
    space: DiskSpace,
    spares: readonly string[] = [],
  ) {
    this.#options = options;
    this.#ordinal = ordinal;
    this.#generation = options.nextGeneration;
    this.space = space;
    this.#spares = [...spares];
  }

  /** The headers of the dropped segments that may still have their segment names. */
  get leaving(): readonly SegmentHeader[] {
    return this.#retired
      .filter(({ wasRetained }) => !wasRetained)
      .map(({ segment }) => segment.header);
  }

  /** The number of segments recycled since the log was opened. */
  get recycled(): number {
    return this.#recycled;
  }

  /**
   * The bytes in prepared and spare segments, plus those of the segments that still fit on the disk.
   * @param diskFreeBytes the free space, including any that can be reclaimed.
   */
  capacityBytes(diskFreeBytes: number): number {
    const { segmentBytes, reserveBytes } = this.#options;
    const made = this.#spares.length + (this.#next === null ? 0 : 1);
    const usableBytes = Math.max(0, diskFreeBytes - reserveBytes - this.heldBytes);
    return (made + Math.floor(usableBytes / segmentBytes)) * segmentBytes;
  }

  /** Whether `bytes` and two more segments fit on the disk once the released segments are gone. */
  hasSpaceFor(bytes: number): boolean {
    const { segmentBytes, reserveBytes } = this.#options;
    const neededBytes = Math.max(bytes, this.heldBytes) + 2 * segmentBytes + reserveBytes;
    return this.space.freeBytes + this.releasedBytes >= neededBytes;
  }

  /** Returns the next segment if it is ready, and starts preparing the one after it. */
  take(): Segment | null {
    const next = this.#next;
    if (next === null) return null;
    this.coming = [];
    this.#next = null;
    this.prepare();
    return next;
  }

  /**
   * Resolves when a segment is ready, the disk is found to be full, or {@link wake} is called. One caller at a time.
   */
  changed(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting = resolve;
    });
  }

  /** Starts creating the next segment unless it is ready or in progress. */
  prepare(): void {
    if (this.#next !== null || this.#making !== null || this.#closed) return;
    this.#making = this.#make();
  }

  /** Closes a dropped segment and removes or recycles it. Call it for the oldest segment first. */
  retire(segment: Segment): void {
    this.#options.files.close(segment.file);
    this.#enqueue({ segment, movedTo: undefined });
  }

  /** Renames a dropped segment that is retained, in order with those that are retired. Its file stays open. */
  rename(segment: Segment, retainAs: string): void {
    this.#enqueue({ segment, retainAs, movedTo: undefined });
  }

  /** Retires a segment that was retained. */
  release(segment: Segment): void {
    this.#options.files.close(segment.file);
    this.releasedBytes += segment.header.sizeBytes;
    this.#enqueue({ segment, wasRetained: true, movedTo: undefined });
  }

  /** Measures the free space, then retries work that failed for lack of space. */
  measure(): void {
    if (this.#measuring !== null || this.#closed) return;
    this.#measuring = this.#measure();
  }

  /** Ends the wait of {@link changed}. */
  wake(): void {
    this.#waiting?.();
    this.#waiting = null;
  }

  /** Waits for work in progress and closes the unused next segment. */
  async close(): Promise<void> {
    this.#closed = true;
    await this.#making;
    await this.#retiring;
    await this.#measuring;
    if (this.#next !== null) this.#options.files.close(this.#next.file);
    this.#next = null;
  }

  async #make(): Promise<void> {
    const { segmentBytes, keys, onProgress } = this.#options;
    try {
      const spare = this.#spares.pop();
      if (spare === undefined && !(await this.#hasSpaceForSegment())) {
        this.#setFull(true);
        return;
      }
      const header = {
        ordinal: this.#ordinal,
        generation: this.#generation++,
        salt: randomInt(2 ** 32),
        sizeBytes: segmentBytes,
        cipher: keys.newCipher(),
      };
      // A failed attempt may have left its file under the final name.
      const others = this.coming.filter(
        ({ cipher }) => cipher?.fingerprint !== header.cipher?.fingerprint,
      );
      this.coming = [...others, header];
      if (spare === undefined) {
        this.#next = await createSegment(this.#options, header, onProgress, (bytes) =>
          this.#isAhead(bytes),
        );
        // An estimate until the next measurement.
        this.space = { ...this.space, freeBytes: this.space.freeBytes - segmentBytes };
      } else {
        this.#next = await recycleSegment(this.#options, spare, header);
        this.#recycled++;
      }
      this.coming = [header];
      this.#ordinal++;
      this.#setFull(false);
      this.wake();
    } catch (error) {
      if (isShortage(error)) this.#setFull(true);
      else this.#options.onFailed(error as Error);
    } finally {
      this.#making = null;
    }
    // A spare may have become available during the space check.
    if (this.full && this.#spares.length > 0) this.prepare();
  }

  #isAhead(filledBytes: number): boolean {
    const { segmentBytes, tailFreeBytes } = this.#options;
    return !this.#closed && filledBytes > FILL_LEAD * (segmentBytes - tailFreeBytes());
  }

  async #hasSpaceForSegment(): Promise<boolean> {
    const { files, directory } = this.#options;
    this.space = await files.spaceAsync(directory);
    return !this.#lowOnSpace;
  }

  /** True if the disk has no space for another segment. */
  get #lowOnSpace(): boolean {
    const { segmentBytes, reserveBytes } = this.#options;
    return this.space.freeBytes < segmentBytes + reserveBytes + this.heldBytes;
  }

  /** The number of spares to keep. On a full disk, one is kept only if it is needed as the next segment. */
  get #sparesWanted(): number {
    if (this.#lowOnSpace) return this.#next === null ? 1 : 0;
    const share = Math.floor((SPARE_SHARE * this.space.totalBytes) / this.#options.segmentBytes);
    return Math.max(MIN_SPARES, Math.min(MAX_SPARES, share));
  }

  #enqueue(retired: Retired): void {
    this.#retired.push(retired);
    this.#resumeRetiring();
  }

  #resumeRetiring(): void {
    if (this.#retiring !== null || this.#retired.length === 0 || this.#closed) return;
    this.#retiring = this.#retireAll();
  }

  async #retireAll(): Promise<void> {
    const { files, directory, onFailed } = this.#options;
    try {
      for (let retired = this.#retired[0]; retired !== undefined; retired = this.#retired[0]) {
        if (retired.movedTo === undefined) retired.movedTo = await this.#move(retired);
        await files.syncDirectoryAsync(directory);
        this.#retired.shift();
        if (retired.movedTo !== null) this.#spares.push(retired.movedTo);
        if (this.full) this.prepare();
      }
      await this.#removeSpares();
    } catch (error) {
      // A shortage of file descriptors is temporary. `measure` retries.
      if (!isShortage(error)) onFailed(error as Error);
    } finally {
      this.#retiring = null;
    }
  }

  /** Returns the path of the new spare, or null if the file was retained or removed. */
  async #move({ segment, retainAs, wasRetained }: Retired): Promise<string | null> {
    if (retainAs !== undefined) {
      await this.#options.files.renameAsync(segment.path, retainAs);
      return null;
    }
    const spare = await this.#renameOrRemove(segment);
    if (wasRetained) {
      const { sizeBytes } = segment.header;
      this.releasedBytes -= sizeBytes;
      // An estimate until the next measurement.
      if (spare === null)
        this.space = { ...this.space, freeBytes: this.space.freeBytes + sizeBytes };
    }
    return spare;
  }

  /** Renames a dropped segment to a spare and returns the new path, or removes it and returns null. */
  async #renameOrRemove({ header, path }: Segment): Promise<string | null> {
    const { files, directory, segmentBytes, keys } = this.#options;
    // Do not recycle a plaintext segment as an encrypted one, because its old content would remain on disk.
    const sameProtection = header.cipher !== null || !keys.encrypts;
    const fits = sameProtection && header.sizeBytes === segmentBytes;
    if (!fits || this.#spares.length >= this.#sparesWanted) {
      await files.removeAsync(path);
      return null;
    }
    const spare = sparePath(directory, header.ordinal);
    await files.renameAsync(path, spare);
    return spare;
  }

  /** Removes surplus spares to free their space. */
  async #removeSpares(): Promise<void> {
    while (this.#spares.length > this.#sparesWanted) {
      const spare = this.#spares.pop();
      if (spare !== undefined) await this.#options.files.removeAsync(spare);
    }
  }

  async #measure(): Promise<void> {
    try {
      this.space = await this.#options.files.spaceAsync(this.#options.directory);
      await this.#removeSpares();
      this.#resumeRetiring();
      if (this.full) this.prepare();
    } catch (error) {
      this.#options.onFailed(error as Error);
    } finally {
      this.#measuring = null;
    }
  }

  #setFull(full: boolean): void {
    if (this.full === full || this.#closed) return;
    this.full = full;
    this.wake();
    this.#options.onFull(full);
  }
}

/** Returns whether the error is a temporary shortage of disk space or file descriptors, which corrupts nothing. */
function isShortage(error: unknown): boolean {
  const { code } = error as { code?: string };
  return code === 'ENOSPC' || code === 'EDQUOT' || code === 'EMFILE' || code === 'ENFILE';
}
