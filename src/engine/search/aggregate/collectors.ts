/** Implements the stages that need all their input: SORTBY, LIMIT and GROUPBY. Each can start on the shards. */
import type { Steps } from '#base/steps.ts';
import { type Budgets, BYTES_PER_UNIT } from '#engine/search/limits.ts';
import { TopRows } from '#engine/search/results/top-rows.ts';
import { compareValues, identityOf, sizeOf, type Value } from '#engine/search/results/values.ts';
import { type Accumulator, finishReducer, type Reducer } from './reducers.ts';
import { emptyRow, FIRST_NAMED_COLUMN, ORDER_COLUMN, type Row } from './row.ts';

/** The approximate heap memory of an empty group or accumulator. */
const OBJECT_BYTES = 192;

export interface SortStage {
  readonly kind: 'sort';
  readonly keys: readonly { readonly column: number; readonly isDescending: boolean }[];
  readonly offset: number;
  readonly count: number;
}

/** Its rows consist of the grouped values and then the results of the reducers. */
export interface GroupStage {
  readonly kind: 'group';
  readonly columns: readonly number[];
  readonly reducers: readonly Reducer[];
}

export interface Collector {
  add(row: Row): void;
  /** Returns the state of a shard, for {@link merge}. */
  partial(): Steps<Row[]>;
  merge(partial: readonly Row[]): Steps<void>;
  finish(): Steps<Row[]>;
}

export function createCollector(stage: SortStage | GroupStage, budgets: Budgets): Collector {
  return stage.kind === 'sort' ? new Sorter(stage, budgets) : new Grouper(stage, budgets);
}

function compareRows(keys: SortStage['keys'], a: Row, b: Row): number {
  for (const { column, isDescending } of keys) {
    const order = compareValues(a[column], b[column], isDescending);
    if (order !== 0) return order;
  }
  return compareValues(a[ORDER_COLUMN], b[ORDER_COLUMN]);
}

class Sorter implements Collector {
  readonly #top: TopRows<Row>;
  readonly #offset: number;
  readonly #budgets: Budgets;

  constructor({ keys, offset, count }: SortStage, budgets: Budgets) {
    this.#top = new TopRows(offset + count, (a, b) => compareRows(keys, a, b), budgets);
    this.#offset = offset;
    this.#budgets = budgets;
  }

  add(row: Row): void {
    this.#top.add(row);
  }

  partial(): Steps<Row[]> {
    return this.#top.drain();
  }

  *merge(partial: readonly Row[]): Steps<void> {
    for (const row of partial) {
      this.add(row);
      if (this.#budgets.budget.spend(1)) yield;
    }
  }

  *finish(): Steps<Row[]> {
    return (yield* this.#top.drain()).slice(this.#offset);
  }
}

interface Group {
  readonly values: readonly Value[];
  readonly accumulators: readonly Accumulator[];
}

class Grouper implements Collector {
  readonly #stage: GroupStage;
  readonly #budgets: Budgets;
  readonly #initialBytes: number;
  readonly #groups = new Map<string, Group>();

  constructor(stage: GroupStage, budgets: Budgets) {
    this.#stage = stage;
    this.#budgets = budgets;
    this.#initialBytes = budgets.memory.leftBytes;
  }

  add(row: Row): void {
    const { columns, reducers } = this.#stage;
    for (const values of combinations(columns.map((column) => row[column]))) {
      const { accumulators } = this.#groupOf(values);
      for (const [i, reducer] of reducers.entries()) {
        for (const item of reducer.itemsOf(row)) this.#accumulate(accumulators[i], item);
      }
    }
  }

  /** A row consists of lists: the grouped values, and then the items of each reducer. */
  *partial(): Steps<Row[]> {
    const rows: Row[] = [];
    for (const { values, accumulators } of this.#groups.values()) {
      rows.push([values, ...accumulators.map(({ items }) => items)]);
      if (this.#budgets.budget.spend(1 + accumulators.length)) yield;
    }
    return rows;
  }

  *merge(partial: readonly Row[]): Steps<void> {
    const { budget } = this.#budgets;
    for (const [values, ...itemLists] of partial as readonly (readonly Value[])[][]) {
      for (const [i, accumulator] of this.#groupOf(values).accumulators.entries()) {
        for (const item of itemLists[i]) {
          this.#accumulate(accumulator, item);
          if (budget.spend(0)) yield;
        }
      }
      if (budget.spend(1)) yield;
    }
  }

  /** Returns the groups in the order of their values. */
  *finish(): Steps<Row[]> {
    const { memory, budget } = this.#budgets;
    const { columns, reducers } = this.#stage;
    memory.release(this.#initialBytes - memory.leftBytes);
    const keys = columns.map((_, i) => ({ column: FIRST_NAMED_COLUMN + i, isDescending: false }));
    const sorter = new Sorter({ kind: 'sort', keys, offset: 0, count: Infinity }, this.#budgets);
    for (const [identity, { values, accumulators }] of this.#groups) {
      const row = [...emptyRow(0, FIRST_NAMED_COLUMN), ...values];
      for (const [i, reducer] of reducers.entries())
        row.push(yield* finishReducer(reducer, accumulators[i].items, this.#budgets));
      this.#groups.delete(identity);
      sorter.add(row);
      if (budget.spend(row.length)) yield;
    }
    return yield* sorter.finish();
  }

  #accumulate(accumulator: Accumulator, item: Value): void {
    this.#budgets.budget.chargeBounded(sizeOf(item) / BYTES_PER_UNIT);
    accumulator.add(item, this.#budgets.memory);
  }

  #groupOf(values: readonly Value[]): Group {
    const { reducers } = this.#stage;
    const bytes = sizeOf(values);
    this.#budgets.budget.chargeBounded(bytes / BYTES_PER_UNIT + reducers.length);
    const identity = identityOf(values);
    let group = this.#groups.get(identity);
    if (group === undefined) {
      this.#budgets.memory.reserve(bytes + identity.length + OBJECT_BYTES * (1 + reducers.length));
      group = { values, accumulators: reducers.map((reducer) => reducer.createAccumulator()) };
      this.#groups.set(identity, group);
    }
    return group;
  }
}

/** A row with a list belongs to one group for each element. */
function* combinations(values: readonly Value[]): Generator<readonly Value[], void, void> {
  const at = values.findIndex(Array.isArray);
  if (at < 0) {
    yield values;
    return;
  }
  const list = values[at] as readonly Value[];
  for (const element of list.length === 0 ? [null] : list)
    yield* combinations(values.with(at, element));
}
