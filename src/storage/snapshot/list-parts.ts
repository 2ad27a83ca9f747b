/**
 * Reassembles a large list while a snapshot is loaded. The file stores the list in parts (runs of consecutive
 * elements), in any order. A part that arrives before its predecessors is kept in a temporary list until they have
 * arrived.
 *
 * Invariant: the index ranges in `#waiting` are sorted, do not overlap and all come after `#next`, the first index that
 * has not arrived.
 */
import type { ByteRange } from '#base/byte-range.ts';
import type { RecordPartVisitor } from '#storage/keyspace/transfer/record-visitor.ts';

/** The staged elements [first, end), in the list at `root`. `root` is 0 if the file is only being verified. */
interface Waiting {
  readonly first: number;
  end: number;
  root: number;
}

export class ListParts {
  /** All elements before this index have arrived. */
  #next = 0;
  readonly #waiting: Waiting[] = [];
  readonly #loader: RecordPartVisitor | null;
  /** The destination of the current part's elements, or null for the final list. */
  #into: Waiting | null = null;

  constructor(loader: RecordPartVisitor | null) {
    this.#loader = loader;
  }

  /** Starts a part with the elements [first, end). Returns false if any of them has already arrived. */
  begin(first: number, end: number): boolean {
    const waiting = this.#waiting;
    const at = this.#positionOf(first);
    const before = at === 0 ? this.#next : waiting[at - 1].end;
    if (first < before || (at < waiting.length && end > waiting[at].first)) return false;
    if (first === this.#next) {
      this.#into = null;
      this.#next = end;
    } else if (first === before) {
      this.#into = waiting[at - 1];
      this.#into.end = end;
    } else {
      this.#into = { first, end, root: this.#loader?.beginStagedList() ?? 0 };
      waiting.splice(at, 0, this.#into);
    }
    return true;
  }

  add(element: ByteRange): void {
    const into = this.#into;
    if (this.#loader === null) return;
    if (into === null) this.#loader.addElement(element);
    else into.root = this.#loader.addToStagedList(into.root, element);
  }

  /** Ends the part, and appends the staged ranges that are now next in order. */
  end(): void {
    const waiting = this.#waiting;
    while (waiting.length > 0 && waiting[0].first === this.#next) {
      this.#loader?.appendStagedList(waiting[0].root);
      this.#next = waiting[0].end;
      waiting.shift();
    }
  }

  /** Counts the staged ranges that start at or before index `first`. */
  #positionOf(first: number): number {
    const waiting = this.#waiting;
    let low = 0;
    let high = waiting.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (waiting[middle].first <= first) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
