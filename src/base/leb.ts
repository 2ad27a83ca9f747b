/**
 * Reads and writes LEB128 integers from 0 to 2^53 - 1 in place. Each byte holds seven bits, least significant first,
 * and every byte except the last has its high bit set.
 */

export class LebReader {
  bytes: Uint8Array = new Uint8Array(0);
  /** The offset of the next integer. */
  at = 0;

  read(): number {
    const byte = this.bytes[this.at++];
    return byte < 0x80 ? byte : this.#readRest(byte & 0x7f);
  }

  /** Skips a length-prefixed byte string. */
  skip(): void {
    const length = this.read();
    this.at += length;
  }

  #readRest(low: number): number {
    let value = low;
    for (let scale = 0x80; ; scale *= 0x80) {
      const byte = this.bytes[this.at++];
      value += (byte & 0x7f) * scale;
      // Past the end of the array `byte` is undefined, which also ends the loop.
      if (!(byte >= 0x80)) return value;
    }
  }
}

/** Returns the encoded size of an integer in bytes. */
export function lebBytes(value: number): number {
  let count = 1;
  for (let rest = value; rest > 0x7f; rest = Math.floor(rest / 0x80)) count++;
  return count;
}

/** Writes `value` at `at` and returns the end offset. */
export function writeLeb(bytes: Uint8Array, at: number, value: number): number {
  let to = at;
  let rest = value;
  while (rest > 0x7f) {
    bytes[to++] = (rest & 0x7f) | 0x80;
    rest = Math.floor(rest / 0x80);
  }
  bytes[to++] = rest;
  return to;
}
