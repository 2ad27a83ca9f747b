/** Gives access to the document that a query has just matched. One instance serves all matches of a query. */
import { latin1 } from '#base/bytes.ts';
import { dictionaryOf } from '#engine/search/documents/analyzer.ts';
import { type DocumentReader, loadSetting } from '#engine/search/documents/document-reader.ts';
import {
  NOT_STORED,
  operandOfSortTerm,
  textOfSortTerm,
} from '#engine/search/documents/sort-values.ts';
import { BYTES_PER_UNIT } from '#engine/search/limits.ts';
import type { Query, VectorClause } from '#engine/search/query/query.ts';
import type { Field, IndexSchema } from '#engine/search/schema/schema.ts';
import type { Language } from '#engine/search/text/languages.ts';
import { parseNumber } from '#engine/search/text/numbers.ts';
import type { Matcher } from './matcher.ts';
import type { QueryContext } from './query-context.ts';
import type { ScoredDocument } from './scorers.ts';
import { distanceOf } from './vector-matching.ts';
import { WordTest, wordsIn } from './word-tests.ts';

/** Limits the reads of one document to about 200 MB, however many paths a request names. */
const BYTES_PER_BOUNDED_UNIT = 1024;

/** The origin of a value that a request names. `field` is set if the schema has it. */
export type Property =
  | { readonly kind: 'key' | 'score' }
  | { readonly kind: 'distance'; readonly clause: VectorClause }
  | { readonly kind: 'stored'; readonly identifier: string; readonly field: Field | undefined };

export function resolveProperty(name: string, schema: IndexSchema, query: Query): Property {
  const clause = query.distances.get(name);
  if (clause !== undefined) return { kind: 'distance', clause };
  if (name === '__key') return { kind: 'key' };
  if (name === '__score') return { kind: 'score' };
  const field = schema.fields.find((one) => one.name === name);
  return { kind: 'stored', identifier: field?.identifier ?? name, field };
}

/** True unless the property is stored outside the schema. */
export function isDeclared(property: Property): boolean {
  return property.kind !== 'stored' || property.field !== undefined;
}

export class Match implements ScoredDocument {
  doc = 0;
  /** 0 without a KNN clause. */
  knnDistance = 0;
  readonly #context: QueryContext;
  readonly #query: Query;
  readonly #matcher: Matcher;
  #wordTest: WordTest | null = null;

  constructor(context: QueryContext, query: Query, matcher: Matcher) {
    this.#context = context;
    this.#query = query;
    this.#matcher = matcher;
  }

  key(): string {
    const key = this.#context.contents.documents.nameOf(this.doc);
    this.#context.budget.charge(1 + key.length / BYTES_PER_UNIT);
    return key;
  }

  score(): number {
    return this.#context.scorer.finish(this.#matcher.score(this.doc), this, this.#query);
  }

  ownScore(): number {
    const { score, scoreField } = this.#context.contents.schema;
    if (scoreField === null) return score;
    const own = parseNumber(this.#read((reader) => loadSetting(reader, scoreField)) ?? '');
    return Number.isFinite(own) ? own : score;
  }

  payload(): string | null {
    const { payloadField } = this.#context.contents.schema;
    return payloadField === null ? null : this.#read((reader) => loadSetting(reader, payloadField));
  }

  language(): Language {
    return this.#read((reader) => this.#context.contents.analyzer.languageOf(reader));
  }

  weightedLength(): number {
    return this.#weightedFrequencies().reduce((sum, frequency) => sum + frequency, 0);
  }

  weightedTopFrequency(): number {
    return this.#weightedFrequencies().reduce((most, frequency) => Math.max(most, frequency), 0);
  }

  /** True if a text condition of the query accepts this normalized word. */
  matchesWord(field: Field, word: string): boolean {
    this.#wordTest ??= new WordTest(this.#query.filter);
    return this.#wordTest.accepts(field, word, this.#context.budget);
  }

  /** Returns the distinct words of the document that the query's text conditions accept. */
  matchedWords(): string[] {
    const words = wordsIn(this.#context, this.doc).filter(({ field, text }) =>
      this.matchesWord(field, text),
    );
    return [...new Set(words.map(({ text }) => text))];
  }

  /** Returns a property as it is stored. Bytes are valid until the next call. */
  load(property: Property): Uint8Array | string | number | null {
    if (property.kind === 'stored') {
      return this.#read((reader, maxBytes) => reader.load(property.identifier, maxBytes));
    }
    if (property.kind !== 'distance') return property.kind === 'key' ? this.key() : this.score();
    if (property.clause === this.#query.knn) return this.knnDistance;
    return distanceOf(this.#context, property.clause, this.doc);
  }

  /** Like {@link load}, but returns all matches of a JSON path as one array. */
  loadMatches(property: Property): Uint8Array | string | number | null {
    if (property.kind !== 'stored') return this.load(property);
    return this.#read((reader, maxBytes) => reader.loadMatches(property.identifier, maxBytes));
  }

  /** Visits the fields of a hash, or a JSON document as `$`, which `asArray` wraps like {@link loadMatches}. */
  loadAll(asArray: boolean, visit: (name: string, value: Uint8Array) => void): void {
    const { keyType, payloadField } = this.#context.contents.schema;
    this.#read((reader, maxBytes) => {
      const array = asArray && keyType === 'JSON' ? reader.loadMatches('$', maxBytes) : null;
      if (array !== null) visit('$', array);
      else
        reader.loadAll(maxBytes, (name, value) => {
          if (name !== payloadField) visit(name, value);
        });
    });
  }

  /** Like {@link value}, but a JSON number or Boolean outside a NUMERIC field is a number too. */
  operand(property: Property): string | number | null {
    if (property.kind !== 'stored' || property.field?.type === 'NUMERIC')
      return this.value(property);
    const term = this.#sortTermOf(property);
    if (term !== NOT_STORED) return operandOfSortTerm(term);
    return this.#read((reader, maxBytes) => reader.loadOperand(property.identifier, maxBytes));
  }

  /** Returns a property as text or as a number. NUMERIC and SORTABLE fields come from the index. */
  value(property: Property): string | number | null {
    if (property.kind === 'stored' && property.field?.type === 'NUMERIC') {
      return this.#context.contents.termIndex.firstNumber(this.doc, dictionaryOf(property.field));
    }
    const term = this.#sortTermOf(property);
    if (term !== NOT_STORED) return textOfSortTerm(term);
    const value = this.load(property);
    return value instanceof Uint8Array ? latin1(value) : value;
  }

  #sortTermOf(property: Property): string {
    if (property.kind !== 'stored' || property.field === undefined) return NOT_STORED;
    const { analyzer, termIndex } = this.#context.contents;
    const dictionary = analyzer.sortDictionaries.get(property.field.number);
    if (dictionary === undefined) return NOT_STORED;
    const term = termIndex.terms.text(termIndex.termAt(this.doc, dictionary, 0));
    this.#context.budget.charge(1 + term.length / BYTES_PER_UNIT);
    this.#context.budget.chargeBounded(term.length / BYTES_PER_BOUNDED_UNIT);
    return term;
  }

  #weightedFrequencies(): number[] {
    return wordsIn(this.#context, this.doc).map(
      ({ field, positions }) => positions.length * (field.type === 'TEXT' ? field.weight : 1),
    );
  }

  #read<Result>(read: (reader: DocumentReader, maxBytes: number) => Result): Result {
    const { contents, memory, budget } = this.#context;
    const reader = contents.openIndexed(this.doc);
    const result = read(reader, memory.leftBytes);
    budget.charge(3 + reader.bytesRead / BYTES_PER_UNIT);
    budget.chargeBounded(reader.bytesRead / BYTES_PER_BOUNDED_UNIT);
    return result;
  }
}
