/**
 * Incrementally decodes requests (RESP arrays of bulk strings, and inline commands) from a byte stream.
 *
 * Complete commands are read in place from the caller's buffer, so the common case copies nothing. A fast path makes
 * one pass over the bytes and records only the argument offsets. Everything else (inline commands, large commands,
 * incomplete commands and errors) goes to a slow path, which remembers its progress. The received part of an incomplete
 * command is kept in the decoder's own buffer, so a large value that arrives in many reads is copied once (the buffer
 * doubles, up to the size that the value needs).
 *
 * Usage: call `feed(bytes, start, end)`, then call `next()` until it returns something other than 'command'. The fed
 * bytes must not change until `next()` has returned 'more' or `hold()` has been called.
 *
 * Limits and error texts are the same as in Redis (networking.c). After 'error', the decoder accepts no more input.
 */
import { discardLarge } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import { Arguments } from './arguments.ts';
import { ERRORS, PROTOCOL_ERRORS } from './errors.ts';
import { MEMORY_ERRORS } from './memory-errors.ts';
import { splitInline } from './inline.ts';
import { parseInt64 } from './number.ts';

export interface DecoderLimits {
  /** The maximum size of one argument (`proto-max-bulk-len`). */
  readonly bulkBytes: number;
  /** The maximum number of arguments in one command. */
  readonly argumentCount: number;
  /** The maximum size of one incomplete request (`client-query-buffer-limit`). */
  readonly requestBytes: number;
  /** The limits come from the member's memory budget, so more memory would raise them. */
  readonly isBudget?: boolean;
  /** A request that exceeds the budget is discarded as it arrives, and later requests are decoded. */
  readonly skipsLarge?: boolean;
}

export const DEFAULT_DECODER_LIMITS: DecoderLimits = {
  bulkBytes: 512 * 1024 * 1024,
  argumentCount: 2 ** 31 - 1,
  requestBytes: 1024 * 1024 * 1024,
};

/** Longest inline command or count line (Redis: PROTO_INLINE_MAX_SIZE). */
const LINE_BYTES = 64 * 1024;
/** Each argument counts this much toward the request limit besides its bytes: it takes memory even if it is empty. */
const ARGUMENT_BYTES = 16;
/**
 * Spare capacity after a large argument, for the rest of the read that completes it. Without it, a trailing `EX 60`
 * would double the buffer.
 */
const TRAILING_BYTES = 64 * 1024;
/** With more arguments to come, the buffer doubles. Fitting it to each one would take quadratic time. */
const TRAILING_ARGUMENTS = 6;
const UNAUTHENTICATED_ARGUMENTS = 10;
const UNAUTHENTICATED_BULK_BYTES = 16384;

const NONE = new Uint8Array(0);
const CR = 0x0d;
const LF = 0x0a;
const STAR = 0x2a;
const DOLLAR = 0x24;

const ZERO = 0x30;

/** The first two letters of the commands that call scripts and functions, and the index of their first key. */
const EV = 0x4556;
const FC = 0x4643;
const CAPITALS = 0xdfdf;
const SCRIPT_KEY = 3;

/** The fast path handles commands with at most this many arguments (two digits), each of at most this many bytes. */
const QUICK_ARGUMENTS = 99;
const QUICK_BULK_BYTES = 1_000_000;

/** Returned instead of an end offset if the fast path cannot decode the command. */
const NONE_QUICK = -1;
/** The maximum number of commands that the fast path reads in one pass. */
const MAX_READ_AHEAD = 16;
/**
 * The layout of one read-ahead command in `words`: its end offset, its argument count, and the start and end of each
 * argument.
 */
const END = 0;
const COUNT = 1;
const RANGES = 2;
/** The commands that the fast path read last, in `words[next, length)`. All decoders share this buffer. */
const ahead = {
  words: new Int32Array(MAX_READ_AHEAD * (RANGES + 2 * QUICK_ARGUMENTS)),
  length: 0,
  /** The offset of the next command in `words`. */
  next: 0,
  /** The decoder whose input, from its #at onward, these commands are. */
  owner: null as RequestDecoder | null,
};

/** A buffer larger than this is not kept for the few bytes that remain after a large request. */
const OVERSIZED_BYTES = 1024 * 1024;

/** No bulk length read yet. */
const UNKNOWN = -1;

export type Decoded = 'command' | 'more' | 'error' | 'skipped';

export class RequestDecoder {
  /** The command that `next()` found; valid until the next call. */
  readonly args = new Arguments();
  /** After 'error', the PROTOCOL_ERRORS text to reply with before closing. */
  error = '';
  /** The error is that a request exceeded `requestBytes`. */
  isOverLimit = false;
  /** After 'skipped', the error for the discarded request. */
  skipError = '';
  /** The current value of {@link DecoderLimits.requestBytes}. */
  requestBytes = 0;
  /** The rest of the current request is discarded as it arrives. */
  isSkipping = false;

  /** The input being parsed is #source[#commandStart, #end), and it is parsed up to #at. */
  #source: Uint8Array = NONE;
  #commandStart = 0;
  #at = 0;
  #end = 0;
  /** The offset at which the input starts in the caller's buffer. */
  #from = 0;
  /** The decoder's own buffer. It is the #source while #held is true. */
  #own: Uint8Array<ArrayBuffer> = NONE;
  #held = false;
  #limits: DecoderLimits;
  #authenticated = true;
  #quickArguments = 0;
  #quickBulkBytes = 0;
  /** The number of arguments of the current array that are still to be read. 0 between commands. */
  #missing = 0;
  #bulkLength = UNKNOWN;
  /**
   * The number of bytes after #at that are known not to end the line, so that a slowly arriving line is searched only
   * once.
   */
  #searched = 0;

  constructor(limits: DecoderLimits = DEFAULT_DECODER_LIMITS) {
    this.#limits = limits;
    this.setLimits(limits, true);
  }

  /** @param authenticated false until the client may send large requests (Redis: authRequired). */
  setLimits(limits: DecoderLimits, authenticated: boolean): void {
    this.#limits = limits;
    this.requestBytes = limits.requestBytes;
    this.#authenticated = authenticated;
    ahead.owner = null;
    const most = authenticated ? QUICK_ARGUMENTS : UNAUTHENTICATED_ARGUMENTS;
    const maxBytes = authenticated ? QUICK_BULK_BYTES : UNAUTHENTICATED_BULK_BYTES;
    this.#quickArguments = Math.min(most, limits.argumentCount);
    this.#quickBulkBytes = Math.min(maxBytes, limits.bulkBytes);
  }

  /** The size of the retained input: an incomplete request, or commands that have not been consumed yet. */
  get heldBytes(): number {
    return this.#end - this.#commandStart;
  }

  /**
   * The input bytes that are not part of a complete argument. While a command from the caller's buffer runs, this is
   * the size of that whole read.
   */
  get bufferedBytes(): number {
    return this.#end - (this.#held ? this.#at : this.#from);
  }

  get hasUnparsedInput(): boolean {
    return this.#at < this.#end;
  }

  /** Memory that the decoder holds, in bytes. */
  get memoryBytes(): number {
    return this.#own.length + this.args.rangeBytes;
  }

  /** The free capacity of the decoder's own buffer. */
  get freeBytes(): number {
    return this.#held ? this.#own.length - this.#end : 0;
  }

  /** The total size of the complete arguments of an incomplete request, in bytes. */
  get argumentBytes(): number {
    return this.#missing > 0 ? this.args.byteLength : 0;
  }

  /** Takes bytes[start, end) as the next input. */
  feed(bytes: Uint8Array, start: number, end: number): void {
    if (this.error !== '') return;
    ahead.owner = null;
    if (this.#end > this.#commandStart) {
      this.hold();
      this.#append(bytes, start, end);
      return;
    }
    if (this.#held) this.#release();
    this.#source = bytes;
    this.#from = start;
    this.#commandStart = start;
    this.#at = start;
    this.#end = end;
  }

  /** Copies the unconsumed input out of the caller's buffer, which the caller may then reuse. */
  hold(): void {
    if (!this.#held && this.#end > this.#commandStart) this.#keep();
  }

  /** Moves the unconsumed input into a new buffer of exactly its size. */
  #keep(): void {
    const start = this.#commandStart;
    const own = this.#source.slice(start, this.#end);
    ahead.owner = null;
    discardLarge(this.#own);
    this.#own = own;
    this.#source = own;
    this.#held = true;
    if (this.#missing > 0) this.args.rebase(own, -start);
    this.#at -= start;
    this.#end = own.length;
    this.#commandStart = 0;
  }

  /** Returns a copy of all input that was not returned as a command, and closes the decoder. */
  takeRest(): Uint8Array {
    const rest = this.#source.slice(this.#commandStart, this.#end);
    this.close();
    return rest;
  }

  /** Stops accepting input and discards any incomplete request. */
  close(): void {
    if (this.error === '') this.#fail('closed');
  }

  /**
   * Decodes the next command. 'command': {@link args} holds it. 'more': the input is used up. 'error': see
   * {@link error}.
   */
  next(): Decoded {
    const isRead = ahead.owner === this && ahead.next < ahead.length;
    if (!isRead && !this.#readAhead(1)) return this.#slowPath();
    const { words } = ahead;
    const at = ahead.next;
    const count = words[at + COUNT];
    const ranges = this.args.prepare(this.#source, count);
    for (let i = 0; i < count * 2; i++) ranges[i] = words[at + RANGES + i];
    ahead.next = at + RANGES + count * 2;
    this.#at = words[at + END];
    this.#commandStart = this.#at;
    return 'command';
  }

  /**
   * Stores the likely first key of each upcoming command in `into`, for at most `most` commands and at most 16. It
   * stops at the first command that is incomplete or large. No input is consumed, and {@link next} reuses the parsed
   * result. `into` is valid until `next` is called.
   * @param withNames puts the command's name before each key.
   */
  firstKeysAhead(into: Arguments, most: number, withNames = false): void {
    const source = this.#source;
    into.reset(source);
    if (!this.#readAhead(Math.min(most, MAX_READ_AHEAD))) return;
    const { words, length } = ahead;
    for (let at = 0; at < length;) {
      const count = words[at + COUNT];
      if (count > 1) {
        if (withNames) into.push(words[at + RANGES], words[at + RANGES + 1]);
        const key = at + RANGES + 2 * firstKeyOf(source, words[at + RANGES], count);
        into.push(words[key], words[key + 1]);
      }
      at += RANGES + count * 2;
    }
  }

  /** Runs the fast path on at most `most` commands. Returns false if it cannot decode the first. */
  #readAhead(most: number): boolean {
    // The slow path must finish a command that it has started. Otherwise its state would carry over to another command.
    if (this.#missing > 0 || this.#searched > 0) return false;
    let length = 0;
    for (let at = this.#at, left = most; left > 0; left--) {
      at = this.#fastPath(at, length);
      if (at === NONE_QUICK) break;
      length += RANGES + ahead.words[length + COUNT] * 2;
    }
    ahead.length = length;
    ahead.owner = this;
    ahead.next = 0;
    return length > 0;
  }

  /**
   * The fast path: parses one complete array of bulk strings with short, well-formed lengths, starting at `from`, into
   * the words at `to`. Returns its end offset, or {@link NONE_QUICK} for any other input.
   */
  #fastPath(from: number, to: number): number {
    const source = this.#source;
    const end = this.#end;
    let at = from;
    if (end - at < 4 || source[at] !== STAR) return NONE_QUICK;
    let count = source[at + 1] - ZERO;
    if (count < 1 || count > 9) return NONE_QUICK;
    at += 2;
    if (source[at] !== CR) {
      const digit = source[at] - ZERO;
      if (digit < 0 || digit > 9 || source[at + 1] !== CR) return NONE_QUICK;
      count = count * 10 + digit;
      at++;
    }
    at += 2;
    if (count > this.#quickArguments) return NONE_QUICK;
    const maxBytes = this.#quickBulkBytes;
    const { words } = ahead;
    for (let i = to + RANGES, last = i + count * 2; i < last; i += 2) {
      if (end - at < 4 || source[at] !== DOLLAR) return NONE_QUICK;
      let length = source[at + 1] - ZERO;
      if (length < 0 || length > 9) return NONE_QUICK;
      at += 2;
      if (source[at] !== CR) {
        if (length === 0) return NONE_QUICK;
        do {
          const digit = source[at] - ZERO;
          if (digit < 0 || digit > 9) return NONE_QUICK;
          length = length * 10 + digit;
          at++;
          if (length > maxBytes || at >= end) return NONE_QUICK;
        } while (source[at] !== CR);
      }
      at += 2;
      const stop = at + length;
      if (stop + 2 > end) return NONE_QUICK;
      words[i] = at;
      words[i + 1] = stop;
      at = stop + 2;
    }
    words[to + END] = at;
    words[to + COUNT] = count;
    return at;
  }

  #slowPath(): Decoded {
    if (this.error !== '') return 'error';
    for (;;) {
      if (this.#missing === 0) {
        this.#commandStart = this.#at;
        if (this.#at >= this.#end) {
          this.#release();
          return 'more';
        }
        const begun = this.#source[this.#at] === STAR ? this.#beginArray() : this.#inline();
        if (begun === 'again') continue;
        if (begun === 'more') return this.#suspend();
        if (begun !== 'array') return begun;
      }
      const read = this.#arguments();
      return read === 'more' ? this.#suspend() : read;
    }
  }

  /** Reads `*count`. Returns 'again' for an empty array and 'array' if arguments follow. */
  #beginArray(): Decoded | 'again' | 'array' {
    const lineEnd = this.#lineEnd();
    if (lineEnd < 0) {
      return this.#tooLong() ? this.#fail(PROTOCOL_ERRORS.multibulkCountTooBig) : 'more';
    }
    const count = parseInt64(this.#source, this.#at + 1, lineEnd);
    if (count === undefined || count > this.#limits.argumentCount) {
      return this.#fail(PROTOCOL_ERRORS.invalidMultibulk);
    }
    if (count > UNAUTHENTICATED_ARGUMENTS && !this.#authenticated) {
      return this.#fail(PROTOCOL_ERRORS.unauthenticatedMultibulk);
    }
    this.#at = lineEnd + 2;
    if (count <= 0) return 'again';
    this.args.reset(this.#source);
    this.#missing = Number(count);
    this.#bulkLength = UNKNOWN;
    return 'array';
  }

  /** Reads the arguments that are still missing. */
  #arguments(): Decoded {
    while (this.#missing > 0) {
      if (this.#bulkLength === UNKNOWN) {
        const read = this.#bulkHeader();
        if (read !== 'command') return read;
      }
      const end = this.#at + this.#bulkLength;
      if (end + 2 > this.#end) return 'more';
      if (!this.isSkipping) this.args.push(this.#at, end);
      this.#at = end + 2;
      this.#bulkLength = UNKNOWN;
      this.#missing--;
    }
    this.#commandStart = this.#at;
    if (!this.isSkipping) return 'command';
    this.isSkipping = false;
    return 'skipped';
  }

  /** Returns the error for exceeding {@link requestBytes}: `tooBig`, unless a lack of memory has lowered that limit. */
  limitError(tooBig: string): string {
    return this.requestBytes < this.#limits.requestBytes ? ERRORS.noMemoryForRequest : tooBig;
  }

  /** Begins to discard the current request. Returns false if the connection must close instead. */
  #skip(error: string): boolean {
    if (this.#limits.skipsLarge !== true || this.#missing === 0) return false;
    if (!this.isSkipping) this.skipError = error;
    this.isSkipping = true;
    this.args.reset(this.#source);
    return true;
  }

  /** Reads `$length`. Returns 'command' on success. */
  #bulkHeader(): Decoded {
    const lineEnd = this.#lineEnd();
    if (lineEnd < 0) {
      return this.#tooLong() ? this.#fail(PROTOCOL_ERRORS.bulkCountTooBig) : 'more';
    }
    const type = this.#source[this.#at];
    if (type !== DOLLAR) {
      return this.#fail(PROTOCOL_ERRORS.expectedDollar(String.fromCharCode(type)));
    }
    const length = parseInt64(this.#source, this.#at + 1, lineEnd);
    if (length === undefined || length < 0) return this.#fail(PROTOCOL_ERRORS.invalidBulk);
    const { bulkBytes } = this.#limits;
    if (length > bulkBytes) {
      const fitsRedis =
        this.#limits.isBudget === true &&
        this.#authenticated &&
        length <= DEFAULT_DECODER_LIMITS.bulkBytes;
      if (!fitsRedis) return this.#fail(PROTOCOL_ERRORS.invalidBulk);
      const error = MEMORY_ERRORS.argument(bulkBytes);
      if (!this.#skip(error)) return this.#fail(error);
    }
    if (length > UNAUTHENTICATED_BULK_BYTES && !this.#authenticated) {
      return this.#fail(PROTOCOL_ERRORS.unauthenticatedBulk);
    }
    this.#at = lineEnd + 2;
    this.#bulkLength = Number(length);
    return 'command';
  }

  /** Reads an inline command. Returns 'again' if the line is empty. */
  #inline(): Decoded | 'again' {
    const newline = this.#newline();
    if (newline < 0) {
      return this.#tooLong() ? this.#fail(PROTOCOL_ERRORS.inlineTooBig) : 'more';
    }
    let end = newline;
    if (end > this.#at && this.#source[end - 1] === CR) end--;
    if (!splitInline(this.#source, this.#at, end, this.args)) {
      return this.#fail(PROTOCOL_ERRORS.unbalancedQuotes);
    }
    this.#searched = 0;
    this.#at = newline + 1;
    this.#commandStart = this.#at;
    return this.args.count === 0 ? 'again' : 'command';
  }

  /**
   * Returns the offset of the LF that ends the inline line at #at, or -1 if it has not arrived. As in Redis, a zero
   * byte hides the LF.
   */
  #newline(): number {
    const source = this.#source;
    const end = this.#end;
    let at = this.#at + this.#searched;
    while (at < end && source[at] !== LF && source[at] !== 0) at++;
    this.#searched = at - this.#at;
    return at < end && source[at] === LF ? at : -1;
  }

  /** Returns the offset of the CR that ends the line at #at, or -1 until both the CR and the next byte have arrived. */
  #lineEnd(): number {
    const source = this.#source;
    const last = Math.min(this.#end - 1, this.#at + LINE_BYTES);
    for (let at = this.#at + this.#searched; at < last; at++) {
      if (source[at] === CR) {
        this.#searched = 0;
        return at;
      }
    }
    this.#searched = Math.max(0, last - this.#at);
    return -1;
  }

  #tooLong(): boolean {
    return this.#end - this.#at > LINE_BYTES;
  }

  #fail(error: string): 'error' {
    this.error = error;
    ahead.owner = null;
    this.#missing = 0;
    this.#searched = 0;
    this.#at = this.#end;
    this.#commandStart = this.#end;
    this.#release();
    return 'error';
  }

  /** Handles input that ends inside a command by retaining the partial command. */
  #suspend(): Decoded {
    const begun = this.#missing > 0;
    // An argument counts toward the limit in full as soon as its length is known.
    const announced = begun ? this.#at - this.#commandStart + this.#bulkLength : 0;
    const bytes =
      Math.max(this.heldBytes, announced) + (begun ? this.args.count * ARGUMENT_BYTES : 0);
    if (bytes > this.requestBytes) {
      const error = this.limitError(PROTOCOL_ERRORS.requestTooBig);
      this.isOverLimit = !this.#skip(error);
      if (this.isOverLimit) return this.#fail(error);
    }
    if (this.isSkipping) {
      const count = Math.max(0, Math.min(this.#bulkLength, this.#end - this.#at));
      this.#bulkLength -= count;
      this.#at += count;
      this.#commandStart = this.#at;
    }
    if (this.#held) this.trim();
    else this.#keep();
    return 'more';
  }

  /** Frees most of a large buffer whose requests have been consumed. {@link args} becomes invalid. */
  trim(keptBytes = OVERSIZED_BYTES): void {
    if (this.#own.length <= keptBytes || this.heldBytes >= this.#own.length / 4) return;
    if (this.#missing === 0) this.args.reset(NONE);
    this.#keep();
  }

  /** Appends to the decoder's own buffer, which holds the unconsumed input. */
  #append(bytes: Uint8Array, start: number, end: number): void {
    invariant(this.#held, 'unconsumed input is held');
    const kept = this.#end - this.#commandStart;
    const need = kept + end - start;
    if (this.#end + end - start > this.#own.length) this.#ensureCapacity(kept, need);
    this.#own.set(bytes.subarray(start, end), this.#end);
    this.#end += end - start;
  }

  /** Moves the `kept` bytes to the front of a buffer with a capacity of at least `need`. */
  #ensureCapacity(kept: number, need: number): void {
    const start = this.#commandStart;
    let target = this.#own;
    if (need > this.#own.length) {
      const trailing = this.#bulkLength > QUICK_BULK_BYTES ? TRAILING_BYTES : 0;
      const wanted = this.#at - start + Math.max(this.#bulkLength, 0) + 2 + trailing;
      const { requestBytes } = this;
      // Only a waiting pipeline can exceed the limit of one request. Unread pushes can stop it within a command.
      const isWaiting = (this.#missing === 0 ? need : kept) > requestBytes;
      const maxBytes = isWaiting ? Math.ceil(need * 1.5) : requestBytes;
      let capacity = Math.max(need, Math.min(this.#own.length * 2, maxBytes));
      if (need <= wanted && this.#missing <= TRAILING_ARGUMENTS)
        capacity = Math.min(capacity, wanted);
      target = new Uint8Array(capacity);
      target.set(this.#own.subarray(start, this.#end));
      discardLarge(this.#own);
    } else {
      target.copyWithin(0, start, this.#end);
    }
    this.#own = target;
    this.#source = target;
    if (this.#missing > 0) this.args.rebase(target, -start);
    this.#at -= start;
    this.#commandStart = 0;
    this.#end = kept;
  }

  /** Drops the fully consumed input, together with the arguments of the last command. */
  #release(): void {
    if (this.#held) {
      this.args.reset(NONE);
      discardLarge(this.#own);
    }
    this.#own = NONE;
    this.#source = NONE;
    this.#held = false;
    this.#from = 0;
    this.#commandStart = 0;
    this.#at = 0;
    this.#end = 0;
  }
}

/** Returns the index of the likely first key: 3 for EVAL, FCALL and their variants, otherwise 1. */
function firstKeyOf(bytes: Uint8Array, nameAt: number, count: number): number {
  if (count <= SCRIPT_KEY) return 1;
  const begun = ((bytes[nameAt] << 8) | bytes[nameAt + 1]) & CAPITALS;
  return begun === EV || begun === FC ? SCRIPT_KEY : 1;
}
