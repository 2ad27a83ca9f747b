/** Extracts the terms and vectors of a document, and assigns each kind of term to a dictionary. */
import type { TermValue } from '#engine/search/index/dictionary.ts';
import type { Field, IndexSchema, TagField, TextField } from '#engine/search/schema/schema.ts';
import { stemOf, stopWordsOf, tagsOf, wordsOf } from '#engine/search/text/analysis.ts';
import {
  copyVector,
  type DocumentReader,
  IndexingError,
  MAX_INDEXED_BYTES,
  TOO_LARGE,
} from './document-reader.ts';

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
  readonly vectors: (Float32Array | null)[];
}

export class Analyzer {
  readonly dictionaryCount: number;
  readonly #fields: readonly Field[];
  readonly #stopWords: ReadonlySet<string>;
  readonly #stemDictionaries: readonly number[];
  #bytesLeft = 0;

  constructor(schema: IndexSchema) {
    let count = FIRST_FIELD_DICTIONARY + schema.fields.length;
    this.#fields = schema.fields;
    this.#stopWords = stopWordsOf(schema);
    this.#stemDictionaries = schema.fields.map(({ type }) => (type === 'TEXT' ? count++ : -1));
    this.dictionaryCount = count;
  }

  /** Returns the dictionary of the stems that differ from their words. */
  stemDictionaryOf(field: TextField): number {
    return this.#stemDictionaries[field.number];
  }

  empty(): AnalyzedDocument {
    const terms: AnalyzedDocument['terms'] = [];
    while (terms.length < this.dictionaryCount) terms.push([]);
    return { terms, vectors: this.#fields.map(() => null) };
  }

  /** Analyzes the open document. Throws {@link IndexingError}. */
  analyze(reader: DocumentReader): AnalyzedDocument {
    const document = this.empty();
    let termCount = 0;
    this.#bytesLeft = MAX_INDEXED_BYTES;
    for (const field of this.#fields) {
      const exists = this.#addField(document, reader, field);
      if (!exists && field.flags.has('INDEXMISSING'))
        document.terms[MISSING_DICTIONARY].push(field.number);
      termCount += document.terms[dictionaryOf(field)].length;
      if (termCount > MAX_TERMS)
        throw new IndexingError(field, `the document has more than ${MAX_TERMS} terms`);
    }
    return document;
  }

  /** Returns false if the document lacks the field. */
  #addField(document: AnalyzedDocument, reader: DocumentReader, field: Field): boolean {
    if (field.type === 'VECTOR') {
      document.vectors[field.number] = copyVector(reader, field);
      return document.vectors[field.number] !== null;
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
      else this.#addText(document, field, value);
    }
    return values !== null;
  }

  #addText({ terms }: AnalyzedDocument, field: TextField, value: string): void {
    const words = terms[dictionaryOf(field)];
    const stems = terms[this.stemDictionaryOf(field)];
    const isStemmed = !field.flags.has('NOSTEM');
    if (words.length > 0) words.push(null);
    if (value === '' && field.flags.has('INDEXEMPTY')) words.push('');
    for (const word of wordsOf(value, this.#stopWords)) {
      words.push(word);
      const stem = isStemmed ? stemOf(word) : word;
      if (stem !== word) stems.push(stem);
    }
  }
}

function addTags({ terms }: AnalyzedDocument, field: TagField, value: string): void {
  for (const tag of tagsOf(value, field)) terms[dictionaryOf(field)].push(tag);
}
