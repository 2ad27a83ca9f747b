/**
 * A pattern of SORT's BY and GET, without cluster mode: the element in the place of its `*` makes a key, whose string
 * is meant, or with `->field` behind it a field of that hash. `#` alone means the element.
 */
import { ByteRange } from '#base/byte-range.ts';
import { ByteWriter } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import { hasPrefix, PREFIXES } from '#node/keyspace/databases.ts';
import type { CommandContext } from '#node/commands/spec.ts';

const STAR = 0x2a;
const HASH_SIGN = 0x23;
const MINUS = 0x2d;
const GREATER = 0x3e;

const key = new ByteWriter(256);

export class SortPattern {
  /** What {@link find} has found. */
  readonly value = new ByteRange();
  readonly #bytes: Uint8Array;
  readonly #start: number;
  readonly #end: number;
  /** Where its `*` is; -1 for none. */
  readonly #starAt: number;
  /** Where the key ends and `->` begins. */
  readonly #keyEnd: number;

  /** The pattern is bytes[start, end), which stay as they are. */
  constructor(bytes: Uint8Array, start: number, end: number) {
    this.#bytes = bytes;
    this.#start = start;
    this.#end = end;
    const starAt = bytes.indexOf(STAR, start);
    this.#starAt = starAt < end ? starAt : -1;
    this.#keyEnd = this.#starAt === -1 ? end : arrowAt(bytes, this.#starAt + 1, end);
  }

  /** It means something else for each element. */
  get hasStar(): boolean {
    return this.#starAt !== -1;
  }

  /** Looks up what it means for the element source[start, end); false when there is nothing. */
  find(
    { keyspace, databaseIndex }: CommandContext,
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
    key.raw(PREFIXES[databaseIndex]);
    key.raw(this.#bytes, this.#start, this.#starAt);
    key.raw(source, start, end);
    key.raw(this.#bytes, this.#starAt + 1, this.#keyEnd);
    // a reserved name would be a key of another database
    if (databaseIndex === 0 && hasPrefix(key.bytes, 0, key.length)) return false;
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

/** Where the first `->` with something behind it begins; `end` when there is none. */
function arrowAt(bytes: Uint8Array, start: number, end: number): number {
  for (let at = start; at + 2 < end; at++) {
    if (bytes[at] === MINUS && bytes[at + 1] === GREATER) return at;
  }
  return end;
}
