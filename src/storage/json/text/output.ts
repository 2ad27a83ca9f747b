/** Collects JSON text up to a size limit. */
import { allocate, NO_BYTES } from '#storage/json/buffers.ts';
import { checkAmount, MAX_DOCUMENT_BYTES } from '#storage/json/limits.ts';

const MIN_BYTES = 128;
/** A loop copies fewer bytes than this faster than a view does. */
const SHORT_BYTES = 32;

export class TextOutput {
  #bytes = NO_BYTES;
  #length = 0;
  readonly #maxBytes: number;

  constructor(maxBytes = MAX_DOCUMENT_BYTES) {
    this.#maxBytes = maxBytes;
  }

  get text(): Uint8Array {
    return this.#bytes.subarray(0, this.#length);
  }

  byte(byte: number): void {
    this.reserve(1);
    this.#bytes[this.#length++] = byte;
  }

  write(source: Uint8Array, start = 0, end = source.length): void {
    this.reserve(end - start);
    if (end - start < SHORT_BYTES) {
      for (let at = start; at < end; at++) this.#bytes[this.#length++] = source[at];
      return;
    }
    this.#bytes.set(source.subarray(start, end), this.#length);
    this.#length += end - start;
  }

  /** Ensures capacity for `count` more bytes. */
  reserve(count: number): void {
    const needed = this.#length + count;
    if (needed <= this.#bytes.length) return;
    checkAmount('the size of the JSON text in bytes', needed, this.#maxBytes);
    const wanted = Math.max(needed + MIN_BYTES, 2 * this.#bytes.length);
    const grown = allocate(Math.min(wanted, this.#maxBytes));
    grown.set(this.#bytes);
    this.#bytes = grown;
  }
}
