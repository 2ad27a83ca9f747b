/**
 * Parses RESP2 replies from chunks in bounded memory. Client libraries buffer a whole reply, which can be gigabytes,
 * and do not distinguish a status from a string. This reader keeps only the start of a long string or array.
 */
import { fromLatin1, latin1 } from '#base/bytes.ts';
import { escapeBytes } from '#protocol/resp/escapes.ts';
import type { Reply } from './reply.ts';

export interface ReplyLimits {
  /** The number of bytes to keep of each string. */
  readonly stringBytes: number;
  /** Reading stops after this number of values. */
  readonly values: number;
  /** Reading stops after this number of kept bytes. */
  readonly keptBytes: number;
  /** Reading stops instead of discarding more than this number of bytes. */
  readonly skippedBytes: number;
}

/** Yields whenever it needs another chunk. */
type Parsing<Result> = Generator<null, Result, void>;

const LINE_FEED = 0x0a;
const CRLF_BYTES = 2;
const MAX_LINE_BYTES = 4096;
const MAX_DEPTH = 32;
const LINE_KINDS = { '+': 'status', '-': 'error', ':': 'integer' } as const;

export class ReplyReader {
  /** True if a reply was abandoned at a limit. The stream is then unusable. */
  isAbandoned = false;
  #reply: Parsing<Reply> | null = null;
  #chunk: Uint8Array = new Uint8Array();
  #left = { stringBytes: 0, values: 0, keptBytes: 0, skippedBytes: 0 };

  get hasUnreadBytes(): boolean {
    return this.#chunk.length > 0;
  }

  /** The earlier chunk must have no unread bytes. */
  feed(chunk: Uint8Array): void {
    this.#chunk = chunk;
  }

  /** Returns the next reply, or null if it continues in the next chunk. Throws if it is malformed. */
  read(limits: ReplyLimits): Reply | null {
    if (this.#reply === null) this.#left = { ...limits };
    this.#reply ??= this.#value(0);
    const { value } = this.#reply.next();
    if (value !== null) this.#reply = null;
    return value;
  }

  *#value(depth: number): Parsing<Reply> {
    const line = yield* this.#line();
    const [marker, rest] = [line[0], line.slice(1)];
    this.#left.values--;
    this.#left.keptBytes -= line.length;
    if (marker === '+' || marker === '-' || marker === ':') {
      return { kind: LINE_KINDS[marker], text: escapeBytes(fromLatin1(rest)) };
    }
    if (!/^[$*](?:-1|\d{1,15})$/.test(line)) throw new Error('the reply is not valid RESP2');
    if (rest === '-1') return { kind: 'nil' };
    return yield* marker === '$' ? this.#bulk(Number(rest)) : this.#array(Number(rest), depth);
  }

  *#array(length: number, depth: number): Parsing<Reply> {
    const items: Reply[] = [];
    while (items.length < length) {
      this.isAbandoned ||=
        this.#left.values <= 0 || this.#left.keptBytes <= 0 || depth >= MAX_DEPTH;
      if (this.isAbandoned) break;
      items.push(yield* this.#value(depth + 1));
    }
    return { kind: 'array', items, length };
  }

  *#bulk(length: number): Parsing<Reply> {
    const bytes = new Uint8Array(Math.min(length, this.#left.stringBytes));
    for (let at = 0; at < bytes.length;) {
      const part = yield* this.#take(bytes.length - at);
      bytes.set(part, at);
      at += part.length;
    }
    this.#left.keptBytes -= bytes.length;
    this.#left.skippedBytes -= length - bytes.length;
    if (this.#left.skippedBytes < 0) this.isAbandoned = true;
    else yield* this.#skip(length - bytes.length + CRLF_BYTES);
    return { kind: 'bulk', bytes, length };
  }

  *#line(): Parsing<string> {
    let line = '';
    for (let end = 0; end === 0;) {
      yield* this.#fill();
      end = this.#chunk.indexOf(LINE_FEED) + 1;
      const part = yield* this.#take(end || Infinity);
      line += latin1(part.subarray(0, MAX_LINE_BYTES - line.length));
    }
    return line.endsWith('\r\n') ? line.slice(0, -CRLF_BYTES) : `${line}... (truncated)`;
  }

  *#skip(count: number): Parsing<void> {
    for (let left = count; left > 0;) left -= (yield* this.#take(left)).length;
  }

  /** Consumes at least one byte. */
  *#take(maxBytes: number): Parsing<Uint8Array> {
    yield* this.#fill();
    const part = this.#chunk.subarray(0, maxBytes);
    this.#chunk = this.#chunk.subarray(part.length);
    return part;
  }

  *#fill(): Parsing<void> {
    while (this.#chunk.length === 0) yield null;
  }
}
