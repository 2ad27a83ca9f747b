/**
 * Keeps the received but unparsed bytes of an RDB file in one contiguous buffer. Chunks may have any size.
 *
 * Invariant: the buffer grows only with received bytes, never because of a length declared in the file.
 */
import { discardLarge } from '#base/bytes.ts';
import { Crc64 } from '#storage/rdb/crc64.ts';
import { RdbInput } from '#storage/rdb/input.ts';

const MIN_BYTES = 256 * 1024;
/** A buffer larger than this is released once the large value that needed it has been read. */
const KEPT_BYTES = 16 * 1024 * 1024;

export class RdbWindow {
  #bytes = new Uint8Array(MIN_BYTES);
  /** Positioned at the first unparsed byte. */
  readonly input = new RdbInput(this.#bytes, 0, 0);
  /** The checksum of all bytes parsed before the last call to {@link updateChecksum}. */
  readonly crc = new Crc64();
  /** The file offset of the first byte in the buffer. */
  #offset = 0;
  #summedTo = 0;

  /** Converts a buffer position to a file offset. */
  offsetOf(at: number): number {
    return this.#offset + at;
  }

  /** Copies the next chunk of the file into the buffer. */
  add(piece: Uint8Array): void {
    const { input } = this;
    if (input.end + piece.length > this.#bytes.length) this.#reserve(piece.length);
    const bytes = this.#bytes;
    bytes.set(piece, input.end);
    input.end += piece.length;
  }

  /** Adds the bytes parsed so far to the checksum. */
  updateChecksum(): void {
    const { at } = this.input;
    this.crc.add(this.#bytes, this.#summedTo, at);
    this.#summedTo = at;
  }

  /** Moves the unparsed bytes to the front of a buffer that has space for `count` more bytes. */
  #reserve(count: number): void {
    this.updateChecksum();
    const { input } = this;
    const { at, end } = input;
    const old = this.#bytes;
    const need = end - at + count;
    const isTooLarge = old.length > KEPT_BYTES && need < KEPT_BYTES / 2;
    // If the buffer would remain more than half full, compacting it in place frees too little for the cost.
    if (need > old.length / 2 || isTooLarge) {
      const grown = new Uint8Array(Math.max(MIN_BYTES, need * 2));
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
