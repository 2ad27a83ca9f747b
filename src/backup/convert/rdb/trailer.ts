/**
 * Classifies the bytes after the end of the RDB data, which a server ignores. Padding, a message from a tool, and the
 * end mark of a diskless transfer (`redis-cli --rdb -`) are harmless. Anything that could be data is not: a second RDB
 * file, the commands of an append-only file, or more bytes than a message has.
 */
import { latin1 } from '#base/bytes.ts';

/** The limit on bytes other than zeros. */
const MAX_BYTES = 256;
const DATA = /REDIS\d{4}|VALKEY\d{3}|\*\d+\r\n/;
/** Whitespace, and the 40 random digits that end a diskless transfer. */
const EXPECTED = /^([0-9a-f]{40})?\s*$/;

export class Trailer {
  length = 0;
  #text = '';

  /** Adds the next bytes. Returns false if the trailer could be data. */
  add(bytes: Uint8Array): boolean {
    this.length += bytes.length;
    const content = bytes.filter((byte) => byte !== 0);
    if (this.#text.length + content.length > MAX_BYTES) return false;
    this.#text += latin1(content);
    return !DATA.test(this.#text);
  }

  /** Describes the ignored bytes. Returns null if there is nothing to report. */
  describe(): string | null {
    return EXPECTED.test(this.#text) ? null : `${this.length} bytes after the end of the RDB data`;
  }
}
