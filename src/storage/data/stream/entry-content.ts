/**
 * Splits the content of a new stream entry into its field names, which a node may already store, and its values
 * (entries.ts). The input is [count], then [length][bytes] for each field and value, alternating.
 */
import { copyBytes, sameBytes, viewOf } from '#base/copy.ts';
import { LebReader } from '#base/leb.ts';
import {
  EMPTY_LISTPACK_BYTES,
  listpackEntryBytes,
  listpackIntegerBytes,
} from '#storage/data/list/listpack-bytes.ts';

export class EntryContent {
  /** The size of the values alone, after {@link hasNames} returned true. */
  valueBytes = 0;
  /** After {@link measure}: bytes of all fields and values. */
  rawBytes = 0;
  #fieldCount = 0;
  #listpackNameBytes = 0;
  #listpackValueBytes = 0;
  readonly #reader = new LebReader();
  #view: DataView = new DataView(new ArrayBuffer(0));
  #start = 0;

  /** Selects the content that starts at `start`. */
  set(bytes: Uint8Array, start: number): void {
    this.#reader.bytes = bytes;
    this.#view = viewOf(bytes);
    this.#start = start;
  }

  /** Computes the size that the content would have in a Redis listpack. */
  measure(): void {
    const reader = this.#reader;
    reader.at = this.#start;
    const count = reader.read();
    this.#fieldCount = count;
    this.rawBytes = 0;
    this.#listpackNameBytes = 0;
    this.#listpackValueBytes = 0;
    for (let i = 0; i < count; i++) {
      this.#listpackNameBytes += this.#measureNext();
      this.#listpackValueBytes += this.#measureNext();
    }
  }

  #measureNext(): number {
    const reader = this.#reader;
    const length = reader.read();
    const start = reader.at;
    reader.at = start + length;
    this.rawBytes += length;
    return listpackEntryBytes(reader.bytes, start, reader.at);
  }

  /** The size of the header that a Redis node would have if this were its first entry. */
  get listpackHeadBytes(): number {
    const names = listpackIntegerBytes(this.#fieldCount) + this.#listpackNameBytes;
    // Two counts precede the names, and a terminator follows them.
    return EMPTY_LISTPACK_BYTES + 2 + 2 + names + 2;
  }

  /** Returns the bytes that this entry adds to a Redis node. `ms` and `sequence` are relative to the node's key. */
  listpackBytes(hasNames: boolean, ms: number, sequence: number): number {
    const count = this.#fieldCount;
    // The first number flags whether the names are shared. The last is the entry's count of listpack elements.
    const own =
      2 + listpackIntegerBytes(ms) + listpackIntegerBytes(sequence) + this.#listpackValueBytes;
    if (hasNames) return own + listpackIntegerBytes(count + 3);
    return (
      own +
      listpackIntegerBytes(count) +
      this.#listpackNameBytes +
      listpackIntegerBytes(count * 2 + 4)
    );
  }

  /** Bytes of the names, as {@link writeNames} writes them. */
  get namesBytes(): number {
    const reader = this.#reader;
    reader.at = this.#start;
    const count = reader.read();
    let sum = reader.at - this.#start;
    for (let i = 0; i < count; i++) {
      const from = reader.at;
      reader.skip();
      sum += reader.at - from;
      reader.skip();
    }
    return sum;
  }

  /** Whether the names at offset `at` of the view equal this content's field names. */
  hasNames(names: DataView, at: number): boolean {
    const reader = this.#reader;
    const view = this.#view;
    reader.at = this.#start;
    const count = reader.read();
    let nameAt = at + reader.at - this.#start;
    if (!sameBytes(names, at, view, this.#start, reader.at - this.#start)) return false;
    let sum = 0;
    for (let i = 0; i < count; i++) {
      const from = reader.at;
      reader.skip();
      const length = reader.at - from;
      // The comparison includes the length prefix.
      if (!sameBytes(names, nameAt, view, from, length)) return false;
      nameAt += length;
      const value = reader.at;
      reader.skip();
      sum += reader.at - value;
    }
    this.valueBytes = sum;
    return true;
  }

  /** Writes the count and the names to `at` of a view. */
  writeNames(to: DataView, at: number): void {
    const reader = this.#reader;
    reader.at = this.#start;
    const count = reader.read();
    const countBytes = reader.at - this.#start;
    copyBytes(to, at, this.#view, this.#start, countBytes);
    let writeAt = at + countBytes;
    for (let i = 0; i < count; i++) {
      const from = reader.at;
      reader.skip();
      copyBytes(to, writeAt, this.#view, from, reader.at - from);
      writeAt += reader.at - from;
      reader.skip();
    }
  }

  writeValues(to: DataView, at: number): void {
    const reader = this.#reader;
    let writeAt = at;
    reader.at = this.#start;
    for (let left = reader.read(); left > 0; left--) {
      reader.skip();
      const from = reader.at;
      reader.skip();
      copyBytes(to, writeAt, this.#view, from, reader.at - from);
      writeAt += reader.at - from;
    }
  }
}
