/** Writes a large string to a snapshot in steps, as it was when the snapshot started, while commands change it. */
import { CHUNK_SHIFT, UNIT_MASK, WORD_SHIFT } from '#storage/data/address.ts';
import { CHUNK_BYTES, HEADER_BYTES } from '#storage/keyspace/record.ts';
import {
  type Opening,
  OpenValue,
  type ScannedValues,
} from '#storage/keyspace/transfer/open-value.ts';

/** Emits a string in chunks. */
export class StringScan extends OpenValue {
  /** 1 for each chunk that has been emitted. */
  readonly #chunks: Uint8Array;
  /** All chunks before this one have been emitted. */
  #next = 0;

  constructor(opening: Opening) {
    const count = Math.ceil(opening.size / CHUNK_BYTES);
    super(opening, count);
    this.#chunks = new Uint8Array(count);
  }

  override slice(budget: number): void {
    const limit = this.cost + budget;
    while (this.left > 0 && this.cost < limit) this.#emit(this.#next++);
  }

  /** The bytes from `start` to `end` are about to change. */
  beforeBytes(start: number, end: number): void {
    const to = Math.min(end, this.size);
    for (let index = Math.floor(start / CHUNK_BYTES); index * CHUNK_BYTES < to; index++) {
      this.#emit(index);
    }
  }

  #emit(index: number): void {
    if (this.#chunks[index] === 1) return;
    this.#chunks[index] = 1;
    const { address, size } = this;
    const { words, views } = this.store.arena;
    const chunk = address >>> CHUNK_SHIFT;
    const at = (address & UNIT_MASK) << WORD_SHIFT;
    const valueAt = (at << 2) + HEADER_BYTES + words[chunk][at + 2];
    const start = index * CHUNK_BYTES;
    const end = Math.min(start + CHUNK_BYTES, size);
    this.visitor?.chunk(this, index, views[chunk], valueAt + start, valueAt + end);
    this.count(end - start);
  }
}

/** Notifies the scan that the bytes [start, end) of the string in this record are about to change. */
export function beforeBytes(
  large: ScannedValues,
  record: number,
  start: number,
  end: number,
): void {
  const value = large.at(record);
  if (!(value instanceof StringScan)) return;
  value.beforeBytes(start, end);
  large.closeIfDone(value);
}
