/** Implements FT.SEARCH. Each shard returns its best hits with their fields, and the merge selects the page. */
import { latin1 } from '#base/bytes.ts';
import type { Steps } from '#base/steps.ts';
import { quoted, SearchError } from '#engine/search/errors.ts';
import { execute } from '#engine/search/execution/execute.ts';
import {
  isDeclared,
  type Match,
  type Property,
  resolveProperty,
} from '#engine/search/execution/match.ts';
import type { QueryContext } from '#engine/search/execution/query-context.ts';
import { type Budgets, MemoryBudget } from '#engine/search/limits.ts';
import { type ReplyRow, resultsReply, type WriteReply } from '#engine/search/results/replies.ts';
import { firstRows, TopRows } from '#engine/search/results/top-rows.ts';
import { type Cell, compareValues, sizeOf } from '#engine/search/results/values.ts';
import type { IndexSchema } from '#engine/search/schema/schema.ts';
import { lowerCase } from '#engine/search/text/analysis.ts';
import type { Plan } from './plan.ts';
import type { SearchOptions } from './search-options.ts';

type SortValue = string | number | null;
type Hit = readonly [
  key: string,
  distance: number,
  sortValue: SortValue,
  score: number,
  fields: Cell[],
];
const KEY = 0;
const DISTANCE = 1;
const SORT_VALUE = 2;
const FIELDS = 4;
/** Longer field values are kept outside the JavaScript heap. */
const MAX_STRING_BYTES = 256;

function byDistance(a: Hit, b: Hit): number {
  return compareValues(a[DISTANCE], b[DISTANCE]) || compareValues(a[KEY], b[KEY]);
}

export class SearchPlan implements Plan<Hit> {
  readonly options: SearchOptions;
  readonly #sortProperty: Property;
  readonly #isDescending: boolean;
  readonly #ignoresCase: boolean;
  readonly #returned = new Map<string, Property>();

  constructor(options: SearchOptions, schema: IndexSchema) {
    const { query, sortBy, returned } = options;
    const sortName = sortBy ?? query.knn?.alias ?? '__score';
    this.options = options;
    this.#sortProperty = resolveProperty(sortName, schema, query);
    if (!isDeclared(this.#sortProperty))
      throw new SearchError(`ERR Property ${quoted(sortName)} not loaded nor in schema`);
    this.#isDescending = sortBy === null ? query.knn === null : options.isDescending;
    this.#ignoresCase = sortsWithoutCase(this.#sortProperty);
    for (const name of (returned ?? query.distances).keys()) {
      this.#returned.set(name, resolveProperty(returned?.get(name) ?? name, schema, query));
    }
  }

  *run(context: QueryContext): Steps<{ total: number; rows: Hit[] }> {
    const { query, offset, count, hasContent } = this.options;
    const { knn } = query;
    const top = new TopRows(
      knn?.k ?? offset + count,
      knn === null ? this.#bySortValue : byDistance,
      context,
    );
    let total = 0;
    yield* execute(context, query, (match) => {
      total++;
      if (count === 0) return;
      const hit = this.#hitOf(match);
      if (!top.admit(hit)) return;
      if (hasContent)
        this.#loadFields(match, hit[FIELDS], new MemoryBudget(context.memory.leftBytes));
      top.push(hit);
    });
    return { total, rows: yield* top.drain() };
  }

  *merge(
    rowsByShard: readonly (readonly Hit[])[],
    total: number,
    budgets: Budgets,
  ): Steps<WriteReply> {
    const { query, offset, count } = this.options;
    const { knn } = query;
    const lists =
      knn === null || rowsByShard.length === 1
        ? rowsByShard
        : [yield* firstRows(rowsByShard, knn.k, byDistance, budgets)];
    const isSorted = lists.length === 1 && (knn === null || this.#sortsByKnnDistance);
    const hits = isSorted
      ? lists[0]
      : yield* firstRows(lists, offset + count, this.#bySortValue, budgets);
    const rows = hits.slice(offset, offset + count).map((hit) => this.#replyRowOf(hit));
    return resultsReply(Math.min(total, knn?.k ?? total), rows);
  }

  get #sortsByKnnDistance(): boolean {
    const property = this.#sortProperty;
    return (
      property.kind === 'distance' &&
      property.clause === this.options.query.knn &&
      !this.#isDescending
    );
  }

  /** Keys break ties, so that pages do not depend on the member or on the layout of the slots. */
  readonly #bySortValue = (a: Hit, b: Hit): number =>
    compareValues(a[SORT_VALUE], b[SORT_VALUE], this.#isDescending) ||
    compareValues(a[KEY], b[KEY]);

  #hitOf(match: Match): Hit {
    const value = match.value(this.#sortProperty);
    const sortValue = this.#ignoresCase && typeof value === 'string' ? lowerCase(value) : value;
    return [
      match.key(),
      match.knnDistance,
      sortValue,
      this.options.withScores ? match.score() : 0,
      [],
    ];
  }

  #loadFields(match: Match, fields: Cell[], memory: MemoryBudget): void {
    const add = (name: string, value: Cell): void => {
      if (value === null) return;
      memory.reserve(sizeOf(value));
      fields.push(name, value instanceof Uint8Array ? copyOf(value) : value);
    };
    for (const [name, property] of this.#returned) add(name, match.load(property));
    if (this.options.returned !== null) return;
    match.loadAll((name, value) => {
      if (!this.#returned.has(name)) add(name, value);
    });
  }

  #replyRowOf([key, , sortValue, score, fields]: Hit): ReplyRow {
    const { withScores, withSortKeys, sortBy, hasContent } = this.options;
    return {
      key,
      score: withScores ? score : undefined,
      sortKey: withSortKeys ? sortKeyOf(sortBy === null ? null : sortValue) : undefined,
      fields: hasContent ? fields : undefined,
    };
  }
}

function sortsWithoutCase(property: Property): boolean {
  if (property.kind !== 'stored' || property.field === undefined) return false;
  const { flags } = property.field;
  return flags.has('SORTABLE') && !flags.has('UNF') && !flags.has('CASESENSITIVE');
}

function copyOf(bytes: Uint8Array): Cell {
  return bytes.length > MAX_STRING_BYTES ? bytes.slice() : latin1(bytes);
}

function sortKeyOf(value: SortValue): string | null {
  if (value === null) return null;
  return typeof value === 'number' ? `#${value}` : `$${value}`;
}
