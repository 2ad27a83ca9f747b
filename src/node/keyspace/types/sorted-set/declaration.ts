/** Sorted sets, as whatever goes over values of any type knows them. Changed by sorted-sets.ts. */
import { invariant } from '#base/invariant.ts';
import type { SortedSet } from '#node/data/sorted-set/sorted-set.ts';
import { MarkedValue, type Opening } from '#node/keyspace/transfer/open-value.ts';
import { ENCODING_LARGE } from '#node/keyspace/record.ts';
import { CopiedTable } from '#node/keyspace/types/table-copy.ts';
import type { CollectionDeclaration } from '#node/keyspace/types/declaration.ts';

export const sortedSetType: CollectionDeclaration = {
  isIndexed: false,
  extraWords: [],

  encodingName: (encoding) => (encoding === ENCODING_LARGE ? 'skiplist' : 'listpack'),

  give({ values: { sortedSet } }, taker) {
    taker.addSize(sortedSet.size);
    for (let more = sortedSet.seek(0); more; more = sortedSet.next()) {
      taker.addScored(sortedSet.score, sortedSet.member);
    }
  },

  read(source, _index, taker) {
    const score = source.float64();
    taker.addScored(score, source.first());
  },

  open: (opening) => new OpenSortedSet(opening),

  copyParts(copying) {
    const { sortedSet: set } = copying.store.reader.values;
    return new CopiedTable(copying, set, () => copying.elements.addScored(set.score, set.member));
  },
};

/** Handed out in the order of ranks. */
class OpenSortedSet extends MarkedValue {
  readonly #set: SortedSet;
  /** All of a lower rank have been handed out. */
  #rank = 0;

  constructor(opening: Opening) {
    super(opening, opening.size);
    this.#set = opening.store.reader.values.sortedSet;
    this.#set.beginPass(opening.address);
  }

  override slice(budget: number): void {
    const set = this.#set;
    set.open(this.address);
    const limit = this.cost + budget;
    let more = set.seek(this.#rank);
    while (more && this.left > 0 && this.cost < limit) {
      if (set.passHere()) this.#handOut();
      else this.cost++;
      this.#rank++;
      more = set.next();
    }
    invariant(more || this.left === 0, 'a pass over a sorted set comes to each member');
  }

  override beforeElement(bytes: Uint8Array, start: number, end: number): void {
    this.#set.open(this.address);
    const toHandOut = this.#set.passMember(bytes, start, end);
    // if it goes, all after it have a lower rank
    if (this.#rank > 0) this.#rank--;
    if (toHandOut) this.#handOut();
  }

  #handOut(): void {
    const { score, member } = this.#set;
    this.visitor?.scored(this, score, member);
    this.count(member.length);
  }
}
