/** Describes an index as FT.CREATE defines it. All strings have one character for each byte. */
import type { Language } from '#engine/search/text/languages.ts';
import type { ElementType } from './element-types.ts';

interface BaseField {
  /** The position in {@link IndexSchema.fields}. */
  readonly number: number;
  /** The name in queries. */
  readonly name: string;
  /** The hash field or JSON path that holds the value. */
  readonly identifier: string;
  /** The options without a value, such as SORTABLE, UNF, NOSTEM, CASESENSITIVE, INDEXEMPTY and INDEXMISSING. */
  readonly flags: ReadonlySet<string>;
}

export interface TagField extends BaseField {
  readonly type: 'TAG';
  /** '' if a value is a single tag. */
  readonly separator: string;
}

export interface NumericField extends BaseField {
  readonly type: 'NUMERIC';
}

export interface TextField extends BaseField {
  readonly type: 'TEXT';
  readonly weight: number;
  /** The matcher of the option PHONETIC, such as `dm:en`; '' for none. */
  readonly phonetic: string;
}

export interface GeoField extends BaseField {
  readonly type: 'GEO';
}

/** Points and polygons in a plane. */
export interface ShapeField extends BaseField {
  readonly type: 'GEOSHAPE';
}

export interface VectorField extends BaseField {
  readonly type: 'VECTOR';
  readonly algorithm: 'FLAT' | 'HNSW';
  readonly elementType: ElementType;
  readonly dimensions: number;
  readonly metric: 'L2' | 'IP' | 'COSINE';
  readonly m: number;
  readonly efConstruction: number;
  readonly efRuntime: number;
  readonly epsilon: number;
  /** The JSON path can select several vectors in one document. */
  readonly isMultiValue: boolean;
}

export type Field = TagField | NumericField | TextField | GeoField | ShapeField | VectorField;

/** Groups of equivalent lowercase words, each with its ID. */
export type SynonymGroups = readonly (readonly [id: string, words: readonly string[]])[];

export interface IndexSchema {
  readonly keyType: 'HASH' | 'JSON';
  /** Never empty. The prefix '' matches every key. */
  readonly prefixes: readonly string[];
  /** Null for the default list. */
  readonly stopWords: readonly string[] | null;
  /** The options without a value, such as NOHL. */
  readonly flags: ReadonlySet<string>;
  /** An expression that a key must satisfy to be a document; null for none. */
  readonly filter: string | null;
  /** The language and the score of a document that has none of its own. */
  readonly language: Language;
  readonly score: number;
  /** The hash fields or JSON paths with a document's own language, score and payload; null for none. */
  readonly languageField: string | null;
  readonly scoreField: string | null;
  readonly payloadField: string | null;
  readonly fields: readonly Field[];
  /** From FT.SYNUPDATE. Only queries use them, so a change needs no backfill. */
  readonly synonyms: SynonymGroups;
}
