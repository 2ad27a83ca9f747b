/** Defines the syntax tree of a query. Fields and parameters are resolved, and terms are normalized. */
import type { Position } from '#engine/geo/position-score.ts';
import type { Shape } from '#engine/search/geo/shapes.ts';
import type {
  Field,
  GeoField,
  NumericField,
  ShapeField,
  TagField,
  TextField,
  VectorField,
} from '#engine/search/schema/schema.ts';

export interface Bound {
  readonly value: number;
  readonly isExclusive: boolean;
}

export interface WordNode {
  readonly kind: 'word';
  readonly field: TextField;
  readonly text: string;
  /** If set, a word also matches if this function reduces it to `text`, which is a stem or a phonetic code. */
  readonly reduce: ((word: string) => string) | null;
}

export interface PhraseNode {
  readonly kind: 'phrase';
  readonly field: TextField;
  readonly words: readonly string[];
}

export interface TagsNode {
  readonly kind: 'tags';
  readonly field: TagField;
  readonly tags: readonly string[];
}

export interface PatternNode {
  readonly kind: 'pattern';
  readonly field: TextField | TagField;
  readonly mode: 'prefix' | 'suffix' | 'infix' | 'fuzzy' | 'wildcard';
  readonly text: string;
  /** The edit distance of a fuzzy pattern. */
  readonly edits: number;
}

export interface RangeNode {
  readonly kind: 'range';
  readonly field: NumericField;
  readonly min: Bound;
  readonly max: Bound;
}

/** An intersection whose text conditions must occur close together. */
export interface NearNode {
  readonly kind: 'near';
  readonly children: readonly QueryNode[];
  /** The maximum number of other words between them. */
  readonly slop: number;
  readonly isInOrder: boolean;
}

export interface RadiusNode {
  readonly kind: 'radius';
  readonly field: GeoField;
  readonly center: Position;
  readonly meters: number;
}

export const RELATIONS = ['WITHIN', 'CONTAINS', 'INTERSECTS', 'DISJOINT'] as const;

export interface ShapeNode {
  readonly kind: 'shape';
  readonly field: ShapeField;
  /** The relation of a document's shape to this one. */
  readonly relation: (typeof RELATIONS)[number];
  readonly shape: Shape;
}

/** The parts that KNN and VECTOR_RANGE share. Attributes after the clause set the mutable ones. */
export interface VectorClause {
  readonly field: VectorField;
  readonly vector: Float32Array;
  /** The name under which results carry the distance. */
  alias: string | null;
  ef: number;
  epsilon: number;
}

export interface VectorRangeNode extends VectorClause {
  readonly kind: 'vectorRange';
  readonly radius: number;
}

export interface KnnClause extends VectorClause {
  readonly k: number;
}

export type QueryNode =
  | { readonly kind: 'all' }
  | { readonly kind: 'and' | 'or'; readonly children: readonly QueryNode[] }
  | { readonly kind: 'not' | 'optional'; readonly child: QueryNode }
  | { readonly kind: 'weight'; readonly child: QueryNode; readonly weight: number }
  | { readonly kind: 'missing'; readonly field: Field }
  | { readonly kind: 'keys'; readonly keys: readonly string[] }
  | NearNode
  | WordNode
  | PhraseNode
  | TagsNode
  | PatternNode
  | RangeNode
  | RadiusNode
  | ShapeNode
  | VectorRangeNode;

export const SCORER_NAMES = [
  'BM25STD',
  'BM25STD.TANH',
  'BM25',
  'TFIDF',
  'TFIDF.DOCNORM',
  'DISMAX',
  'DOCSCORE',
  'HAMMING',
] as const;

export interface Scoring {
  readonly scorer: (typeof SCORER_NAMES)[number];
  /** The bytes that HAMMING compares with the payload of each document. */
  readonly payload: string | null;
}

export interface Query extends Scoring {
  readonly filter: QueryNode;
  readonly knn: KnnClause | null;
  /** The vector clauses by alias. */
  readonly distances: ReadonlyMap<string, VectorClause>;
  /** The number of terms and operators. */
  readonly termCount: number;
}

export function combine(kind: 'and' | 'or', children: readonly QueryNode[]): QueryNode {
  return children.length === 1 ? children[0] : { kind, children };
}

/** Returns an unranked query for a command that has no query text. */
export function queryOf(filter: QueryNode, termCount = 1): Query {
  return { filter, knn: null, distances: new Map(), termCount, scorer: 'BM25STD', payload: null };
}

/** Returns the text conditions that a matching document satisfies or may satisfy, so none below a negation. */
export function textConditionsOf(node: QueryNode): (WordNode | PhraseNode | PatternNode)[] {
  if ('children' in node) return node.children.flatMap(textConditionsOf);
  if (node.kind === 'optional' || node.kind === 'weight') return textConditionsOf(node.child);
  if (node.kind === 'word' || node.kind === 'phrase') return [node];
  return node.kind === 'pattern' && node.field.type === 'TEXT' ? [node] : [];
}
