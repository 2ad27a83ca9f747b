/** Implements the scorers of RediSearch. Each uses the statistics of this shard. */
import { dictionaryOf } from '#engine/search/documents/analyzer.ts';
import type { IndexContents } from '#engine/search/index/contents.ts';
import type { Scoring } from '#engine/search/query/query.ts';
import type { TextField } from '#engine/search/schema/schema.ts';

/** The properties of a document that scorers read. */
export interface ScoredDocument {
  /** From SCORE or SCORE_FIELD of the index. */
  ownScore(): number;
  payload(): string | null;
  /** The number of words, and the number of times that the most frequent one occurs, both times the field's weight. */
  weightedLength(): number;
  weightedTopFrequency(): number;
}

export interface Scorer {
  /** @param containing the number of documents that contain the term. */
  term(
    contents: IndexContents,
    field: TextField,
    doc: number,
    frequency: number,
    containing: number,
  ): number;
  /** The score of `*`. */
  readonly wildcard: number;
  /** Combines the scores of the operands of a union. */
  unite(a: number, b: number): number;
  /** Turns the score of the query's conditions into that of the document. */
  finish(sum: number, document: ScoredDocument, scoring: Scoring): number;
}

const K1 = 1.2;
const B = 0.75;
/** The scorer BM25 computes with these single-precision constants. */
const LEGACY_K1 = Math.fround(1.2);
const LEGACY_B = 0.5;
const TANH_FACTOR = 4;

function averageLengthOf({ termIndex, size }: IndexContents, field: TextField): number {
  return termIndex.dictionaries[dictionaryOf(field)].occurrences / size;
}

/** The inverse document frequency of TFIDF and BM25 is a whole number. */
function roundedIdf({ size }: IndexContents, containing: number): number {
  return Math.floor(Math.log2(1 + size / Math.max(1, Math.min(containing, size))));
}

const BM25STD: Scorer = {
  term(contents, field, doc, frequency, containing) {
    const { termIndex, size } = contents;
    const idf = Math.log((size + 1) / (Math.min(containing, size) + 0.5));
    const norm =
      1 - B + (B * termIndex.lengthOf(doc, dictionaryOf(field))) / averageLengthOf(contents, field);
    return (field.weight * idf * frequency * (K1 + 1)) / (frequency + K1 * norm);
  },
  wildcard: 0,
  unite: (a, b) => a + b,
  finish: (sum, document) => sum * document.ownScore(),
};

const TFIDF: Scorer = {
  ...BM25STD,
  term: (contents, { weight }, _doc, frequency, containing) =>
    weight * frequency * roundedIdf(contents, containing),
  wildcard: 1,
  finish: (sum, document) => (sum * document.ownScore()) / (document.weightedTopFrequency() || 1),
};

function hammingScore(a: string | null, b: string | null): number {
  if (a === null || a === '' || a.length !== b?.length) return 0;
  let distance = 0;
  for (let i = 0; i < a.length; i++) {
    for (let bits = a.charCodeAt(i) ^ b.charCodeAt(i); bits !== 0; bits &= bits - 1) distance++;
  }
  return 1 / (1 + distance);
}

export const SCORERS: Readonly<Record<Scoring['scorer'], Scorer>> = {
  BM25STD,
  'BM25STD.TANH': {
    ...BM25STD,
    finish: (sum, document) => Math.tanh((sum * document.ownScore()) / TANH_FACTOR),
  },
  BM25: {
    ...BM25STD,
    term(contents, field, _doc, frequency, containing) {
      const weighted = field.weight * frequency;
      const norm = 1 - LEGACY_B + LEGACY_B * averageLengthOf(contents, field);
      return (roundedIdf(contents, containing) * weighted) / (weighted + LEGACY_K1 * norm);
    },
  },
  TFIDF,
  'TFIDF.DOCNORM': {
    ...TFIDF,
    finish: (sum, document) => (sum * document.ownScore()) / (document.weightedLength() || 1),
  },
  DISMAX: {
    term: (_contents, { weight }, _doc, frequency) => weight * frequency,
    wildcard: 1,
    unite: Math.max,
    finish: (sum) => sum,
  },
  DOCSCORE: { ...BM25STD, finish: (_sum, document) => document.ownScore() },
  HAMMING: {
    ...BM25STD,
    finish: (_sum, document, { payload }) => hammingScore(payload, document.payload()),
  },
};
