/**
 * Parses a query in dialect 2 of RediSearch:
 *
 *     query        = union [ "=>" knn [ attributes ] ]
 *     union        = intersection { "|" intersection }
 *     intersection = unary { unary }
 *     unary        = ( "-" | "~" ) unary | atom [ attributes ]
 *     atom         = "(" union ")" | "*" | ismissing | "@" field condition | text
 *
 * A rule returns null if its text consists of stop words.
 */
import type { Argument } from '#engine/search/argument.ts';
import { ArgumentReader } from '#engine/search/argument-reader.ts';
import { quoted, SearchError } from '#engine/search/errors.ts';
import type { IndexSchema, TextField } from '#engine/search/schema/schema.ts';
import { stopWordsOf } from '#engine/search/text/analysis.ts';
import { parseComparison, parseRange } from './numeric-clauses.ts';
import { combine, type KnnClause, type Query, type QueryNode, type VectorClause } from './query.ts';
import { QueryScanner, requireFlag, requireType } from './query-scanner.ts';
import { parseTags, parseText, type TextOptions } from './term-clauses.ts';
import { parseKnn, parseVectorRange, setVectorOption } from './vector-clauses.ts';

const MAX_VECTOR_RANGES = 8;
const MAX_WEIGHT = 1_000_000;
/** Punctuation that only separates words. An apostrophe does so only inside a word. */
const SEPARATORS = /(?:[\t\n\r ,.!?#&+/^`]|(?<=\w)'(?=\w))+/y;
const MATCH_ALL = /\*(?![\w\x80-\xff\\$"])/y;

export interface QueryOptions {
  readonly parameters: ReadonlyMap<string, Argument>;
  readonly isVerbatim: boolean;
  /** The fields that words without a field name search; null for all TEXT fields. */
  readonly textFields: readonly TextField[] | null;
}

export function parseQuery(text: string, schema: IndexSchema, options: QueryOptions): Query {
  const scanner = new QueryScanner(text, schema, options.parameters);
  const parser = new QueryParser(scanner, {
    stopWords: stopWordsOf(schema),
    isVerbatim: options.isVerbatim,
  });
  return parser.parse(options.textFields ?? schema.fields.filter((field) => field.type === 'TEXT'));
}

class QueryParser {
  readonly #scanner: QueryScanner;
  readonly #textOptions: TextOptions;
  readonly #vectorClauses: VectorClause[] = [];
  #isInSingleQuotes = false;

  constructor(scanner: QueryScanner, textOptions: TextOptions) {
    this.#scanner = scanner;
    this.#textOptions = textOptions;
  }

  parse(fields: readonly TextField[]): Query {
    const scanner = this.#scanner;
    const filter = scanner.peek() === '' ? null : this.#union(fields);
    const knn = scanner.accept('=>') ? this.#knn() : null;
    scanner.expectEnd();
    return {
      filter: filter ?? combine('or', []),
      knn,
      distances: byAlias(this.#vectorClauses),
      termCount: scanner.termCount,
    };
  }

  #knn(): KnnClause {
    const knn = parseKnn(this.#scanner);
    this.#vectorClauses.push(knn);
    this.#attributes(knn);
    return knn;
  }

  #union(fields: readonly TextField[]): QueryNode | null {
    const children = [this.#intersection(fields)];
    while (this.#scanner.accept('|')) children.push(this.#intersection(fields));
    return combineNonNull('or', children);
  }

  #intersection(fields: readonly TextField[]): QueryNode | null {
    const children: (QueryNode | null)[] = [];
    while (this.#hasOperand()) children.push(this.#unary(fields));
    if (children.length === 0) throw this.#scanner.error('expected a term');
    return combineNonNull('and', children);
  }

  #hasOperand(): boolean {
    const scanner = this.#scanner;
    do scanner.match(SEPARATORS);
    while (!this.#isInSingleQuotes && scanner.accept("'"));
    return scanner.peek() !== '' && !"|)='".includes(scanner.peek());
  }

  #unary(fields: readonly TextField[]): QueryNode | null {
    const scanner = this.#scanner;
    scanner.countTerms(1);
    const operator = scanner.match(/[-~]/y)?.[0];
    if (operator !== undefined) {
      const child = scanner.nested(() => this.#unary(fields));
      return child && { kind: operator === '-' ? 'not' : 'optional', child };
    }
    const earlierClauses = this.#vectorClauses.length;
    const child = scanner.nested(() => this.#atom(fields));
    const weight = this.#attributes(this.#vectorClauses.at(earlierClauses));
    return child === null || weight === 1 ? child : { kind: 'weight', child, weight };
  }

  #atom(fields: readonly TextField[]): QueryNode | null {
    const scanner = this.#scanner;
    if (scanner.accept('(')) return this.#group(fields, ')');
    if (scanner.accept("'")) return this.#group(fields, "'");
    if (scanner.accept('@')) return this.#fieldCondition();
    if (scanner.match(MATCH_ALL) !== null) return { kind: 'all' };
    if (scanner.match(/ismissing\s*\(\s*@/iy) === null)
      return parseText(scanner, fields, this.#textOptions);
    const field = scanner.field();
    requireFlag(field, 'INDEXMISSING');
    scanner.expect(')');
    return { kind: 'missing', field };
  }

  /** Redis OM groups the words for a field with single quotes. */
  #group(fields: readonly TextField[], closer: ')' | "'"): QueryNode | null {
    const wasInSingleQuotes = this.#isInSingleQuotes;
    this.#isInSingleQuotes = closer === "'";
    const node = this.#union(fields);
    this.#scanner.expect(closer);
    this.#isInSingleQuotes = wasInSingleQuotes;
    return node;
  }

  #fieldCondition(): QueryNode | null {
    const scanner = this.#scanner;
    const field = scanner.field();
    const operator = scanner.match(/[=!]=|[<>]=?/y)?.[0];
    if (operator !== undefined)
      return parseComparison(scanner, requireType(field, 'NUMERIC'), operator);
    if (field.type === 'TEXT') return this.#textCondition(field);
    scanner.expect(':');
    if (field.type === 'TAG') return parseTags(scanner, field);
    if (field.type === 'NUMERIC') return parseRange(scanner, field);
    const range = parseVectorRange(scanner, field);
    if (this.#vectorClauses.push(range) <= MAX_VECTOR_RANGES) return range;
    throw new SearchError(`ERR query has more than ${MAX_VECTOR_RANGES} VECTOR_RANGE clauses`);
  }

  #textCondition(first: TextField): QueryNode | null {
    const scanner = this.#scanner;
    const fields = new Set([first]);
    while (scanner.match(/\|@?/y) !== null) fields.add(requireType(scanner.field(), 'TEXT'));
    scanner.expect(':');
    if (scanner.sees('{')) requireType(first, 'TAG');
    if (scanner.sees('[')) requireType(first, 'NUMERIC');
    return this.#unary([...fields]);
  }

  /** Parses an optional `=>{$name: value; …}`. Returns the weight and applies the other attributes to the clause. */
  #attributes(clause: VectorClause | undefined): number {
    const scanner = this.#scanner;
    let weight = 1;
    if (scanner.match(/=>\s*\{/y) === null) return weight;
    while (!scanner.accept('}')) {
      const name = scanner.require(/\$(\w+)\s*:/y, "'$attribute:'")[1];
      const value = scanner.value();
      if (name.toLowerCase() === 'weight')
        weight = new ArgumentReader([value]).number('$weight', 0, MAX_WEIGHT);
      else if (clause !== undefined) setVectorOption(clause, name, value);
      else throw new SearchError(`ERR unknown or unsupported query attribute ${quoted(name)}`);
      scanner.accept(';');
    }
    return weight;
  }
}

function combineNonNull(
  kind: 'and' | 'or',
  nodes: readonly (QueryNode | null)[],
): QueryNode | null {
  const children = nodes.filter((node) => node !== null);
  return children.length === 0 ? null : combine(kind, children);
}

function byAlias(clauses: readonly VectorClause[]): Map<string, VectorClause> {
  const named = new Map<string, VectorClause>();
  for (const clause of clauses) {
    if (clause.alias === null) continue;
    if (named.has(clause.alias))
      throw new SearchError(`ERR duplicate distance name ${quoted(clause.alias)}`);
    named.set(clause.alias, clause);
  }
  return named;
}
