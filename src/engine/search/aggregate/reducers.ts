/**
 * Implements the reducers of GROUPBY. A reducer turns each row into items and accumulates them. A shard sends its
 * accumulated state as items too, so merging is the same operation as reducing.
 */
import type { Steps } from '#base/steps.ts';
import { ArgumentReader } from '#engine/search/argument-reader.ts';
import { quoted, SearchError } from '#engine/search/errors.ts';
import type { Budgets, MemoryBudget } from '#engine/search/limits.ts';
import { firstRows } from '#engine/search/results/top-rows.ts';
import {
  compareValues,
  identityOf,
  sizeOf,
  toNumber,
  VALUE_BYTES,
  type Value,
} from '#engine/search/results/values.ts';
import { ORDER_COLUMN } from './row.ts';

export interface Accumulator<Item extends Value = Value> {
  readonly items: readonly Item[];
  add(item: Item, memory: MemoryBudget): void;
}

export interface Reducer<Item extends Value = Value> {
  /** True if {@link finish} needs the items in ascending order. */
  readonly sortsItems: boolean;
  itemsOf(row: readonly Value[]): readonly Item[];
  createAccumulator(): Accumulator<Item>;
  finish(items: readonly Item[]): Value;
}

/** Combines all items into one. */
class Fold<Item extends Value> implements Accumulator<Item> {
  items: Item[] = [];
  readonly #combine: (a: Item, b: Item) => Item;

  constructor(combine: (a: Item, b: Item) => Item) {
    this.#combine = combine;
  }

  add(item: Item, memory: MemoryBudget): void {
    const oldBytes = sizeOf(this.items);
    if (this.items.length === 0) this.items = [item];
    else this.items[0] = this.#combine(this.items[0], item);
    memory.reserve(sizeOf(this.items) - oldBytes);
  }
}

class AllItems implements Accumulator {
  readonly items: Value[] = [];

  add(item: Value, memory: MemoryBudget): void {
    memory.reserve(sizeOf(item));
    this.items.push(item);
  }
}

class DistinctItems extends AllItems {
  readonly #seen = new Set<string>();

  override add(item: Value, memory: MemoryBudget): void {
    const identity = identityOf(item);
    if (this.#seen.has(identity)) return;
    memory.reserve(sizeOf(identity) + VALUE_BYTES);
    this.#seen.add(identity);
    super.add(item, memory);
  }
}

function fold<Item extends Value>(
  itemsOf: Reducer<Item>['itemsOf'],
  combine: (a: Item, b: Item) => Item,
  finish: (item: Item | undefined) => Value,
): Reducer<Item> {
  return {
    sortsItems: false,
    itemsOf,
    createAccumulator: () => new Fold(combine),
    finish: (items) => finish(items.at(0)),
  };
}

function numbersIn(column: number): (row: readonly Value[]) => number[] {
  return (row) => {
    const number = toNumber(row[column] ?? null);
    return Number.isNaN(number) ? [] : [number];
  };
}

/** `squares` is the sum of the squared differences from the mean. */
type Moments = readonly [count: number, sum: number, squares: number];

function combineMoments(
  [countA, sumA, squaresA]: Moments,
  [countB, sumB, squaresB]: Moments,
): Moments {
  const count = countA + countB;
  const between = ((sumA / countA - sumB / countB) ** 2 * countA * countB) / count;
  return [count, sumA + sumB, squaresA + squaresB + between];
}

function moments(column: number, finish: (moments: Moments) => number): Reducer {
  const numbers = numbersIn(column);
  return fold<Moments>(
    (row) => numbers(row).map((number) => [1, number, 0]),
    combineMoments,
    (item) => finish(item ?? [0, 0, 0]),
  );
}

function distinct(column: number, sortsItems: boolean, finish: Reducer['finish']): Reducer {
  const itemsOf = (row: readonly Value[]): readonly Value[] => {
    const value = row[column] ?? [];
    return typeof value === 'object' ? value : [value];
  };
  return { sortsItems, itemsOf, createAccumulator: () => new DistinctItems(), finish };
}

function quantile(column: number, fraction: number): Reducer {
  return {
    sortsItems: true,
    itemsOf: numbersIn(column),
    createAccumulator: () => new AllItems(),
    finish: (items) => items.at(Math.max(0, Math.ceil(fraction * items.length) - 1)) ?? Number.NaN,
  };
}

function firstValue(column: number, orderColumn: number, isDescending: boolean): Reducer {
  return fold<readonly [value: Value, order: Value]>(
    (row) => [[row[column] ?? null, row[orderColumn] ?? null]],
    (a, b) => ((compareValues(a[1], b[1], isDescending) || compareValues(a[0], b[0])) <= 0 ? a : b),
    (item) => item?.[0] ?? null,
  );
}

const add = (a: number, b: number): number => a + b;

/** `column` reads the next argument as a property. */
const REDUCERS: Readonly<
  Record<string, (column: () => number, reader: ArgumentReader) => Reducer>
> = {
  COUNT: () =>
    fold(
      () => [1],
      add,
      (count) => count ?? 0,
    ),
  SUM: (column) => fold(numbersIn(column()), add, (sum) => sum ?? 0),
  MIN: (column) => fold(numbersIn(column()), Math.min, (min) => min ?? Infinity),
  MAX: (column) => fold(numbersIn(column()), Math.max, (max) => max ?? -Infinity),
  AVG: (column) => moments(column(), ([count, sum]) => sum / count),
  STDDEV: (column) =>
    moments(column(), ([count, , squares]) => (count < 2 ? 0 : Math.sqrt(squares / (count - 1)))),
  COUNT_DISTINCT: (column) => distinct(column(), false, (items) => items.length),
  COUNT_DISTINCTISH: (column) => distinct(column(), false, (items) => items.length),
  TOLIST: (column) => distinct(column(), true, (items) => items),
  QUANTILE: (column, reader) => quantile(column(), reader.number('QUANTILE', 0, 1)),
  FIRST_VALUE: (column, reader) =>
    firstValue(
      column(),
      reader.accept('BY') ? column() : ORDER_COLUMN,
      !reader.accept('ASC') && reader.accept('DESC'),
    ),
};

export function parseReducer(
  name: string,
  args: readonly string[],
  columnOf: (name: string) => number,
): Reducer {
  const upperName = name.toUpperCase();
  if (!Object.hasOwn(REDUCERS, upperName))
    throw new SearchError(`ERR unknown or unsupported reducer ${quoted(name)}`);
  const reader = new ArgumentReader(args);
  const reducer = REDUCERS[upperName](() => columnOf(reader.string(upperName)), reader);
  if (!reader.isAtEnd) throw reader.unexpected();
  return reducer;
}

export function* finishReducer(
  reducer: Reducer,
  items: readonly Value[],
  budgets: Budgets,
): Steps<Value> {
  return reducer.finish(
    reducer.sortsItems ? yield* firstRows([items], Infinity, compareValues, budgets) : items,
  );
}
