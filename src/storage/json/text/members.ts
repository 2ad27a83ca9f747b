/** Removes duplicate members from the parser's output. A name keeps its first position and last value. */
import { equalBytes } from '#base/bytes.ts';
import { allocate } from '#storage/json/buffers.ts';
import { type Budget, VISIT_COST } from '#storage/json/limits.ts';
import { COMMA, hashName, stringEnd } from './scan.ts';

const KEPT_WORDS = 1024;
const keptStarts = new Int32Array(KEPT_WORDS);
const keptTable = new Int32Array(KEPT_WORDS);
const DROPPED = -1;

/** The start offsets of the members of all open objects. Instances share memory, so only one may be in use. */
export class MemberStack {
  size = 0;
  #starts = keptStarts;
  readonly #text: Uint8Array;
  readonly #budget: Budget;

  constructor(text: Uint8Array, budget: Budget) {
    this.#text = text;
    this.#budget = budget;
  }

  push(start: number): void {
    if (this.size === this.#starts.length) {
      const grown = new Int32Array(2 * this.size);
      grown.set(this.#starts);
      this.#starts = grown;
    }
    this.#starts[this.size++] = start;
  }

  /** Pops the members from number `first` on, the last of which ends at `end`. Returns their new end. */
  close(first: number, end: number): number {
    const count = this.size - first;
    this.push(end + 1);
    const sources = count > 1 ? this.#findSources(first, count) : null;
    this.size = first;
    return sources === null ? end : this.#rewrite(first, sources, end);
  }

  /** Returns for each position the member that belongs there, or null if all names differ. */
  #findSources(first: number, count: number): Int32Array | null {
    const capacity = 1 << (33 - Math.clz32(count));
    const table = capacity > KEPT_WORDS ? new Int32Array(capacity) : keptTable.fill(0, 0, capacity);
    let sources: Int32Array | null = null;
    for (let member = 0; member < count; member++) {
      const earliest = this.#findOrAdd(table, capacity - 1, first + member) - first;
      if (earliest === member) continue;
      sources ??= new Int32Array(count).map((_, position) => position);
      sources[earliest] = member;
      sources[member] = DROPPED;
    }
    return sources;
  }

  /** Returns the first member with the same name. The table holds member numbers plus 1. */
  #findOrAdd(table: Int32Array, mask: number, member: number): number {
    const text = this.#text;
    const start = this.#starts[member];
    const end = stringEnd(text, start, text.length);
    let slot = hashName(text, start, end) & mask;
    for (; table[slot] !== 0; slot = (slot + 1) & mask) {
      this.#budget.charge(end - start);
      const other = this.#starts[table[slot] - 1];
      if (equalBytes(text, start, end, text, other, other + end - start)) return table[slot] - 1;
    }
    table[slot] = member + 1;
    return member;
  }

  #rewrite(first: number, sources: Int32Array, end: number): number {
    const starts = this.#starts;
    const out = allocate(end + 1 - starts[first]);
    this.#budget.charge(out.length + sources.length * 4 * VISIT_COST);
    let length = 0;
    for (const source of sources) {
      if (source === DROPPED) continue;
      const member = this.#text.subarray(starts[first + source], starts[first + source + 1] - 1);
      out.set(member, length);
      length += member.length;
      out[length++] = COMMA;
    }
    this.#text.set(out.subarray(0, length - 1), starts[first]);
    return starts[first] + length - 1;
  }
}
