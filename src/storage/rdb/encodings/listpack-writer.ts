/** Writes a listpack, the sequence of strings and integers in which Redis stores small collections and stream nodes. */
import type { ByteRange } from '#base/byte-range.ts';
import { ByteWriter } from '#base/bytes.ts';

const HEADER_BYTES = 6;
const END = 0xff;
/** The count in the header of a listpack that has at least this many entries. */
const UNCOUNTED = 0xffff;
/** The maximum entry length for each size of the trailing length field, as in Redis 7.2 (see listpack.ts). */
const MAX_ENTRY_LENGTHS = [0, 127, 16382, 2097150, 268435454];
const INT64 = 0xf4;

export class ListpackWriter {
  readonly #out = new ByteWriter(4096);
  #count = 0;

  constructor() {
    this.clear();
  }

  get length(): number {
    return this.#out.length;
  }

  clear(): void {
    this.#out.clear();
    this.#out.uint32(0);
    this.#out.uint16(0);
    this.#count = 0;
  }

  integer(value: bigint): void {
    const out = this.#out;
    if (value >= 0n && value < 128n) {
      out.uint8(Number(value));
      this.#end(1);
      return;
    }
    out.uint8(INT64);
    out.bigInt64(BigInt.asIntN(64, value));
    this.#end(9);
  }

  string({ view, start, end }: ByteRange): void {
    const out = this.#out;
    const before = out.length;
    const length = end - start;
    if (length < 64) {
      out.uint8(0x80 | length);
    } else if (length < 4096) {
      out.uint8(0xe0 | (length >>> 8));
      out.uint8(length & 0xff);
    } else {
      out.uint8(0xf0);
      out.uint32(length);
    }
    out.view(view, start, end);
    this.#end(out.length - before);
  }

  /** Returns the complete listpack, which is valid until the next call. */
  finish(): ByteWriter {
    const out = this.#out;
    out.uint8(END);
    out.setUint32(0, out.length);
    const count = Math.min(this.#count, UNCOUNTED);
    out.bytes[HEADER_BYTES - 2] = count & 0xff;
    out.bytes[HEADER_BYTES - 1] = count >>> 8;
    return out;
  }

  /** Ends an entry with its length, encoded with seven bits per byte so that it can be read backward. */
  #end(length: number): void {
    let count = 1;
    while (count < 5 && length > MAX_ENTRY_LENGTHS[count]) count++;
    for (let i = count - 1; i >= 0; i--) {
      this.#out.uint8(((length >>> (7 * i)) & 0x7f) | (i === count - 1 ? 0 : 0x80));
    }
    this.#count++;
  }
}
