/** Defines the syntax tree of a query. Fields and parameters are resolved, and terms are normalized. */
import type {
  Field,
  NumericField,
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
  /** The stem, if `isStemmed`. */
  readonly text: string;
  readonly isStemmed: boolean;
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
  readonly mode: 'prefix' | 'suffix' | 'infix' | 'fuzzy';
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
  | WordNode
  | PhraseNode
  | TagsNode
  | PatternNode
  | RangeNode
  | VectorRangeNode;

export interface Query {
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
