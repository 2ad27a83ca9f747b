/** The point-in-time scan of a large sorted set. */
import { invariant } from '#base/invariant.ts';
import type { SortedSet } from '#node/data/sorted-set/sorted-set.ts';
import { MarkedValue, type Opening } from '#node/keyspace/transfer/open-value.ts';

/** Handed out in the order of ranks. */
export class OpenSortedSet extends MarkedValue {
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
