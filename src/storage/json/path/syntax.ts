/** The syntax tree of a path. Names and literals are compact JSON text. */

export interface Path {
  /** True if the path does not start with `$`. Commands then reply with one value instead of all matches. */
  readonly isLegacy: boolean;
  readonly segments: readonly Segment[];
}

export interface Segment {
  /** True after `..`: the selectors also apply to all descendants. */
  readonly isRecursive: boolean;
  readonly selectors: readonly Selector[];
  /** True if a filter tests a scalar itself, as in Valkey. */
  readonly testsScalars?: boolean;
}

export interface Slice {
  readonly type: 'slice';
  readonly start: number | null;
  readonly end: number | null;
  readonly step: number;
}

export type Selector =
  | { readonly type: 'name'; readonly name: Uint8Array }
  | { readonly type: 'index'; readonly index: number }
  | { readonly type: 'wildcard' }
  | { readonly type: 'filter'; readonly condition: Condition }
  | Slice;

export type Operand =
  | { readonly type: 'literal'; readonly text: Uint8Array }
  | { readonly type: 'current' | 'root'; readonly segments: readonly Segment[] };

/** An operator precedes the operators that are its prefix. */
export const OPERATORS = ['==', '!=', '<=', '>=', '=~', '<', '>'] as const;

export interface Comparison {
  readonly type: 'comparison';
  readonly operator: (typeof OPERATORS)[number];
  readonly left: Operand;
  readonly right: Operand;
}

export type Condition =
  | { readonly type: 'and' | 'or'; readonly conditions: readonly Condition[] }
  | { readonly type: 'not'; readonly condition: Condition }
  | { readonly type: 'exists'; readonly operand: Operand }
  | Comparison;
