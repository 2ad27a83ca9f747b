/** Strings, as whatever goes over values of any type knows them. They lie in their records. Changed by strings.ts. */
import { CHUNK_SHIFT, UNIT_MASK } from '#node/data/arena.ts';
import { isInt64 } from '#node/data/int64.ts';
import { OpenValue, type Opening } from '#node/keyspace/transfer/open-value.ts';
import { CHUNK_BYTES, HEADER_BYTES, STRING_AUTO, STRING_RAW } from '#node/keyspace/record.ts';
import { CopiedString } from './copy.ts';
import type { ValueDeclaration } from '#node/keyspace/types/declaration.ts';

/** Longest string that Redis keeps in one piece with its header. */
const EMBEDDED_BYTES = 44;

export const stringType: ValueDeclaration = {
  isIndexed: true,

  encodingName(encoding, { bytes, start, end }) {
    if (encoding === STRING_AUTO && isInt64(bytes, start, end)) return 'int';
    return encoding === STRING_RAW || end - start > EMBEDDED_BYTES ? 'raw' : 'embstr';
  },

  give: ({ value }, taker) => taker.addString(value),

  open: (opening) => new OpenString(opening),

  copyParts: (copying) => new CopiedString(copying),
};

/** Handed out in chunks. */
export class OpenString extends OpenValue {
  /** 1 for each chunk that has been handed out. */
  readonly #chunks: Uint8Array;
  /** All before this chunk have been handed out. */
  #next = 0;

  constructor(opening: Opening) {
    const count = Math.ceil(opening.size / CHUNK_BYTES);
    super(opening, count);
    this.#chunks = new Uint8Array(count);
  }

  override slice(budget: number): void {
    const limit = this.cost + budget;
    while (this.left > 0 && this.cost < limit) this.#handOut(this.#next++);
  }

  /** The bytes from `start` to `end` are about to change. */
  beforeBytes(start: number, end: number): void {
    const to = Math.min(end, this.size);
    for (let index = Math.floor(start / CHUNK_BYTES); index * CHUNK_BYTES < to; index++) {
      this.#handOut(index);
    }
  }

  #handOut(index: number): void {
    if (this.#chunks[index] === 1) return;
    this.#chunks[index] = 1;
    const { address, size } = this;
    const { words, views } = this.store.arena;
    const chunk = address >>> CHUNK_SHIFT;
    const at = (address & UNIT_MASK) << 1;
    const valueAt = (at << 2) + HEADER_BYTES + words[chunk][at + 2];
    const start = index * CHUNK_BYTES;
    const end = Math.min(start + CHUNK_BYTES, size);
    this.visitor?.chunk(this, index, views[chunk], valueAt + start, valueAt + end);
    this.count(end - start);
  }
}
