/** Parses one command of a replication stream in place, so that the caller can forward its bytes and count them. */
import { Arguments } from '#protocol/resp/arguments.ts';
import { invalidStream } from './stops.ts';

export const INCOMPLETE = -1;
const [ASTERISK, DOLLAR, ZERO, CR] = Buffer.from('*$0\r');
const CRLF_BYTES = 2;

export class CommandParser {
  readonly args = new Arguments();
  #at = 0;

  /** Returns the end of the command at `start`, or INCOMPLETE. */
  parse(bytes: Uint8Array, start: number, end: number): number {
    this.args.reset(bytes);
    this.#at = start;
    const count = this.#length(ASTERISK, end);
    if (count === INCOMPLETE) return INCOMPLETE;
    if (count === 0) throw invalidStream();
    for (let i = 0; i < count; i++) {
      const length = this.#length(DOLLAR, end);
      const last = this.#at + length;
      if (length === INCOMPLETE || last + CRLF_BYTES > end) return INCOMPLETE;
      if (bytes[last] !== CR) throw invalidStream();
      this.args.push(this.#at, last);
      this.#at = last + CRLF_BYTES;
    }
    return this.#at;
  }

  #length(marker: number, end: number): number {
    const { bytes } = this.args;
    if (this.#at < end && bytes[this.#at] !== marker) throw invalidStream();
    for (let at = this.#at + 1, length = 0; at + CRLF_BYTES <= end; at++) {
      if (bytes[at] === CR) {
        this.#at = at + CRLF_BYTES;
        return length;
      }
      const digit = bytes[at] - ZERO;
      if (digit < 0 || digit > 9) throw invalidStream();
      length = length * 10 + digit;
    }
    return INCOMPLETE;
  }
}
