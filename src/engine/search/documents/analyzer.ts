/** Extracts the terms and vectors of a document, and assigns each kind of term to a dictionary. */
import type { TermValue } from '#engine/search/index/dictionary.ts';
import { cellOf, parsePoint } from '#engine/search/geo/points.ts';
import { MAX_VERTICES, parseShape } from '#engine/search/geo/shapes.ts';
import type {
  Field,
  GeoField,
  IndexSchema,
  ShapeField,
  TagField,
  TextField,
} from '#engine/search/schema/schema.ts';
import { stopWordsOf, tagsOf, wordsOf } from '#engine/search/text/analysis.ts';
import { type Language, LANGUAGES, phoneticCodeOf } from '#engine/search/text/languages.ts';
import { DocumentFilter } from './document-filter.ts';
import {
  copyVectors,
  type DocumentReader,
  IndexingError,
  IndexLimitError,
  loadSetting,
  MAX_INDEXED_BYTES,
  TOO_LARGE,
} from './document-reader.ts';
import { hasSortTerms, sortTermOf } from './sort-values.ts';

/** The dictionary of the times at which documents must be read again. */
export const EXPIRY_DICTIONARY = 0;
/** The dictionary of the numbers of the INDEXMISSING fields that documents lack, and of {@link unindexedTermOf}. */
export const MISSING_DICTIONARY = 1;
const FIRST_FIELD_DICTIONARY = 2;
const MAX_TERMS = 131_072;

export function dictionaryOf(field: Field): number {
  return FIRST_FIELD_DICTIONARY + field.number;
}

/** Returns the term that marks the documents in which a field, or else the FILTER's input, exceeds a limit. */
export function unindexedTermOf(field: Field | null): number {
  return field === null ? -1 : -2 - field.number;
}

export interface AnalyzedDocument {
  /** The last limit that the document exceeds; '' if it is indexed completely. */
  limitError: string;
  /** By dictionary. Null separates the values of a TEXT field, so that no phrase spans two. */
  readonly terms: (TermValue | null)[][];
  /** By field number. */
  readonly vectors: Float32Array[][];
}

export class Analyzer {
  readonly dictionaryCount: number;
  /** The dictionaries of sort values, by field number. Each has one term for each indexed document. */
  readonly sortDictionaries = new Map<number, number>();
  readonly #schema: IndexSchema;
  readonly #filter: DocumentFilter | null;
  readonly #stopWords: ReadonlySet<string>;
  readonly #stemDictionaries: readonly number[];
  /** TEXT fields come last, so that long texts cannot use up the limits of the other fields. */
  readonly #fields: readonly Field[];
  /** These three belong to the document that is being analyzed. */
  #language: Language;
  #bytesLeft = 0;
  #termsLeft = 0;

  constructor(schema: IndexSchema) {
    let count = FIRST_FIELD_DICTIONARY + schema.fields.length;
    this.#schema = schema;
    this.#filter = schema.filter === null ? null : new DocumentFilter(schema.filter, schema.fields);
    this.#fields = schema.fields.toSorted(
      (a, b) => Number(a.type === 'TEXT') - Number(b.type === 'TEXT'),
    );
    this.#language = schema.language;
    this.#stopWords = stopWordsOf(schema);
    this.#stemDictionaries = schema.fields.map(({ type }) => (type === 'TEXT' ? count++ : -1));
    for (const field of schema.fields)
      if (hasSortTerms(field)) this.sortDictionaries.set(field.number, count++);
    this.dictionaryCount = count;
  }

  /** Returns the dictionary of the stems and phonetic codes that differ from their words. */
  stemDictionaryOf(field: TextField): number {
    return this.#stemDictionaries[field.number];
  }

  empty(): AnalyzedDocument {
    const terms: AnalyzedDocument['terms'] = [];
    while (terms.length < this.dictionaryCount) terms.push([]);
    return { limitError: '', terms, vectors: this.#schema.fields.map(() => []) };
  }

  /** Analyzes the open document. Returns null if the index's filter excludes it. Throws {@link IndexingError}. */
  analyze(reader: DocumentReader, key: () => string): AnalyzedDocument | null {
    const document = this.empty();
    try {
      if (this.#filter?.accepts(reader, key) === false) return null;
    } catch (error) {
      markUnindexed(document, null, error);
    }
    this.#language = this.languageOf(reader);
    this.#bytesLeft = MAX_INDEXED_BYTES;
    this.#termsLeft = MAX_TERMS;
    for (const field of this.#fields) this.#addWithinLimits(document, reader, field);
    for (const [number, dictionary] of this.sortDictionaries)
      document.terms[dictionary].push(sortTermOf(reader, this.#schema.fields[number]));
    return document;
  }

  #addWithinLimits(document: AnalyzedDocument, reader: DocumentReader, field: Field): void {
    const { terms } = document;
    try {
      const exists = this.#addField(document, reader, field);
      if (!exists && field.flags.has('INDEXMISSING')) terms[MISSING_DICTIONARY].push(field.number);
      this.#checkTerms(field, terms[dictionaryOf(field)].length);
      this.#termsLeft -= terms[dictionaryOf(field)].length;
    } catch (error) {
      markUnindexed(document, field, error);
      // Sorting uses the first number.
      terms[dictionaryOf(field)].splice(field.type === 'NUMERIC' ? 1 : 0);
      if (field.type === 'TEXT') terms[this.stemDictionaryOf(field)] = [];
    }
  }

  #checkTerms(field: Field, count: number): void {
    if (count > this.#termsLeft)
      throw new IndexLimitError(field, `the document has more than ${MAX_TERMS} terms`);
  }

  /** Returns false if the document lacks the field. */
  #addField(document: AnalyzedDocument, reader: DocumentReader, field: Field): boolean {
    if (field.type === 'VECTOR') {
      document.vectors[field.number] = copyVectors(reader, field);
      return document.vectors[field.number].length > 0;
    }
    if (field.type === 'NUMERIC') {
      const numbers = reader.numbers(field);
      if (numbers !== null) document.terms[dictionaryOf(field)] = numbers;
      return numbers !== null;
    }
    const values = field.flags.has('NOINDEX') ? [] : reader.strings(field);
    for (const value of values ?? []) {
      if (value.length > this.#bytesLeft) throw new IndexLimitError(field, TOO_LARGE);
      this.#bytesLeft -= value.length;
      if (field.type === 'TAG') addTags(document, field, value);
      else if (field.type === 'TEXT') this.#addText(document, field, value);
      // Object mappers store an empty string for a missing location.
      else if (value !== '') document.terms[dictionaryOf(field)].push(locationTermOf(field, value));
    }
    return values !== null;
  }

  #addText({ terms }: AnalyzedDocument, field: TextField, value: string): void {
    const words = terms[dictionaryOf(field)];
    const stems = terms[this.stemDictionaryOf(field)];
    const reductions = [
      ...(field.flags.has('NOSTEM') ? [] : [this.#language.stem]),
      ...(field.phonetic === '' ? [] : [phoneticCodeOf]),
    ];
    if (words.length > 0) words.push(null);
    if (value === '' && field.flags.has('INDEXEMPTY')) words.push('');
    const added = wordsOf(value, this.#stopWords, this.#language);
    this.#checkTerms(field, words.length + added.length);
    for (const word of added) {
      words.push(word);
      for (const reduce of reductions) {
        const stem = reduce(word);
        if (stem !== word) stems.push(stem);
      }
    }
  }

  /** As in RediSearch, a document with an unknown language has that of the index. */
  languageOf(reader: DocumentReader): Language {
    const { language, languageField } = this.#schema;
    const name = loadSetting(reader, languageField)?.toUpperCase();
    return name === undefined ? language : (LANGUAGES.find((one) => one.name === name) ?? language);
  }
}

/** Rethrows any error other than {@link IndexLimitError}. */
function markUnindexed(document: AnalyzedDocument, field: Field | null, error: unknown): void {
  if (!(error instanceof IndexLimitError)) throw error;
  document.terms[MISSING_DICTIONARY].push(unindexedTermOf(field));
  document.limitError = error.message;
}

/** The term of a point is its cell, and that of a shape is its lowest x coordinate. */
function locationTermOf(field: GeoField | ShapeField, value: string): number {
  if (field.type === 'GEOSHAPE') {
    const shape = parseShape(value);
    if (shape !== null) return shape.minX;
    const isLarge = value.split(',', MAX_VERTICES + 1).length > MAX_VERTICES;
    throw new (isLarge ? IndexLimitError : IndexingError)(
      field,
      `the value is not a POINT or a closed POLYGON of at most ${MAX_VERTICES} vertices`,
    );
  }
  const position = parsePoint(value);
  if (position !== null) return cellOf(position);
  throw new IndexingError(field, 'the value is not a valid longitude,latitude pair');
}

function addTags({ terms }: AnalyzedDocument, field: TagField, value: string): void {
  for (const tag of tagsOf(value, field)) terms[dictionaryOf(field)].push(tag);
}
