/** LEB128 integers from 0 to 2^53 - 1 in place: seven bits a byte, the lowest first, all but the last byte marked. */

export class LebReader {
  bytes: Uint8Array = new Uint8Array(0);
  /** Where the next one is. */
  at = 0;

  read(): number {
    const byte = this.bytes[this.at++];
    return byte < 0x80 ? byte : this.#readOn(byte & 0x7f);
  }

  /** Passes a byte string: its length, and so many bytes. */
  skip(): void {
    const length = this.read();
    this.at += length;
  }

  #readOn(low: number): number {
    let value = low;
    for (let scale = 0x80; ; scale *= 0x80) {
      const byte = this.bytes[this.at++];
      value += (byte & 0x7f) * scale;
      // past the end there is nothing
      if (!(byte >= 0x80)) return value;
    }
  }
}

/** How many bytes an integer takes. */
export function lebBytes(value: number): number {
  let count = 1;
  for (let rest = value; rest > 0x7f; rest = Math.floor(rest / 0x80)) count++;
  return count;
}

/** Writes it at `at`; returns where it ends. */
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
