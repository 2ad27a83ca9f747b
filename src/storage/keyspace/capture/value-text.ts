/**
 * Writes a value as it appears in an event: a string unchanged, and a document or collection as JSON. If any element is
 * not valid UTF-8, all elements of the collection are in base64.
 */
import type { ByteRange } from '#base/byte-range.ts';
import type { ByteWriter } from '#base/bytes.ts';
import { JsonDocument } from '#storage/json/document/document.ts';
import { Budget } from '#storage/json/limits.ts';
import {
  FIELD_PREFIX_BYTES,
  TYPE_BLOOM,
  TYPE_HASH,
  TYPE_JSON,
  TYPE_SORTED_SET,
  TYPE_STREAM,
  TYPE_STRING,
  type ValueType,
} from '#storage/keyspace/record.ts';
import { DECLARATIONS } from '#storage/keyspace/types/declarations.ts';
import type { ElementVisitor } from '#storage/keyspace/types/element-visitor.ts';
import type { KeyspaceParts } from './parts.ts';

/** `size`, `type` and `emptied` are the reasons for omitting a value. */
export type ValueForm = 'plain' | 'base64' | 'size' | 'type' | 'emptied';

const BASE64 = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';
const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const COMMA = 0x2c;
const COLON = 0x3a;
const EQUALS = 0x3d;
/** An element takes at least its quotes and a separator. */
const MIN_ELEMENT_BYTES = 3;
/** A value whose text fits needs at most this multiple of the limit in memory, plus the constant. */
const MEMORY_FACTOR = 32;
const MEMORY_BYTES = 4096;

export class ValueText implements ElementVisitor {
  readonly #parts: KeyspaceParts;
  readonly #out: ByteWriter;
  #form: ValueForm = 'plain';
  /** An element has ended the attempt, so that the remaining ones are skipped. */
  #hasFailed = false;
  #maxLength = 0;
  #isTimed = false;

  constructor(parts: KeyspaceParts, out: ByteWriter) {
    this.#parts = parts;
    this.#out = out;
  }

  /** Appends the value of the key located last, unless it exceeds `maxBytes`. A cold value is loaded. */
  write(type: ValueType, maxBytes: number): ValueForm {
    const { store } = this.#parts;
    if (type === TYPE_STREAM || type === TYPE_BLOOM) return 'type';
    const maxMemoryBytes = MEMORY_FACTOR * maxBytes + MEMORY_BYTES;
    const isCostly = type === TYPE_JSON || store.stubs.isStub(store.record);
    if (isCostly && store.memory.ofLoaded(store.record) > maxMemoryBytes) return 'size';
    const record = store.loadLocated();
    const out = this.#out;
    const start = out.length;
    this.#maxLength = start + maxBytes;
    this.#form = 'plain';
    store.reader.read(record, store.index.heap);
    if (type === TYPE_STRING) this.addString(store.reader.value);
    else if (type === TYPE_JSON) this.#writeDocument(record);
    else this.#writeCollection(record, start, maxBytes);
    if (out.length > this.#maxLength) this.#form = 'size';
    if (this.#isOmitted) out.length = start;
    return this.#form;
  }

  get #isOmitted(): boolean {
    return this.#form === 'size';
  }

  #writeDocument(record: number): void {
    const pages = this.#parts.documents.pagesOf(record);
    const document = new JsonDocument(pages, new Budget(Infinity));
    this.#out.raw(document.text(document.root));
  }

  #writeCollection(record: number, start: number, maxBytes: number): void {
    const { reader, records } = this.#parts.store;
    const { type } = reader;
    if (type === TYPE_STRING) return;
    if (reader.values.size(type, records.rootOf(record)) * MIN_ELEMENT_BYTES > maxBytes) {
      this.#form = 'size';
      return;
    }
    const out = this.#out;
    const isObject = type === TYPE_HASH || type === TYPE_SORTED_SET;
    this.#isTimed = records.isTimed(record);
    do {
      this.#hasFailed = false;
      out.length = start;
      this.#ascii(isObject ? '{' : '[');
      DECLARATIONS[type].visitElements(reader, this);
    } while (this.#needsBase64);
    if (out.bytes[out.length - 1] === COMMA) out.length--;
    this.#ascii(isObject ? '}' : ']');
  }

  get #needsBase64(): boolean {
    return this.#hasFailed && this.#form === 'base64';
  }

  addString({ view, start, end }: ByteRange): void {
    if (this.#fits(end - start)) this.#out.view(view, start, end);
  }

  addSize(): void {
    // JSON has no sizes.
  }

  addField(field: ByteRange, value: ByteRange): void {
    if (this.#isTimed) {
      const expiresAtMs = value.view.getFloat64(value.start, true);
      if (expiresAtMs !== 0 && expiresAtMs < this.#parts.store.nowMs) return;
    }
    this.#element(field, 0, COLON);
    this.#element(value, this.#isTimed ? FIELD_PREFIX_BYTES : 0, COMMA);
  }

  addMember(member: ByteRange): void {
    this.#element(member, 0, COMMA);
  }

  addScored(score: number, member: ByteRange): void {
    this.#element(member, 0, COLON);
    if (this.#hasFailed) return;
    if (Number.isFinite(score)) this.#ascii(String(score));
    else this.#ascii(score > 0 ? '"inf"' : '"-inf"');
    this.#out.uint8(COMMA);
  }

  addElement(_index: number, element: ByteRange): void {
    this.#element(element, 0, COMMA);
  }

  addPart(): void {
    // Only streams have parts.
  }

  #fits(bytes: number): boolean {
    if (this.#out.length + bytes <= this.#maxLength) return true;
    this.#form = 'size';
    this.#hasFailed = true;
    return false;
  }

  #element({ bytes, start, end }: ByteRange, skipped: number, separator: number): void {
    if (this.#hasFailed || !this.#fits(end - start - skipped)) return;
    const out = this.#out;
    out.uint8(QUOTE);
    if (this.#form === 'base64') this.#base64(bytes, start + skipped, end);
    else this.#escaped(bytes, start + skipped, end);
    out.uint8(QUOTE);
    out.uint8(separator);
  }

  #escaped(bytes: Uint8Array, start: number, end: number): void {
    const out = this.#out;
    for (let at = start; at < end; at++) {
      const byte = bytes[at];
      if (byte >= 0x80) {
        const length = sequenceLength(bytes, at, end);
        if (length === 0) {
          this.#form = 'base64';
          this.#hasFailed = true;
          return;
        }
        out.raw(bytes, at, at + length);
        at += length - 1;
      } else if (byte < 0x20) {
        this.#ascii(`\\u${byte.toString(16).padStart(4, '0')}`);
      } else {
        if (byte === QUOTE || byte === BACKSLASH) out.uint8(BACKSLASH);
        out.uint8(byte);
      }
    }
  }

  #base64(bytes: Uint8Array, start: number, end: number): void {
    for (let at = start; at < end; at += 3) {
      const count = Math.min(3, end - at);
      let bits = 0;
      for (let i = 0; i < count; i++) bits |= bytes[at + i] << (16 - 8 * i);
      for (let i = 0; i < 4; i++)
        this.#out.uint8(i > count ? EQUALS : BASE64.charCodeAt((bits >> (18 - 6 * i)) & 0x3f));
    }
  }

  #ascii(text: string): void {
    for (let i = 0; i < text.length; i++) this.#out.uint8(text.charCodeAt(i));
  }
}

/** Returns the length of the UTF-8 sequence that starts with a byte above 127, or 0 if it is invalid (RFC 3629). */
function sequenceLength(bytes: Uint8Array, at: number, end: number): number {
  const first = bytes[at];
  const length = Math.clz32(~first << 24);
  if (first < 0xc2 || first > 0xf4 || at + length > end) return 0;
  let point = first & (0xff >> (length + 1));
  for (let i = 1; i < length; i++) {
    if ((bytes[at + i] & 0xc0) !== 0x80) return 0;
    point = (point << 6) | (bytes[at + i] & 0x3f);
  }
  const isOverlong = length > 2 && point < (length === 3 ? 0x800 : 0x10000);
  return isOverlong || (point >= 0xd800 && point <= 0xdfff) || point > 0x10ffff ? 0 : length;
}
