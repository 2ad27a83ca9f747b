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
import type { Rows } from '#engine/search/results/part.ts';
import { type ReplyRow, resultsReply } from '#engine/search/results/replies.ts';
import { firstRows, TopRows } from '#engine/search/results/top-rows.ts';
import { type Cell, compareValues, sizeOf } from '#engine/search/results/values.ts';
import type { IndexSchema } from '#engine/search/schema/schema.ts';
import { lowerCase } from '#engine/search/text/analysis.ts';
import { type Merged, narrowedQuery, type Pass, type Plan } from './plan.ts';
import type { SearchOptions } from './search-options.ts';

type SortValue = string | number | null;
type Hit = readonly [
  key: string,
  distance: number,
  sortValue: SortValue,
  score: number,
  fields: Cell[],
  payload: string | null,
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

  get skipsRows(): boolean {
    const { query, offset, count, hasContent } = this.options;
    return hasContent && (query.knn?.k ?? offset + count) > count;
  }

  get readsCandidates(): boolean {
    const { sortBy, count, hasContent } = this.options;
    return hasContent && count > 0 && sortBy !== null;
  }

  *run(context: QueryContext, pass: Pass): Steps<{ total: number; rows: Hit[] }> {
    const { query, count, hasContent } = this.options;
    const { knn } = query;
    const top = new TopRows(
      knn?.k ?? this.#offsetIn(pass) + count,
      knn === null ? this.#bySortValue : byDistance,
      context,
    );
    let total = 0;
    yield* execute(context, narrowedQuery(query, pass), (match) => {
      total++;
      if (count === 0) return;
      const hit = this.#hitOf(match);
      if (!top.admit(hit)) return;
      if (hasContent && pass.kind !== 'rank') this.#loadFields(match, hit[FIELDS], context);
      top.push(hit);
    });
    return { total, rows: yield* top.drain() };
  }

  *merge(
    rowsByShard: readonly Rows<Hit>[],
    matches: number,
    budgets: Budgets,
    pass: Pass,
  ): Steps<Merged> {
    const { query, count } = this.options;
    const { knn } = query;
    const offset = this.#offsetIn(pass);
    const lists =
      knn === null || rowsByShard.length === 1
        ? rowsByShard
        : [yield* firstRows(rowsByShard, knn.k, byDistance, budgets)];
    const [first] = lists;
    const isSorted = lists.length === 1 && (knn === null || this.#sortsByKnnDistance);
    const hits =
      isSorted && Array.isArray(first)
        ? (first as Hit[])
        : yield* firstRows(lists, offset + count, this.#bySortValue, budgets);
    const page = hits.slice(offset, offset + count);
    const total = pass.kind === 'load' ? pass.total : Math.min(matches, knn?.k ?? matches);
    return {
      total,
      keys: page.map((hit) => hit[KEY]),
      sortValues:
        pass.kind === 'whole' || this.#sortProperty.kind === 'score'
          ? []
          : page.map((hit) => [hit[DISTANCE], hit[SORT_VALUE]]),
      write: resultsReply(
        total,
        page.map((hit) => this.#replyRowOf(hit)),
      ),
    };
  }

  #offsetIn(pass: Pass): number {
    return pass.kind === 'load' ? 0 : this.options.offset;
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
      this.options.withPayloads ? match.payload() : null,
    ];
  }

  #loadFields(match: Match, fields: Cell[], { memory: shared, budget }: Budgets): void {
    const { returned, returnsAllMatches, excerpts } = this.options;
    const memory = new MemoryBudget(shared.leftBytes);
    // The document cannot be read again while its fields are visited.
    const language = excerpts.isEmpty ? null : match.language();
    const add = (name: string, identifier: string | null, stored: Cell): void => {
      if (stored === null) return;
      const field = identifier === null ? undefined : excerpts.fieldWith(identifier);
      let value = stored instanceof Uint8Array ? copyOf(stored) : stored;
      if (field !== undefined && language !== null && stored instanceof Uint8Array)
        value = excerpts.apply(
          field,
          latin1(stored),
          language,
          (word) => match.matchesWord(field, word),
          budget,
        );
      memory.reserve(sizeOf(value));
      fields.push(name, value);
    };
    for (const [name, property] of this.#returned) {
      const identifier = property.kind === 'stored' ? property.identifier : null;
      add(name, identifier, returnsAllMatches ? match.loadMatches(property) : match.load(property));
    }
    if (returned !== null) return;
    match.loadAll(returnsAllMatches, (name, value) => {
      if (!this.#returned.has(name)) add(name, name, value);
    });
  }

  #replyRowOf([key, , sortValue, score, fields, payload]: Hit): ReplyRow {
    const { withScores, withPayloads, withSortKeys, sortBy, hasContent } = this.options;
    return {
      key,
      score: withScores ? score : undefined,
      payload: withPayloads ? payload : undefined,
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
