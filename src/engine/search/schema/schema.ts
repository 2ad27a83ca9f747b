/** Describes an index as FT.CREATE defines it. All strings have one character for each byte. */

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
}

export interface VectorField extends BaseField {
  readonly type: 'VECTOR';
  readonly algorithm: 'FLAT' | 'HNSW';
  /** The number of FLOAT32 elements. */
  readonly dimensions: number;
  readonly metric: 'L2' | 'IP' | 'COSINE';
  readonly m: number;
  readonly efConstruction: number;
  readonly efRuntime: number;
  readonly epsilon: number;
}

export type Field = TagField | NumericField | TextField | VectorField;

export interface IndexSchema {
  readonly keyType: 'HASH' | 'JSON';
  /** Never empty. The prefix '' matches every key. */
  readonly prefixes: readonly string[];
  /** Null for the default list. */
  readonly stopWords: readonly string[] | null;
  readonly fields: readonly Field[];
}
