/**
 * Validates JSON (RFC 8259) and converts it to compact text: valid UTF-8 without whitespace or duplicate members, in
 * which equal strings have equal bytes. Numbers keep their spelling. Compact text is never longer than its source.
 */
import { latin1 } from '#base/bytes.ts';
import { allocate } from '#storage/json/buffers.ts';
import { JSON_ERRORS, JsonError } from '#storage/json/errors.ts';
import {
  type Budget,
  checkDepth,
  checkLimit,
  checkMembers,
  MAX_NUMBER_BYTES,
} from '#storage/json/limits.ts';
import { MemberStack } from './members.ts';
import { BACKSLASH, closingOf, COLON, COMMA, isOpening, OPEN_OBJECT, QUOTE } from './scan.ts';
import { ESCAPED_BYTES, sequenceLength, UNICODE_ESCAPE, writeCodePoint } from './strings.ts';

export interface JsonValue {
  readonly text: Uint8Array;
  /** The number of nested containers; 0 for a scalar. */
  readonly depth: number;
}

const END = -1;
const SPACE = 0x20;
const PLUS = 0x2b;
const MINUS = 0x2d;
const POINT = 0x2e;
const ZERO = 0x30;
const EXPONENT = 0x65;
/** A number is finite if it is at most this long and its exponent has at most two digits. */
const FINITE_BYTES = 200;
const LITERALS: ReadonlyMap<number, string> = new Map(
  ['true', 'false', 'null'].map((word) => [word.charCodeAt(0), word]),
);

export function parseJson(source: Uint8Array, budget: Budget): JsonValue {
  budget.charge(source.length);
  return new Parser(source, budget).parse();
}

function isDigit(byte: number): boolean {
  return byte >= ZERO && byte <= ZERO + 9;
}

class Parser {
  readonly #source: Uint8Array;
  readonly #out: Uint8Array;
  readonly #members: MemberStack;
  #at = 0;
  #length = 0;
  #depth = 0;

  constructor(source: Uint8Array, budget: Budget) {
    this.#source = source;
    this.#out = allocate(source.length);
    this.#members = new MemberStack(this.#out, budget);
  }

  parse(): JsonValue {
    this.#value(0);
    if (this.#nextToken() !== END) this.#fail('unexpected text after the value');
    return { text: this.#out.subarray(0, this.#length), depth: this.#depth };
  }

  #value(depth: number): void {
    const first = this.#nextToken();
    if (first === QUOTE) this.#string();
    else if (isOpening(first)) this.#container(first, depth + 1);
    else if (first === MINUS || isDigit(first)) this.#number();
    else this.#literal(LITERALS.get(first) ?? this.#fail('expected a value'));
  }

  #container(opening: number, depth: number): void {
    checkDepth(depth);
    this.#depth = Math.max(this.#depth, depth);
    const closing = closingOf(opening);
    const firstMember = this.#members.size;
    this.#copy();
    if (this.#nextToken() !== closing) {
      do {
        if (opening === OPEN_OBJECT) this.#name(firstMember);
        this.#value(depth);
        this.#nextToken();
      } while (this.#accept(COMMA));
    }
    if (opening === OPEN_OBJECT) this.#length = this.#members.close(firstMember, this.#length);
    if (!this.#accept(closing)) this.#fail(`expected ',' or '${String.fromCharCode(closing)}'`);
  }

  #name(firstMember: number): void {
    if (this.#nextToken() !== QUOTE) this.#fail('expected a member name in double quotes');
    this.#members.push(this.#length);
    checkMembers(this.#members.size - firstMember);
    this.#string();
    if (this.#nextToken() !== COLON) this.#fail("expected ':'");
    this.#copy();
  }

  #literal(word: string): void {
    for (let i = 0; i < word.length; i++) {
      if (!this.#accept(word.charCodeAt(i))) this.#fail(`expected ${word}`);
    }
  }

  #number(): void {
    const start = this.#at;
    let exponentDigits = 0;
    this.#accept(MINUS);
    if (!this.#accept(ZERO)) this.#digits();
    if (this.#accept(POINT)) this.#digits();
    if ((this.#peek() | SPACE) === EXPONENT) {
      this.#copy();
      if (!this.#accept(PLUS)) this.#accept(MINUS);
      exponentDigits = this.#digits();
    }
    if (exponentDigits <= 2 && this.#at - start <= FINITE_BYTES) return;
    checkLimit('the length of a number', this.#at - start, MAX_NUMBER_BYTES);
    const value = Number(latin1(this.#source, start, this.#at));
    if (!Number.isFinite(value)) this.#fail('the number is out of range');
  }

  #digits(): number {
    const start = this.#at;
    while (isDigit(this.#peek())) this.#copy();
    if (this.#at === start) this.#fail('expected a digit');
    return this.#at - start;
  }

  #string(): void {
    this.#copy();
    for (let byte = this.#copyAscii(); byte !== QUOTE; byte = this.#copyAscii()) {
      if (byte === END) this.#fail('the string has no closing quote');
      if (byte < SPACE) this.#fail('a control character must be escaped');
      if (byte === BACKSLASH) {
        this.#length = writeCodePoint(this.#out, this.#length, this.#escape());
        continue;
      }
      const length = sequenceLength(this.#source, this.#at);
      if (length === 0) this.#fail('the string is not valid UTF-8');
      for (let i = 0; i < length; i++) this.#copy();
    }
    this.#copy();
  }

  /** Copies the bytes of a string that need no further check, and returns the byte after them. */
  #copyAscii(): number {
    const source = this.#source;
    const out = this.#out;
    let at = this.#at;
    let length = this.#length;
    for (; at < source.length; at++) {
      const byte = source[at];
      if (byte === QUOTE || byte === BACKSLASH || byte < SPACE || byte > 0x7f) break;
      out[length++] = byte;
    }
    this.#at = at;
    this.#length = length;
    return this.#peek();
  }

  /** Reads an escape sequence, or a surrogate pair of two, and returns the code point. */
  #escape(): number {
    const unit = this.#codeUnit();
    if (unit < 0xd800 || unit > 0xdfff) return unit;
    const low = unit < 0xdc00 && this.#peek() === BACKSLASH ? this.#codeUnit() : 0;
    if (low < 0xdc00 || low > 0xdfff) this.#fail('unpaired surrogate');
    return 0x10000 + ((unit - 0xd800) << 10) + (low - 0xdc00);
  }

  #codeUnit(): number {
    const letter = this.#source[this.#at + 1];
    this.#at += 2;
    if (letter !== UNICODE_ESCAPE) {
      return ESCAPED_BYTES.get(letter) ?? this.#fail('unknown escape sequence');
    }
    let unit = 0;
    for (const end = this.#at + 4; this.#at < end; this.#at++) {
      const byte = this.#peek();
      const letterIndex = (byte | SPACE) - 0x61;
      if (isDigit(byte)) unit = unit * 16 + byte - ZERO;
      else if (letterIndex >= 0 && letterIndex < 6) unit = unit * 16 + 10 + letterIndex;
      else this.#fail('expected a hexadecimal digit');
    }
    return unit;
  }

  /** Skips whitespace and returns the next byte. */
  #nextToken(): number {
    for (; ; this.#at++) {
      const byte = this.#peek();
      if (byte !== SPACE && byte !== 0x0a && byte !== 0x0d && byte !== 0x09) return byte;
    }
  }

  #peek(): number {
    return this.#at < this.#source.length ? this.#source[this.#at] : END;
  }

  #accept(byte: number): boolean {
    if (this.#peek() !== byte) return false;
    this.#copy();
    return true;
  }

  #copy(): void {
    this.#out[this.#length++] = this.#source[this.#at++];
  }

  #fail(fault: string): never {
    throw new JsonError(JSON_ERRORS.text(fault, this.#at));
  }
}
