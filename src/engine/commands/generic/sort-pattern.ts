/**
 * Resolves the BY and GET patterns of SORT in standalone mode. Replacing the `*` with an element gives a key name. The
 * pattern refers to that key's string value or, with the suffix `->field`, to a field of that hash. The pattern `#`
 * refers to the element itself.
 */
import { ByteRange } from '#base/byte-range.ts';
import { ByteWriter } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { hasPrefix, PREFIXES } from '#storage/keyspace/databases.ts';

const STAR = 0x2a;
const HASH_SIGN = 0x23;
const MINUS = 0x2d;
const GREATER = 0x3e;

const key = new ByteWriter(256);

export class SortPattern {
  /** The result of the last successful {@link find}. */
  readonly value = new ByteRange();
  readonly #bytes: Uint8Array;
  readonly #start: number;
  readonly #end: number;
  /** The position of the `*`, or -1 if there is none. */
  readonly #starAt: number;
  /** The end of the key name, where `->` starts if the pattern has a field. */
  readonly #keyEnd: number;

  /** The pattern is bytes[start, end). The bytes are not copied and must not change. */
  constructor(bytes: Uint8Array, start: number, end: number) {
    this.#bytes = bytes;
    this.#start = start;
    this.#end = end;
    const starAt = bytes.indexOf(STAR, start);
    this.#starAt = starAt < end ? starAt : -1;
    this.#keyEnd = this.#starAt === -1 ? end : arrowAt(bytes, this.#starAt + 1, end);
  }

  /** True if the key name depends on the element. */
  get hasStar(): boolean {
    return this.#starAt !== -1;
  }

  /** Resolves the pattern for the element source[start, end). Returns false if it finds no value. */
  find(
    { keyspace, physicalDb }: CommandContext,
    source: Uint8Array,
    start: number,
    end: number,
  ): boolean {
    const { value } = this;
    if (this.#isElement) {
      value.set(source, viewOf(source), start, end);
      return true;
    }
    if (!this.hasStar) return false;
    key.clear();
    key.raw(PREFIXES[physicalDb]);
    key.raw(this.#bytes, this.#start, this.#starAt);
    key.raw(source, start, end);
    key.raw(this.#bytes, this.#starAt + 1, this.#keyEnd);
    // A name with the reserved prefix would address a key in another database.
    if (physicalDb === 0 && hasPrefix(key.bytes, 0, key.length)) return false;
    const type = keyspace.findByPattern(key.bytes, 0, key.length);
    if (this.#keyEnd === this.#end) {
      if (type !== 'string') return false;
      copyRange(value, keyspace.value);
      return true;
    }
    if (type !== 'hash' || !keyspace.hashes.find(this.#bytes, this.#keyEnd + 2, this.#end)) {
      return false;
    }
    copyRange(value, keyspace.hashes.value);
    return true;
  }

  get #isElement(): boolean {
    return this.#end - this.#start === 1 && this.#bytes[this.#start] === HASH_SIGN;
  }
}

function copyRange(to: ByteRange, { bytes, view, start, end }: ByteRange): void {
  to.set(bytes, view, start, end);
}

/** Returns the position of the first `->` that is followed by a field name, or `end` if there is none. */
function arrowAt(bytes: Uint8Array, start: number, end: number): number {
  for (let at = start; at + 2 < end; at++) {
    if (bytes[at] === MINUS && bytes[at + 1] === GREATER) return at;
  }
  return end;
}
