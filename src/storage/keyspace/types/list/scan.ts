/** Writes a large list to a snapshot in steps, as it was when the snapshot started, while commands change it. */
import { invariant } from '#base/invariant.ts';
import {
  type Opening,
  OpenValue,
  type ScannedValues,
} from '#storage/keyspace/transfer/open-value.ts';
import { ListRegions, type ListRange } from './regions.ts';

/**
 * Budget for also emitting the neighbors of an element that is about to change, because they will probably change next.
 */
const AHEAD = 64;

/** Emits a list by its remaining ranges. */
export class ListScan extends OpenValue {
  readonly #regions: ListRegions;

  constructor(opening: Opening) {
    super(opening, opening.size);
    this.#regions = new ListRegions(opening.size);
  }

  override slice(budget: number): void {
    const limit = this.cost + budget;
    while (this.left > 0 && this.cost < limit) {
      const range = this.#regions.ranges[0];
      this.#emit(range, range.at, range.at + range.count, limit);
    }
  }

  /** Called before an element is inserted before the one at `index`, or at the end. */
  beforeInsert(index: number): void {
    this.#regions.inserted(index);
  }

  /** Called before the elements [index, index + count) are removed. */
  beforeRemove(index: number, count: number): void {
    this.beforeChange(index, index + count);
    this.#regions.removed(index, count);
  }

  /** Emits those of the elements [from, to) that are not emitted yet. */
  beforeChange(from: number, to: number): void {
    // The average element cost is unknown until some elements have been emitted.
    const ahead = Math.floor((AHEAD * (this.size - this.left)) / (this.cost + 1));
    for (const range of this.#regions.ranges.slice()) {
      const end = range.at + range.count;
      let low = Math.max(from, range.at);
      let high = Math.min(to, end);
      if (low >= high) continue;
      if (high === end) low = Math.max(range.at, Math.min(low, high - ahead));
      else high = Math.min(end, Math.max(high, low + ahead));
      this.#emit(range, low, high, Infinity);
    }
  }

  /** Emits the elements [from, to) of a range, but stops when the value's total cost reaches `limit`. */
  #emit(range: ListRange, from: number, to: number, limit: number): void {
    const { list } = this.store.reader.values;
    const { element } = list;
    list.open(this.address);
    let at = from;
    let more = list.seek(from);
    while (at < to && this.cost < limit) {
      invariant(more, 'a list contains the elements that remain to be emitted');
      this.visitor?.element(this, range.first + at - range.at, element);
      this.count(element.length);
      at++;
      more = list.next();
    }
    this.#regions.markEmitted(range, from, at);
  }
}

/** Notifies the scan that an element will be inserted before the one at `index`, or at the end. */
export function beforeInsert(large: ScannedValues, root: number, index: number): void {
  const list = large.at(root);
  if (list instanceof ListScan) list.beforeInsert(index);
}

/** Notifies the scan that the elements [from, to) will change. */
export function beforeChange(large: ScannedValues, root: number, from: number, to: number): void {
  const list = large.at(root);
  if (!(list instanceof ListScan)) return;
  list.beforeChange(from, to);
  large.closeIfDone(list);
}

/** Notifies the scan that the elements [index, index + count) will be removed. */
export function beforeRemove(
  large: ScannedValues,
  root: number,
  index: number,
  count: number,
): void {
  const list = large.at(root);
  if (!(list instanceof ListScan)) return;
  list.beforeRemove(index, count);
  large.closeIfDone(list);
}
