/** Keeps the first rows of an order in a binary heap whose root is the last of them. */
import type { Steps } from '#base/steps.ts';
import type { Budgets } from '#engine/search/limits.ts';
import { type Cell, sizeOf } from './values.ts';

export type Comparator<Row> = (a: Row, b: Row) => number;

export class TopRows<Row extends Cell> {
  readonly #capacity: number;
  readonly #compare: Comparator<Row>;
  readonly #budgets: Budgets;
  readonly #heap: Row[] = [];

  constructor(capacity: number, compare: Comparator<Row>, budgets: Budgets) {
    this.#capacity = capacity;
    this.#compare = compare;
    this.#budgets = budgets;
  }

  /** Returns false if the row is not among the first. Otherwise frees a position, which {@link push} must fill. */
  admit(row: Row): boolean {
    if (!this.wouldAdmit(row)) return false;
    if (this.#heap.length === this.#capacity) this.#pop();
    return true;
  }

  wouldAdmit(row: Row): boolean {
    if (this.#heap.length < this.#capacity) return true;
    return this.#capacity > 0 && this.#compare(row, this.#heap[0]) < 0;
  }

  push(row: Row): void {
    const heap = this.#heap;
    const bytes = sizeOf(row);
    this.#budgets.memory.reserve(bytes);
    this.#budgets.budget.charge(bytes >>> 7);
    let at = heap.push(row) - 1;
    for (; at > 0 && this.#compare(heap[(at - 1) >>> 1], row) < 0; at = (at - 1) >>> 1)
      heap[at] = heap[(at - 1) >>> 1];
    heap[at] = row;
  }

  add(row: Row): void {
    if (this.admit(row)) this.push(row);
  }

  /** Removes all rows and returns them in order. */
  *drain(): Steps<Row[]> {
    const rows: Row[] = [];
    while (this.#heap.length > 0) {
      rows.push(this.#pop());
      if (this.#budgets.budget.spend(1)) yield;
    }
    return rows.reverse();
  }

  #pop(): Row {
    const heap = this.#heap;
    const root = heap[0];
    const size = heap.length - 1;
    const last = heap[size];
    let at = 0;
    for (let child = 1; child < size; at = child, child = 2 * at + 1) {
      if (child + 1 < size && this.#compare(heap[child + 1], heap[child]) > 0) child++;
      if (this.#compare(heap[child], last) <= 0) break;
      heap[at] = heap[child];
    }
    heap[at] = last;
    heap.pop();
    const bytes = sizeOf(root);
    this.#budgets.memory.release(bytes);
    this.#budgets.budget.charge(2 + (bytes >>> 7));
    return root;
  }
}

/** Returns the first `count` rows of all lists, in order. */
export function* firstRows<Row extends Cell>(
  lists: readonly Iterable<Row>[],
  count: number,
  compare: Comparator<Row>,
  budgets: Budgets,
): Steps<Row[]> {
  const top = new TopRows(count, compare, budgets);
  for (const rows of lists) {
    for (const row of rows) {
      top.add(row);
      if (budgets.budget.spend(1)) yield;
    }
  }
  return yield* top.drain();
}
