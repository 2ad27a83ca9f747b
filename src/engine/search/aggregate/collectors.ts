/** Implements the stages that need all their input: SORTBY, LIMIT and GROUPBY. Each can start on the shards. */
import type { Steps } from '#base/steps.ts';
import { type Budgets, BYTES_PER_UNIT, MemoryShare } from '#engine/search/limits.ts';
import type { Rows } from '#engine/search/results/part.ts';
import { TopRows } from '#engine/search/results/top-rows.ts';
import { compareValues, sizeOf, type Value } from '#engine/search/results/values.ts';
import { GroupTable } from './group-table.ts';
import type { States } from './reducer-states.ts';
import { finishReducer, type Reducer } from './reducers.ts';
import { emptyRow, FIRST_NAMED_COLUMN, ORDER_COLUMN, type Row } from './row.ts';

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
  /** False if the next stage orders the rows completely, so the groups can come in any order. */
  readonly sortsGroups: boolean;
}

/** Yields the rows of a stage in order, and undefined at the end of a step. */
export type RowStream = Generator<Row | void, void, void>;

export interface Collector {
  /** True if no row with this key can be in the result, so that the caller need not load it. */
  excludesKey?(key: string): boolean;
  add(row: Row): void;
  /** Returns the state of a shard, for {@link merge}. */
  partial(): Steps<Rows<Row>>;
  merge(partial: Rows<Row>): Steps<void>;
  finish(): RowStream;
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
  /** False for a stage that only counts, because it needs every row. */
  readonly #limitsByKey: boolean;

  constructor({ keys, offset, count }: SortStage, budgets: Budgets) {
    this.#top = new TopRows(offset + count, (a, b) => compareRows(keys, a, b), budgets);
    this.#offset = offset;
    this.#budgets = budgets;
    this.#limitsByKey = keys.length === 0 && count > 0;
  }

  excludesKey(key: string): boolean {
    return this.#limitsByKey && !this.#top.wouldAdmit([key]);
  }

  add(row: Row): void {
    this.#top.add(row);
  }

  partial(): Steps<Row[]> {
    return this.#top.drain();
  }

  *merge(partial: Rows<Row>): Steps<void> {
    for (const row of partial) {
      this.add(row);
      if (this.#budgets.budget.spend(1)) yield;
    }
  }

  *finish(): RowStream {
    yield* (yield* this.#top.drain()).slice(this.#offset);
  }
}

class Grouper implements Collector {
  readonly #stage: GroupStage;
  readonly #budgets: Budgets;
  readonly #memory: MemoryShare;
  readonly #groups: GroupTable;
  /** By reducer. */
  readonly #states: readonly States[];

  constructor(stage: GroupStage, budgets: Budgets) {
    this.#stage = stage;
    this.#budgets = budgets;
    this.#memory = new MemoryShare(budgets.memory);
    this.#groups = new GroupTable(this.#memory, budgets.budget);
    this.#states = stage.reducers.map((reducer) => reducer.createStates(this.#memory));
  }

  add(row: Row): void {
    const { columns, reducers } = this.#stage;
    for (const values of combinations(columns.map((column) => row[column]))) {
      const group = this.#groups.numberOf(values);
      for (const [i, reducer] of reducers.entries()) {
        for (const item of reducer.itemsOf(row)) this.#accumulate(i, group, item);
      }
    }
  }

  /** A row consists of lists: the grouped values, and then the items of each reducer. It can be read once. */
  // oxlint-disable-next-line require-yield -- The rows are computed while they are read.
  *partial(): Steps<Rows<Row>> {
    const [groups, states] = [this.#groups, this.#states];
    function* rows(): Generator<Row, void, void> {
      for (let group = 0; group < groups.size; group++)
        yield [groups.valuesOf(group), ...states.map((one) => one.take(group))];
    }
    return { length: groups.size, [Symbol.iterator]: rows };
  }

  *merge(partial: Rows<Row>): Steps<void> {
    const { budget } = this.#budgets;
    for (const [values, ...itemLists] of partial as Rows<readonly (readonly Value[])[]>) {
      const group = this.#groups.numberOf(values);
      for (const [i, items] of itemLists.entries()) {
        for (const item of items) {
          this.#accumulate(i, group, item);
          if (budget.spend(0)) yield;
        }
      }
      if (budget.spend(1)) yield;
    }
  }

  /** Yields the groups, by default in the order of their values. The next stage decides how many stay in memory. */
  *finish(): RowStream {
    this.#memory.releaseAll();
    const order = this.#stage.sortsGroups ? yield* this.#groups.sorted() : null;
    for (let at = 0; at < this.#groups.size; at++) {
      const group = order?.[at] ?? at;
      const row = [...emptyRow(0, FIRST_NAMED_COLUMN), ...this.#groups.valuesOf(group)];
      for (const [i, reducer] of this.#stage.reducers.entries())
        row.push(yield* finishReducer(reducer, this.#states[i].take(group), this.#budgets));
      yield row;
    }
  }

  #accumulate(reducer: number, group: number, item: Value): void {
    this.#budgets.budget.chargeBounded(sizeOf(item) / BYTES_PER_UNIT);
    this.#states[reducer].add(group, item);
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
