/** Sets, as whatever goes over values of any type knows them. Changed by sets.ts. */
import type { SetValue } from '#node/data/hash/set.ts';
import type { Opening } from '#node/keyspace/transfer/open-value.ts';
import { ENCODING_LARGE, ENCODING_LISTPACK_SET } from '#node/keyspace/record.ts';
import { CopiedTable } from '#node/keyspace/types/table-copy.ts';
import type { CollectionDeclaration } from '#node/keyspace/types/declaration.ts';
import { MarkedTable } from '#node/keyspace/types/table-scan.ts';

export const setType: CollectionDeclaration = {
  isIndexed: false,
  extraWords: [],

  encodingName(encoding) {
    if (encoding === ENCODING_LARGE) return 'hashtable';
    return encoding === ENCODING_LISTPACK_SET ? 'listpack' : 'intset';
  },

  give({ values: { set } }, taker) {
    taker.addSize(set.size);
    for (let more = set.first(); more; more = set.next()) taker.addMember(set.member);
  },

  read: (source, _index, taker) => taker.addMember(source.first()),

  open: (opening) => new OpenSet(opening),

  copyParts(copying) {
    const { set } = copying.store.reader.values;
    return new CopiedTable(copying, set, () => copying.elements.addMember(set.member));
  },
};

class OpenSet extends MarkedTable {
  readonly #set: SetValue;

  constructor(opening: Opening) {
    const { set } = opening.store.reader.values;
    super(opening, set);
    this.#set = set;
  }

  protected override pass(bytes: Uint8Array, start: number, end: number): boolean {
    return this.#set.passMember(bytes, start, end);
  }

  protected override handOut(): void {
    const { member } = this.#set;
    this.visitor?.member(this, member);
    this.count(member.length);
  }
}
