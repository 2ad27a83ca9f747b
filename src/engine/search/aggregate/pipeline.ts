/** Builds the pipeline of FT.AGGREGATE, and resolves property names to columns. */
import { quoted, SearchError } from '#engine/search/errors.ts';
import { isDeclared, type Property, resolveProperty } from '#engine/search/execution/match.ts';
import type { CursorOptions } from '#engine/search/plans/plan.ts';
import type { CommonOptions } from '#engine/search/query/common-options.ts';
import { withoutAtSign } from '#engine/search/query/projections.ts';
import type { Query } from '#engine/search/query/query.ts';
import type { IndexSchema } from '#engine/search/schema/schema.ts';
import type { GroupStage, SortStage } from './collectors.ts';
import { type Expression, parseExpression } from './expression.ts';
import { parseReducer } from './reducers.ts';
import { FIRST_NAMED_COLUMN } from './row.ts';

const MAX_COLUMNS = 1024;
/** The name of a column that replies omit. */
export const MATCHED_WORDS = '__matched_terms()';

/** An APPLY, or a FILTER if `column` is null. */
export interface Transform {
  readonly expression: Expression;
  readonly column: number | null;
}

/** Transforms that process one row at a time, followed by a stage that needs all rows. */
export interface Segment {
  readonly transforms: readonly Transform[];
  readonly stage: SortStage | GroupStage;
}

export interface ReducerCall {
  readonly name: string;
  readonly args: readonly string[];
  readonly alias: string;
}

export class Pipeline {
  readonly options: CommonOptions;
  readonly query: Query;
  /** The properties to read from each document, by column. */
  readonly loads = new Map<number, Property>();
  /** The shards run the first segment. */
  readonly segments: Segment[] = [];
  /** The columns after the stages so far, by name. */
  readonly columns = new Map<string, number>();
  /** The number of columns before the first GROUPBY. */
  documentWidth = FIRST_NAMED_COLUMN;
  /** The columns that a stage reads, as opposed to those that only the reply shows. */
  readonly usedColumns = new Set<number>();
  /** The names that LOAD has read and that no APPLY has replaced, with their properties. */
  readonly requested = new Map<string, Property>();
  /** The column that `matched_terms()` reads; null if no expression calls it. */
  matchedWordsColumn: number | null = null;
  cursor: Pick<CursorOptions, 'count' | 'maxIdleMs'> | null = null;
  loadsAll = false;
  isGrouped = false;
  readonly #schema: IndexSchema;
  #transforms: Transform[] = [];

  constructor(schema: IndexSchema, query: Query, options: CommonOptions) {
    this.#schema = schema;
    this.query = query;
    this.options = options;
    for (const [alias, clause] of query.distances) {
      this.load(alias, alias);
      if (clause === query.knn) this.sort([{ name: alias, isDescending: false }], query.knn.k);
    }
  }

  load(name: string, identifier: string): void {
    this.#requireDocuments();
    if (this.columns.has(name)) return;
    this.loads.set(this.#define(name), resolveProperty(identifier, this.#schema, this.query));
  }

  /** Adds a property of a LOAD stage. */
  request(name: string, identifier: string): void {
    if (!this.columns.has(name) || this.loads.has(this.columns.get(name) ?? -1))
      this.requested.set(name, resolveProperty(identifier, this.#schema, this.query));
    this.load(name, identifier);
  }

  loadAll(): void {
    this.#requireDocuments();
    this.loadsAll = true;
  }

  /** Adds an APPLY, or a FILTER if `alias` is null. */
  transform(text: string, alias: string | null): void {
    const expression = parseExpression(text, {
      parameters: this.options.parameters,
      columnOf: this.#columnOf,
      matchedWordsColumn: () => this.#defineMatchedWords(),
    });
    if (alias !== null) this.requested.delete(alias);
    this.#transforms.push({ expression, column: alias === null ? null : this.#define(alias) });
  }

  sort(order: readonly { name: string; isDescending: boolean }[], count: number): void {
    const keys = order.map(({ name, isDescending }) => ({
      column: this.#columnOf(name),
      isDescending,
    }));
    this.#endSegment({
      kind: 'sort',
      keys: [...keys, ...this.#takeGroupOrder()],
      offset: 0,
      count,
    });
  }

  /**
   * A LIMIT directly after a SORTBY narrows that stage, so that it keeps fewer rows. `LIMIT 0 0` counts the rows of a
   * stage that is already limited.
   */
  limit(offset: number, count: number): void {
    const last = this.segments.at(-1);
    if (
      this.#transforms.length > 0 ||
      last?.stage.kind !== 'sort' ||
      (count === 0 && last.stage.count !== Infinity)
    ) {
      this.#endSegment({ kind: 'sort', keys: [], offset, count });
      return;
    }
    const left = Math.max(0, last.stage.count - offset);
    const stage = {
      ...last.stage,
      offset: last.stage.offset + offset,
      count: Math.min(count, left),
    };
    this.segments[this.segments.length - 1] = { ...last, stage };
  }

  group(names: readonly string[], calls: readonly ReducerCall[]): void {
    const columns = names.map(this.#columnOf);
    const reducers = calls.map(({ name, args }) => parseReducer(name, args, this.#columnOf));
    this.#endSegment({ kind: 'group', columns, reducers, sortsGroups: true });
    this.isGrouped = true;
    this.requested.clear();
    this.columns.clear();
    for (const name of [...names.map(withoutAtSign), ...calls.map(({ alias }) => alias)]) {
      if (this.columns.has(name))
        throw new SearchError(`ERR Property ${quoted(name)} specified more than once`);
      this.#define(name);
    }
  }

  end(): void {
    if (this.segments.length === 0 || this.#transforms.length > 0) this.limit(0, Infinity);
  }

  /** Loads a field of the schema on its first use. */
  readonly #columnOf = (given: string): number => {
    const name = this.columns.has(given) ? given : withoutAtSign(given);
    if (
      !this.isGrouped &&
      (this.loadsAll || isDeclared(resolveProperty(name, this.#schema, this.query)))
    )
      this.load(name, name);
    const column = this.columns.get(name);
    if (column === undefined)
      throw new SearchError(`ERR Property ${quoted(name)} not loaded nor in pipeline`);
    this.usedColumns.add(column);
    return column;
  };

  #defineMatchedWords(): number {
    if (this.isGrouped) throw new SearchError('ERR matched_terms() cannot follow GROUPBY');
    this.matchedWordsColumn = this.#define(MATCHED_WORDS);
    return this.matchedWordsColumn;
  }

  #define(name: string): number {
    const column = this.columns.get(name) ?? FIRST_NAMED_COLUMN + this.columns.size;
    this.columns.set(name, column);
    if (this.columns.size > MAX_COLUMNS)
      throw new SearchError(`ERR a row can have at most ${MAX_COLUMNS} properties`);
    if (!this.isGrouped) this.documentWidth = FIRST_NAMED_COLUMN + this.columns.size;
    return column;
  }

  /**
   * Returns sort keys that break ties in the order of the preceding GROUPBY, which then need not sort all its groups.
   * Returns none if an APPLY has replaced a grouped value.
   */
  #takeGroupOrder(): SortStage['keys'] {
    const last = this.segments.at(-1);
    if (last?.stage.kind !== 'group') return [];
    const columns = last.stage.columns.map((_, i) => FIRST_NAMED_COLUMN + i);
    if (this.#transforms.some(({ column }) => column !== null && columns.includes(column)))
      return [];
    this.segments[this.segments.length - 1] = {
      ...last,
      stage: { ...last.stage, sortsGroups: false },
    };
    return columns.map((column) => ({ column, isDescending: false }));
  }

  #endSegment(stage: Segment['stage']): void {
    this.segments.push({ transforms: this.#transforms, stage });
    this.#transforms = [];
  }

  #requireDocuments(): void {
    if (this.isGrouped) throw new SearchError('ERR LOAD cannot follow GROUPBY');
  }
}
