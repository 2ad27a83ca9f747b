/**
 * Parses a query of RediSearch. From dialect 2 on, the grammar is:
 *
 *     query        = union [ "=>" knn [ attributes ] ]
 *     union        = intersection { "|" intersection }
 *     intersection = unary { unary }
 *     unary        = ( "-" | "~" ) unary | atom [ attributes ]
 *     atom         = "(" union ")" | "*" | ismissing | "@" field condition | text
 *
 * In dialect 1, consecutive words form one atom, and `|` binds more tightly than an intersection. Beyond that, the
 * reach of `-`, `~` and `@field:` differs in ways that Redis does not document, so such queries are refused.
 *
 * A rule returns null if its text consists of stop words.
 */
import type { Argument } from '#engine/search/argument.ts';
import { ArgumentReader } from '#engine/search/argument-reader.ts';
import { quoted, SearchError } from '#engine/search/errors.ts';
import type { IndexSchema, TextField } from '#engine/search/schema/schema.ts';
import { stopWordsOf, WORD_PATTERN } from '#engine/search/text/analysis.ts';
import type { Language } from '#engine/search/text/languages.ts';
import { parseRadius, parseRelation } from './geo-clauses.ts';
import { parseComparison, parseRange } from './numeric-clauses.ts';
import {
  combine,
  type KnnClause,
  type Query,
  type NearNode,
  type QueryNode,
  type Scoring,
  type VectorClause,
} from './query.ts';
import { QueryScanner, requireFlag, requireType } from './query-scanner.ts';
import { parseTags, parseText, type TextOptions } from './term-clauses.ts';
import { parseKnn, parseVectorRange, setVectorOption } from './vector-clauses.ts';

const MAX_VECTOR_RANGES = 8;
const MAX_WEIGHT = 1_000_000;
/** Punctuation that only separates words. An apostrophe does so only inside a word. */
const SEPARATORS = /(?:[\t\n\r ,.!?#&+/^`<>]|=(?!>)|(?<=\w)'(?=\w))+/y;
const MATCH_ALL = /\*(?![\w\x80-\xff\\$"])/y;
const PLAIN_WORD = new RegExp(`${WORD_PATTERN}(?![\\w\\x80-\\xff*('])`, 'y');

type Proximity = Pick<NearNode, 'slop' | 'isInOrder'>;

export interface QueryOptions extends Proximity, Scoring {
  readonly dialect: number;
  readonly parameters: ReadonlyMap<string, Argument>;
  readonly isVerbatim: boolean;
  readonly keepsStopWords: boolean;
  /** Null for the language of the index. */
  readonly language: Language | null;
  /** The fields that words without a field name search; null for all TEXT fields. */
  readonly textFields: readonly TextField[] | null;
}

export function parseQuery(text: string, schema: IndexSchema, options: QueryOptions): Query {
  const scanner = new QueryScanner(text, schema, options.parameters);
  const language = options.language ?? schema.language;
  const parser = new QueryParser(scanner, options, {
    stopWords: options.keepsStopWords ? new Set() : stopWordsOf(schema),
    isVerbatim: options.isVerbatim,
    language,
    mixesLanguages: language !== schema.language || schema.languageField !== null,
    synonyms: schema.synonyms,
  });
  return parser.parse(options.textFields ?? schema.fields.filter((field) => field.type === 'TEXT'));
}

/** Returns Infinity for a negative value, which means no limit. */
export function readSlop(reader: ArgumentReader): number {
  const slop = reader.integer('SLOP', -1, 2 ** 31);
  return slop < 0 ? Infinity : slop;
}

class QueryParser {
  readonly #scanner: QueryScanner;
  readonly #options: QueryOptions;
  readonly #textOptions: TextOptions;
  readonly #vectorClauses: VectorClause[] = [];
  /** The words of the groups that dialect 1 forms without parentheses or a field name. */
  readonly #wordLists = new Map<QueryNode | null, readonly (QueryNode | null)[]>();
  #isInSingleQuotes = false;

  constructor(scanner: QueryScanner, options: QueryOptions, textOptions: TextOptions) {
    this.#scanner = scanner;
    this.#options = options;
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
      scorer: this.#options.scorer,
      payload: this.#options.payload,
    };
  }

  #knn(): KnnClause {
    const knn = parseKnn(this.#scanner);
    this.#vectorClauses.push(knn);
    this.#attributes(null, knn);
    return knn;
  }

  #union(fields: readonly TextField[]): QueryNode | null {
    const children = [this.#intersection(fields)];
    while (this.#scanner.accept('|')) children.push(this.#intersection(fields));
    return unite(children);
  }

  #intersection(fields: readonly TextField[]): QueryNode | null {
    const children: (QueryNode | null)[] = [];
    while (this.#hasOperand())
      children.push(this.#options.dialect === 1 ? this.#tightUnion(fields) : this.#unary(fields));
    if (children.length === 0) throw this.#scanner.error('expected a term');
    // Proximity applies to each word of such a group, as in dialect 2.
    return this.#intersect(children.flatMap((child) => this.#wordLists.get(child) ?? [child]));
  }

  /** A single operand keeps its own proximity. */
  #intersect(operands: readonly (QueryNode | null)[]): QueryNode | null {
    const children = operands.filter((node) => node !== null);
    return children.length < 2
      ? (children.at(0) ?? null)
      : withProximity({ kind: 'and', children }, this.#options);
  }

  #tightUnion(fields: readonly TextField[]): QueryNode | null {
    const children = [this.#unary(fields)];
    while (this.#scanner.accept('|')) {
      if (!this.#hasOperand()) throw this.#scanner.error('expected a term');
      children.push(this.#unary(fields));
    }
    return unite(children);
  }

  /** In dialect 1, throws unless the group ends or one of the characters follows. */
  #requireEndOf(operator: string, followers: string): void {
    if (this.#options.dialect !== 1) return;
    const hasMore = this.#hasOperand() || this.#scanner.sees('|');
    if (hasMore && !followers.includes(this.#scanner.peek()))
      throw this.#scanner.error(
        `in DIALECT 1, put ${operator} and its operand in parentheses, or use DIALECT 2`,
      );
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
      this.#requireEndOf(`'${operator}'`, '');
      return child && { kind: operator === '-' ? 'not' : 'optional', child };
    }
    const earlierClauses = this.#vectorClauses.length;
    const child = scanner.nested(() => this.#atom(fields));
    return this.#attributes(child, this.#vectorClauses.at(earlierClauses));
  }

  #atom(fields: readonly TextField[]): QueryNode | null {
    const scanner = this.#scanner;
    if (scanner.accept('(')) return this.#group(fields, ')');
    if (!scanner.sees("''") && scanner.accept("'")) return this.#group(fields, "'");
    if (scanner.accept('@')) return this.#fieldCondition();
    if (scanner.match(MATCH_ALL) !== null) return { kind: 'all' };
    if (scanner.match(/ismissing\s*\(\s*@/iy) === null) return this.#text(fields);
    const field = scanner.field();
    requireFlag(field, 'INDEXMISSING');
    scanner.expect(')');
    return { kind: 'missing', field };
  }

  #text(fields: readonly TextField[]): QueryNode | null {
    const scanner = this.#scanner;
    const continues = (): boolean => this.#options.dialect === 1 && scanner.seesMatch(PLAIN_WORD);
    const isList = continues();
    const children = [parseText(scanner, fields, this.#textOptions)];
    if (!isList) return this.#intersect(children);
    while (this.#hasOperand() && continues())
      children.push(parseText(scanner, fields, this.#textOptions));
    const list = this.#intersect(children);
    if (list?.kind === 'near') this.#wordLists.set(list, children);
    return list;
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
    if (field.type === 'GEO') return parseRadius(scanner, field);
    if (field.type === 'GEOSHAPE') return parseRelation(scanner, field);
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
    const node = this.#unary([...fields]);
    this.#wordLists.delete(node);
    this.#requireEndOf('a TEXT field', '@-~');
    return node;
  }

  /** Parses an optional `=>{$name: value; …}`. Applies the attributes to the node, or else to the clause. */
  #attributes(node: QueryNode | null, clause: VectorClause | undefined): QueryNode | null {
    const scanner = this.#scanner;
    if (scanner.match(/=>\s*\{/y) === null) return node;
    let weight = 1;
    let { slop, isInOrder } = node?.kind === 'near' ? node : this.#options;
    while (!scanner.accept('}')) {
      const name = scanner.require(/\$(\w+)\s*:/y, "'$attribute:'")[1];
      const value = scanner.value();
      const reader = new ArgumentReader([name, value]);
      if (reader.accept('WEIGHT')) weight = reader.number('$weight', 0, MAX_WEIGHT);
      else if (reader.accept('SLOP')) slop = readSlop(reader);
      else if (reader.accept('INORDER'))
        isInOrder = reader.oneOf('$inorder', ['TRUE', 'FALSE']) === 'TRUE';
      else if (clause !== undefined) setVectorOption(clause, name, value);
      else throw new SearchError(`ERR unknown or unsupported query attribute ${quoted(name)}`);
      scanner.accept(';');
    }
    const child = withProximity(node, { slop, isInOrder });
    return child === null || weight === 1 ? child : { kind: 'weight', child, weight };
  }
}

/** As in RediSearch, proximity affects only an intersection. */
function withProximity(node: QueryNode | null, { slop, isInOrder }: Proximity): QueryNode | null {
  if (node?.kind !== 'and' && node?.kind !== 'near') return node;
  const { children } = node;
  return slop === Infinity && !isInOrder
    ? { kind: 'and', children }
    : { kind: 'near', children, slop, isInOrder };
}

function unite(operands: readonly (QueryNode | null)[]): QueryNode | null {
  const children = operands.filter((node) => node !== null);
  return children.length === 0 ? null : combine('or', children);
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
