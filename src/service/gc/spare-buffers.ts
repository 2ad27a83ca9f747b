/**
 * Reuses the large buffers of a bulk transfer, because the kernel must map and zero every page of a new one. The spare
 * buffers are held weakly, so the first full garbage collection after the transfer frees them.
 */

export class SpareBuffers {
  readonly #allocate: () => Uint8Array;
  readonly #spares: WeakRef<Uint8Array>[] = [];

  constructor(allocate: () => Uint8Array) {
    this.#allocate = allocate;
  }

  /** Returns a buffer with undefined content. */
  take(): Uint8Array {
    for (let spare = this.#spares.pop(); spare !== undefined; spare = this.#spares.pop()) {
      const buffer = spare.deref();
      if (buffer !== undefined) return buffer;
    }
    return this.#allocate();
  }

  /** Accepts a buffer from {@link take} that nothing reads or writes any more. */
  give(buffer: Uint8Array): void {
    this.#spares.push(new WeakRef(buffer));
  }
}
