/** Writes a large sorted set to a snapshot in steps, as it was when the snapshot started, while commands change it. */
import { invariant } from '#base/invariant.ts';
import type { SortedSet } from '#storage/data/sorted-set/sorted-set.ts';
import { MarkedValue, type Opening } from '#storage/keyspace/transfer/open-value.ts';

/** Emits a sorted set in rank order. */
export class SortedSetScan extends MarkedValue {
  readonly #set: SortedSet;
  /** All members with a lower rank have been emitted. */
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
      if (set.passCurrent()) this.#emit();
      else this.cost++;
      this.#rank++;
      more = set.next();
    }
    invariant(more || this.left === 0, 'a pass over a sorted set reaches every member');
  }

  override beforeElement(bytes: Uint8Array, start: number, end: number): void {
    this.#set.open(this.address);
    const mustEmit = this.#set.passMember(bytes, start, end);
    // If the member is removed, the ranks of all later members decrease by one.
    if (this.#rank > 0) this.#rank--;
    if (mustEmit) this.#emit();
  }

  #emit(): void {
    const { score, member } = this.#set;
    this.visitor?.scored(this, score, member);
    this.count(member.length);
  }
}
