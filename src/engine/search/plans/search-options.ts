/** Parses the query and the options of FT.SEARCH. */
import type { ArgumentReader } from '#engine/search/argument-reader.ts';
import { SearchError } from '#engine/search/errors.ts';
import { MAX_RESULTS } from '#engine/search/limits.ts';
import { CommonOptions } from '#engine/search/query/common-options.ts';
import { readRadius } from '#engine/search/query/geo-clauses.ts';
import { parseBound } from '#engine/search/query/numeric-clauses.ts';
import { parseQuery } from '#engine/search/query/parse-query.ts';
import { readProjections, withoutAtSign } from '#engine/search/query/projections.ts';
import { combine, type Query, type QueryNode } from '#engine/search/query/query.ts';
import { findField, requireType } from '#engine/search/query/query-scanner.ts';
import { ExcerptOptions } from '#engine/search/results/excerpts.ts';
import type { IndexSchema } from '#engine/search/schema/schema.ts';

const MAX_KEYS = 16_384;
const MAX_FILTERS = 128;

export class SearchOptions extends CommonOptions {
  readonly query: Query;
  offset = 0;
  count = 10;
  hasContent = true;
  withScores = false;
  withPayloads = false;
  withSortKeys = false;
  sortBy: string | null = null;
  isDescending = false;
  /** The identifiers to return, by name; null for the whole document. */
  returned: ReadonlyMap<string, string> | null = null;
  readonly excerpts = new ExcerptOptions();
  readonly #schema: IndexSchema;
  readonly #filters: QueryNode[] = [];
  #isCountOnly = false;

  /** @param reader is positioned at the query. */
  constructor(reader: ArgumentReader, schema: IndexSchema) {
    super();
    this.#schema = schema;
    const text = reader.string('the query');
    while (!reader.isAtEnd) this.read(reader);
    if (this.#isCountOnly) this.count = 0;
    if (this.returned?.size === 0 || this.count === 0) this.hasContent = false;
    const query = parseQuery(text, schema, this);
    this.query = { ...query, filter: combine('and', [query.filter, ...this.#filters]) };
  }

  override read(reader: ArgumentReader): void {
    if (reader.accept('NOCONTENT')) this.hasContent = false;
    else if (reader.accept('WITHSCORES')) this.withScores = true;
    else if (reader.accept('WITHPAYLOADS')) this.withPayloads = true;
    else if (reader.accept('WITHSORTKEYS')) this.withSortKeys = true;
    else if (reader.accept('COUNT')) this.#isCountOnly = true;
    else if (reader.accept('RETURN')) this.returned = readProjections(reader, 'RETURN');
    else if (reader.accept('LIMIT')) this.#readLimit(reader);
    else if (reader.accept('SORTBY')) this.#readSortBy(reader);
    else if (reader.accept('FILTER')) this.#readFilter(reader);
    else if (reader.accept('GEOFILTER')) this.#readGeoFilter(reader);
    else if (reader.accept('INKEYS'))
      this.#addFilter({ kind: 'keys', keys: reader.list('INKEYS', MAX_KEYS) });
    else if (reader.accept('INFIELDS')) this.#readTextFields(reader);
    else if (!this.excerpts.read(reader, this.#schema)) super.read(reader);
  }

  #readLimit(reader: ArgumentReader): void {
    this.offset = reader.integer('LIMIT', 0, MAX_RESULTS);
    this.count = reader.integer('LIMIT', 0, MAX_RESULTS);
  }

  #readSortBy(reader: ArgumentReader): void {
    this.sortBy = withoutAtSign(reader.string('SORTBY'));
    this.isDescending = !reader.accept('ASC') && reader.accept('DESC');
  }

  #readFilter(reader: ArgumentReader): void {
    const field = requireType(findField(this.#schema, reader.string('FILTER')), 'NUMERIC');
    const min = parseBound(reader.string('FILTER'));
    const max = parseBound(reader.string('FILTER'));
    this.#addFilter({ kind: 'range', field, min, max });
  }

  #readGeoFilter(reader: ArgumentReader): void {
    const field = requireType(findField(this.#schema, reader.string('GEOFILTER')), 'GEO');
    this.#addFilter(readRadius(reader, field));
  }

  #addFilter(filter: QueryNode): void {
    if (this.#filters.push(filter) <= MAX_FILTERS) return;
    throw new SearchError(
      `ERR a query can have at most ${MAX_FILTERS} FILTER, GEOFILTER and INKEYS options`,
    );
  }

  #readTextFields(reader: ArgumentReader): void {
    const names = reader.list('INFIELDS', this.#schema.fields.length);
    this.textFields = names.map((name) => requireType(findField(this.#schema, name), 'TEXT'));
  }
}
