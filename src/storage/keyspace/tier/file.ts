/**
 * The interface to the file that holds cold values. `#storage/tier-file` implements it on a disk, and
 * ../testing/memory-file.ts in memory.
 *
 * The file is an array of equal *slots*, each of which holds one segment. A read returns exactly the bytes that were
 * written. After any fault except a full disk, the file stops the process instead of returning.
 */

export interface TierPlace {
  /** Identifies the content, which never changes. No number is used twice. */
  readonly id: number;
  readonly slot: number;
}

/** A `done` function is never called synchronously. The buffer of a request must be left alone until that call. */
export interface TierFile {
  /** The capacity of a slot. */
  readonly segmentBytes: number;
  readonly maxSlots: number;
  /** The total duration of the blocking reads and writes. */
  readonly blockedMs: number;
  /** Writes bytes[0, length) and allocates the whole slot. `isWritten` is false if the disk is full. */
  write(
    place: TierPlace,
    bytes: Uint8Array,
    length: number,
    done: (isWritten: boolean) => void,
  ): void;
  writeNow(place: TierPlace, bytes: Uint8Array, length: number): boolean;
  /** Reads `length` bytes at `offset` of a segment into the start of `into`. */
  read(place: TierPlace, offset: number, length: number, into: Uint8Array, done: () => void): void;
  readNow(place: TierPlace, offset: number, length: number, into: Uint8Array): void;
  /** The time since the slowest unfinished request made progress; 0 if there is none. */
  oldestRequestMs(nowMs: number): number;
}
