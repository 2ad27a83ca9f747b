/** Stores the state of one reducer for all groups, by group number. */
import type { MemoryShare } from '#engine/search/limits.ts';
import { identityOf, sizeOf, VALUE_BYTES, type Value } from '#engine/search/results/values.ts';

/** The approximate heap memory of an empty array or set. */
const OBJECT_BYTES = 96;

export interface States<Item extends Value = Value> {
  add(group: number, item: Item): void;
  /** Returns the items that the group's state consists of. It may be called once for each group. */
  take(group: number): readonly Item[];
}

/** Combines all items of a group into one number, or one list of `width` numbers, outside the JavaScript heap. */
export class NumberStates<Item extends number | readonly number[]> implements States<Item> {
  readonly #width: number;
  readonly #combine: (a: Item, b: Item) => Item;
  readonly #memory: MemoryShare;
  #numbers = new Float64Array(0);
  #isSet = new Uint8Array(0);

  constructor(width: number, combine: (a: Item, b: Item) => Item, memory: MemoryShare) {
    this.#width = width;
    this.#combine = combine;
    this.#memory = memory;
  }

  add(group: number, item: Item): void {
    if (group >= this.#isSet.length) this.#grow(group + (group >>> 2) + 16);
    const combined = this.#isSet[group] === 1 ? this.#combine(this.#read(group), item) : item;
    this.#isSet[group] = 1;
    if (typeof combined === 'number') this.#numbers[group] = combined;
    else this.#numbers.set(combined, group * this.#width);
  }

  take(group: number): readonly Item[] {
    return this.#isSet.at(group) === 1 ? [this.#read(group)] : [];
  }

  #read(group: number): Item {
    const width = this.#width;
    const item =
      width === 1
        ? this.#numbers[group]
        : [...this.#numbers.subarray(group * width, (group + 1) * width)];
    return item as unknown as Item;
  }

  #grow(groups: number): void {
    const [numbers, isSet] = [this.#numbers, this.#isSet];
    this.#memory.reserve(
      (groups - isSet.length) * (1 + this.#width * Float64Array.BYTES_PER_ELEMENT),
    );
    this.#numbers = new Float64Array(groups * this.#width);
    this.#numbers.set(numbers);
    this.#isSet = new Uint8Array(groups);
    this.#isSet.set(isSet);
  }
}

/** Keeps all items. */
export class ListStates<Item extends Value = Value> implements States<Item> {
  protected readonly memory: MemoryShare;
  readonly #lists = new Map<number, Item[]>();

  constructor(memory: MemoryShare) {
    this.memory = memory;
  }

  add(group: number, item: Item): void {
    this.memory.reserve(sizeOf(item));
    this.listOf(group).push(item);
  }

  take(group: number): readonly Item[] {
    const list = this.#lists.get(group) ?? [];
    this.#lists.delete(group);
    return list;
  }

  protected listOf(group: number): Item[] {
    let list = this.#lists.get(group);
    if (list === undefined) {
      this.memory.reserve(OBJECT_BYTES);
      list = [];
      this.#lists.set(group, list);
    }
    return list;
  }
}

export class DistinctStates extends ListStates {
  readonly #seen = new Set<string>();

  override add(group: number, item: Value): void {
    const identity = `${group}/${identityOf(item)}`;
    if (this.#seen.has(identity)) return;
    this.memory.reserve(sizeOf(identity) + VALUE_BYTES);
    this.#seen.add(identity);
    super.add(group, item);
  }

  override take(group: number): readonly Value[] {
    this.#seen.clear();
    return super.take(group);
  }
}

/** Keeps the first items of an order, sorted. */
export class FirstStates<Item extends Value> extends ListStates<Item> {
  readonly #count: number;
  readonly #compare: (a: Item, b: Item) => number;

  constructor(count: number, compare: (a: Item, b: Item) => number, memory: MemoryShare) {
    super(memory);
    this.#count = count;
    this.#compare = compare;
  }

  override add(group: number, item: Item): void {
    const list = this.listOf(group);
    const at = list.findLastIndex((other) => this.#compare(other, item) <= 0) + 1;
    if (at === this.#count) return;
    list.splice(at, 0, item);
    this.memory.reserve(sizeOf(item));
    for (const dropped of list.splice(this.#count)) this.memory.reserve(-sizeOf(dropped));
  }
}
