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
  loadSetting,
  MAX_INDEXED_BYTES,
  TOO_LARGE,
} from './document-reader.ts';
import { hasSortTerms, sortTermOf } from './sort-values.ts';

/** The dictionary of the times at which documents must be read again. */
export const EXPIRY_DICTIONARY = 0;
/** The dictionary of the numbers of the INDEXMISSING fields that documents lack. */
export const MISSING_DICTIONARY = 1;
const FIRST_FIELD_DICTIONARY = 2;
const MAX_TERMS = 32_768;

export function dictionaryOf(field: Field): number {
  return FIRST_FIELD_DICTIONARY + field.number;
}

export interface AnalyzedDocument {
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
  /** These two belong to the document that is being analyzed. */
  #language: Language;
  #bytesLeft = 0;

  constructor(schema: IndexSchema) {
    let count = FIRST_FIELD_DICTIONARY + schema.fields.length;
    this.#schema = schema;
    this.#filter = schema.filter === null ? null : new DocumentFilter(schema.filter, schema.fields);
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
    return { terms, vectors: this.#schema.fields.map(() => []) };
  }

  /** Analyzes the open document. Returns null if the index's filter excludes it. Throws {@link IndexingError}. */
  analyze(reader: DocumentReader, key: () => string): AnalyzedDocument | null {
    if (this.#filter?.accepts(reader, key) === false) return null;
    this.#language = this.languageOf(reader);
    const document = this.empty();
    let termCount = 0;
    this.#bytesLeft = MAX_INDEXED_BYTES;
    for (const field of this.#schema.fields) {
      const exists = this.#addField(document, reader, field);
      if (!exists && field.flags.has('INDEXMISSING'))
        document.terms[MISSING_DICTIONARY].push(field.number);
      termCount += document.terms[dictionaryOf(field)].length;
      if (termCount > MAX_TERMS)
        throw new IndexingError(field, `the document has more than ${MAX_TERMS} terms`);
    }
    for (const [number, dictionary] of this.sortDictionaries)
      document.terms[dictionary].push(sortTermOf(reader, this.#schema.fields[number]));
    return document;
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
      this.#bytesLeft -= value.length;
      if (this.#bytesLeft < 0) throw new IndexingError(field, TOO_LARGE);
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
    for (const word of wordsOf(value, this.#stopWords, this.#language)) {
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

/** The term of a point is its cell, and that of a shape is its lowest x coordinate. */
function locationTermOf(field: GeoField | ShapeField, value: string): number {
  if (field.type === 'GEOSHAPE') {
    const shape = parseShape(value);
    if (shape !== null) return shape.minX;
    throw new IndexingError(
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
