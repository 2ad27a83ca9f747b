/**
 * Tracks which slots of the tier file are free, and how far the file may grow.
 *
 * Compaction needs space before it can free any. The file therefore keeps {@link RESERVED_SLOTS} free slots that the
 * disk has already allocated, and that a full disk cannot take away.
 */

export const RESERVED_SLOTS = 2;

export class Slots {
  /** A write found the disk full, and no later one has allocated space. */
  isDiskFull = false;
  readonly #maxSlots: number;
  /** Allocated slots without a segment. */
  readonly #free: number[] = [];
  /** Slots below `#end` whose write failed. */
  readonly #unallocated: number[] = [];
  #end = 0;

  constructor(maxSlots: number) {
    this.#maxSlots = maxSlots;
  }

  /** The number of slots that {@link take} can still return. */
  get available(): number {
    return this.#free.length + (this.isDiskFull ? 0 : this.#growable);
  }

  /** The number of slots that the file has on disk or is writing. */
  get allocated(): number {
    return this.#end - this.#unallocated.length;
  }

  get lacksReserve(): boolean {
    return this.#free.length < RESERVED_SLOTS;
  }

  /** Returns a slot for a segment, or -1 if there is none. */
  take(): number {
    const grows = this.#free.length <= RESERVED_SLOTS && !this.isDiskFull;
    const slot = grows ? this.takeUnallocated() : -1;
    return slot === -1 ? (this.#free.pop() ?? -1) : slot;
  }

  /** Returns a slot whose write will enlarge the file, or -1 if the file has its largest size. */
  takeUnallocated(): number {
    if (this.#growable === 0) return -1;
    return this.#unallocated.pop() ?? this.#end++;
  }

  free(slot: number): void {
    this.#free.push(slot);
  }

  /** Takes back a slot whose write found the disk full. */
  failed(slot: number): void {
    this.#unallocated.push(slot);
    this.isDiskFull = true;
  }

  get #growable(): number {
    return this.#maxSlots - this.allocated;
  }
}
