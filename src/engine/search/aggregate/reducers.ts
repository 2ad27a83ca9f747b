/**
 * Implements the reducers of GROUPBY. A reducer turns each row into items and accumulates them. A shard sends its
 * accumulated state as items too, so merging is the same operation as reducing.
 */
import type { Steps } from '#base/steps.ts';
import { ArgumentReader } from '#engine/search/argument-reader.ts';
import { quoted, SearchError } from '#engine/search/errors.ts';
import type { Budgets, MemoryShare } from '#engine/search/limits.ts';
import { firstRows } from '#engine/search/results/top-rows.ts';
import { compareValues, identityOf, toNumber, type Value } from '#engine/search/results/values.ts';
import { hashOf } from './group-table.ts';
import {
  DistinctStates,
  FirstStates,
  ListStates,
  NumberStates,
  type States,
} from './reducer-states.ts';
import { ORDER_COLUMN } from './row.ts';

export interface Reducer<Item extends Value = Value> {
  /** True if {@link finish} needs the items in ascending order. */
  readonly sortsItems: boolean;
  itemsOf(row: readonly Value[]): readonly Item[];
  createStates(memory: MemoryShare): States<Item>;
  finish(items: readonly Item[]): Value;
}

function foldNumbers<Item extends number | readonly number[]>(
  width: number,
  itemsOf: Reducer<Item>['itemsOf'],
  combine: (a: Item, b: Item) => Item,
  finish: (item: Item | undefined) => Value,
): Reducer<Item> {
  return {
    sortsItems: false,
    itemsOf,
    createStates: (memory) => new NumberStates(width, combine, memory),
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
  return foldNumbers<Moments>(
    3,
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
  return { sortsItems, itemsOf, createStates: (memory) => new DistinctStates(memory), finish };
}

function quantile(column: number, fraction: number): Reducer {
  return {
    sortsItems: true,
    itemsOf: numbersIn(column),
    createStates: (memory) => new ListStates(memory),
    finish: (items) => items.at(Math.max(0, Math.ceil(fraction * items.length) - 1)) ?? Number.NaN,
  };
}

type Ranked = readonly [value: Value, order: Value];

function compareRanked(a: Ranked, b: Ranked, isDescending: boolean): number {
  return compareValues(a[1], b[1], isDescending) || compareValues(a[0], b[0]);
}

function firstValue(column: number, orderColumn: number, isDescending: boolean): Reducer {
  const reducer: Reducer<Ranked> = {
    sortsItems: false,
    itemsOf: (row) => [[row[column] ?? null, row[orderColumn] ?? null]],
    createStates: (memory) =>
      new FirstStates(1, (a, b) => compareRanked(a, b, isDescending), memory),
    finish: (items) => items.at(0)?.[0] ?? null,
  };
  return reducer;
}

/** Keeps the values of the rows whose keys have the lowest hashes, so the sample does not depend on the shards. */
function sample(column: number, size: number): Reducer {
  const reducer: Reducer<Ranked> = {
    sortsItems: false,
    itemsOf: (row) =>
      (row[column] ?? null) === null ? [] : [[row[column], hashOf(identityOf(row[ORDER_COLUMN]))]],
    createStates: (memory) => new FirstStates(size, (a, b) => compareRanked(a, b, false), memory),
    finish: (items) => items.map(([value]) => value),
  };
  return reducer;
}

const MAX_SAMPLE_SIZE = 1000;
const add = (a: number, b: number): number => a + b;

/** `column` reads the next argument as a property. */
const REDUCERS: Readonly<
  Record<string, (column: () => number, reader: ArgumentReader) => Reducer>
> = {
  COUNT: () =>
    foldNumbers(
      1,
      () => [1],
      add,
      (count) => count ?? 0,
    ),
  SUM: (column) => foldNumbers(1, numbersIn(column()), add, (sum) => sum ?? 0),
  MIN: (column) => foldNumbers(1, numbersIn(column()), Math.min, (min) => min ?? Infinity),
  MAX: (column) => foldNumbers(1, numbersIn(column()), Math.max, (max) => max ?? -Infinity),
  AVG: (column) => moments(column(), ([count, sum]) => sum / count),
  STDDEV: (column) =>
    moments(column(), ([count, , squares]) => (count < 2 ? 0 : Math.sqrt(squares / (count - 1)))),
  COUNT_DISTINCT: (column) => distinct(column(), false, (items) => items.length),
  COUNT_DISTINCTISH: (column) => distinct(column(), false, (items) => items.length),
  TOLIST: (column) => distinct(column(), true, (items) => items),
  QUANTILE: (column, reader) => quantile(column(), reader.number('QUANTILE', 0, 1)),
  RANDOM_SAMPLE: (column, reader) =>
    sample(column(), reader.integer('RANDOM_SAMPLE', 1, MAX_SAMPLE_SIZE)),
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
