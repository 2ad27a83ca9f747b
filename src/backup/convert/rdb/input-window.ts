/**
 * The bytes of an RDB file that have come and were not read yet, in one stretch. They come in pieces of any size.
 *
 * Invariant: it grows with what has come, never because of a length that was only read.
 */
import { discardLarge } from '#base/bytes.ts';
import { Crc64 } from '#node/rdb/crc64.ts';
import { RdbInput } from '#node/rdb/input.ts';

const LEAST_BYTES = 256 * 1024;
/** A larger one is for a value of its own size, and goes with it. */
const KEPT_BYTES = 16 * 1024 * 1024;

export class RdbWindow {
  #bytes = new Uint8Array(LEAST_BYTES);
  /** Stands at the first byte that was not read. */
  readonly input = new RdbInput(this.#bytes, 0, 0);
  /** Of all that was read, up to where {@link sum} was called. */
  readonly crc = new Crc64();
  /** Where in the file the first byte of the stretch stands. */
  #offset = 0;
  #summedTo = 0;

  /** Where in the file the byte at `at` stands. */
  offsetOf(at: number): number {
    return this.#offset + at;
  }

  /** Takes a copy of the next bytes of the file. */
  add(piece: Uint8Array): void {
    const { input } = this;
    if (input.end + piece.length > this.#bytes.length) this.#makeRoom(piece.length);
    const bytes = this.#bytes;
    bytes.set(piece, input.end);
    input.end += piece.length;
  }

  /** Takes what was read into the checksum. */
  sum(): void {
    const { at } = this.input;
    this.crc.add(this.#bytes, this.#summedTo, at);
    this.#summedTo = at;
  }

  /** Moves what is left to the front, where there is room for `count` bytes more. */
  #makeRoom(count: number): void {
    this.sum();
    const { input } = this;
    const { at, end } = input;
    const old = this.#bytes;
    const need = end - at + count;
    const isTooLarge = old.length > KEPT_BYTES && need < KEPT_BYTES / 2;
    // when more than half of it is left, moving that would be too much for what it gives
    if (need > old.length / 2 || isTooLarge) {
      const grown = new Uint8Array(Math.max(LEAST_BYTES, need * 2));
      grown.set(old.subarray(at, end));
      discardLarge(old);
      this.#bytes = grown;
    } else {
      old.copyWithin(0, at, end);
    }
    this.#offset += at;
    this.#summedTo = 0;
    input.bytes = this.#bytes;
    input.view = new DataView(this.#bytes.buffer);
    input.at = 0;
    input.end = end - at;
  }
}
