/**
 * Allocates the buffers of new arena chunks, in groups while the arena grows quickly. V8 starts a full garbage
 * collection whenever buffers have grown by 64 MiB or less, but a whole group causes only one.
 *
 * A buffer that waits here is untouched, so it uses address space but almost no memory. It is still dropped when the
 * growth ends, because the kernel may back the allocator's header with a huge page.
 */

const MAX_AHEAD = 15;
/** Groups begin after this many buffers, because even a few keys can need a chunk for each kind of slab. */
const MIN_TAKEN = 4;
/** The growth has ended if no buffer was taken for this many ticks, which is a second on a busy member. */
const IDLE_TICKS = 100;

export class ChunkSupply {
  readonly #chunkBytes: number;
  readonly #ahead: ArrayBuffer[] = [];
  /** The number of buffers taken since the growth began. */
  #taken = 0;
  #idleTicks = 0;

  constructor(chunkBytes: number) {
    this.#chunkBytes = chunkBytes;
  }

  /** The number of buffers that are allocated and not taken yet. */
  get waiting(): number {
    return this.#ahead.length;
  }

  /** Returns a new buffer. Throws a `RangeError` if the system has no memory for it. */
  take(): ArrayBuffer {
    this.#idleTicks = 0;
    this.#taken++;
    return this.#ahead.pop() ?? this.#allocateGroup();
  }

  tick(): void {
    if (this.#taken > 0 && ++this.#idleTicks >= IDLE_TICKS) this.reset();
  }

  reset(): void {
    this.#taken = 0;
    this.#ahead.length = 0;
  }

  #allocateGroup(): ArrayBuffer {
    const buffer = new ArrayBuffer(this.#chunkBytes);
    const count = this.#taken < MIN_TAKEN ? 0 : Math.min(this.#taken >> 1, MAX_AHEAD);
    try {
      while (this.waiting < count) this.#ahead.push(new ArrayBuffer(this.#chunkBytes));
    } catch {
      // Address space is short, so leave the rest to allocations that are needed.
      this.reset();
    }
    return buffer;
  }
}
