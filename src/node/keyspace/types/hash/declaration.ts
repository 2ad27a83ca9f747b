/** Hashes, as whatever goes over values of any type knows them. Changed by hashes.ts. */
import type { Hash } from '#node/data/hash/hash.ts';
import type { Opening } from '#node/keyspace/transfer/open-value.ts';
import { ENCODING_LARGE, ENCODING_TIMED } from '#node/keyspace/record.ts';
import { CopiedTable } from '#node/keyspace/types/table-copy.ts';
import type { CollectionDeclaration } from '#node/keyspace/types/declaration.ts';
import { MarkedTable } from '#node/keyspace/types/table-scan.ts';

export const hashType: CollectionDeclaration = {
  isIndexed: false,
  extraWords: [],

  encodingName(encoding) {
    if ((encoding & ENCODING_LARGE) !== 0) return 'hashtable';
    return (encoding & ENCODING_TIMED) === 0 ? 'listpack' : 'listpackex';
  },

  give({ values: { hash } }, taker) {
    taker.addSize(hash.size);
    for (let more = hash.first(); more; more = hash.next()) taker.addField(hash.field, hash.value);
  },

  read(source, _index, taker) {
    const field = source.first();
    taker.addField(field, source.second());
  },

  open: (opening) => new OpenHash(opening),

  copyParts(copying) {
    const { hash } = copying.store.reader.values;
    return new CopiedTable(copying, hash, () => copying.elements.addField(hash.field, hash.value));
  },
};

class OpenHash extends MarkedTable {
  readonly #hash: Hash;

  constructor(opening: Opening) {
    const { hash } = opening.store.reader.values;
    super(opening, hash);
    this.#hash = hash;
  }

  protected override pass(bytes: Uint8Array, start: number, end: number): boolean {
    return this.#hash.passField(bytes, start, end);
  }

  protected override handOut(): void {
    const { field, value } = this.#hash;
    this.visitor?.field(this, field, value);
    this.count(field.length + value.length);
  }
}
