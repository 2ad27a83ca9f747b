/** Parses RESP2 replies from Latin-1 text, without a promise or a buffer for each value. */

/** Integers are strings too, so that they keep all 64 bits. */
export type Value = string | null | Value[];

/** An error reply outside an array. */
export class Refusal {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }

  /** The error prefix, such as `ERR` or `MOVED`. */
  get code(): string {
    return this.text.split(' ', 1)[0];
  }
}

const MAX_LINE_BYTES = 1024 * 1024;
const MAX_DEPTH = 32;
const CRLF_BYTES = 2;
const MAX_DIGITS = 15;
const ZERO = 0x30;
const INVALID = 'the reply is not valid RESP2';

/** Returns -1 for a null. */
function lengthAt(text: string, start: number, end: number): number {
  if (end === start || end - start > MAX_DIGITS) throw new Error(INVALID);
  let length = 0;
  for (let at = start; at < end; at++) {
    const digit = text.charCodeAt(at) - ZERO;
    if (digit >= 0 && digit <= 9) length = 10 * length + digit;
    else if (text.slice(start, end) === '-1') return -1;
    else throw new Error(INVALID);
  }
  return length;
}

export class ReplyParser {
  readonly #onReply: (reply: Value | Refusal) => void;
  /** The arrays that still lack items, outermost first. */
  readonly #open: { readonly items: Value[]; readonly length: number }[] = [];
  #text = '';
  /** Parsing waits for this length, so that a long string is joined only once. */
  #neededBytes = 0;

  constructor(onReply: (reply: Value | Refusal) => void) {
    this.#onReply = onReply;
  }

  /** Throws if the text is malformed. */
  feed(chunk: string): void {
    this.#text += chunk;
    if (this.#text.length < this.#neededBytes) return;
    this.#neededBytes = 0;
    const text = this.#text;
    let at = 0;
    for (let next = this.#parse(text, at); next > at; next = this.#parse(text, at)) at = next;
    this.#text = text.slice(at);
  }

  /** Returns the position after the value or array header at `at`, or `at` if it is incomplete. */
  #parse(text: string, at: number): number {
    const end = text.indexOf('\r\n', at);
    if (end < 0) {
      if (text.length - at > MAX_LINE_BYTES) throw new Error(INVALID);
      return at;
    }
    const marker = text[at];
    const next = end + CRLF_BYTES;
    if (marker === '-' && this.#open.length === 0)
      this.#onReply(new Refusal(text.slice(at + 1, end)));
    else if (marker === '+' || marker === ':' || marker === '-') this.#add(text.slice(at + 1, end));
    else {
      if (marker !== '$' && marker !== '*') throw new Error(INVALID);
      const length = lengthAt(text, at + 1, end);
      if (length === -1) this.#add(null);
      else if (marker === '*') this.#openArray(length);
      else if (next + length + CRLF_BYTES > text.length) {
        this.#neededBytes = next + length + CRLF_BYTES - at;
        return at;
      } else {
        this.#add(text.slice(next, next + length));
        return next + length + CRLF_BYTES;
      }
    }
    return next;
  }

  #openArray(length: number): void {
    if (this.#open.length === MAX_DEPTH) throw new Error(INVALID);
    if (length === 0) this.#add([]);
    else this.#open.push({ items: [], length });
  }

  #add(value: Value): void {
    const parent = this.#open.at(-1);
    if (parent === undefined) this.#onReply(value);
    else if (parent.items.push(value) === parent.length) {
      this.#open.pop();
      this.#add(parent.items);
    }
  }
}
