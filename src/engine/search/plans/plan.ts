/** Defines a parsed command: the work on each shard, and the merge of the shards' parts. */
import type { Steps } from '#base/steps.ts';
import type { QueryContext } from '#engine/search/execution/query-context.ts';
import type { Budgets } from '#engine/search/limits.ts';
import type { CommonOptions } from '#engine/search/query/common-options.ts';
import { combine, type Query } from '#engine/search/query/query.ts';
import type { Rows } from '#engine/search/results/part.ts';
import type { WriteReply } from '#engine/search/results/replies.ts';
import type { RowQueue } from '#engine/search/results/row-queue.ts';
import type { Cell, Value } from '#engine/search/results/values.ts';

/** Narrows one run of a command. paging.ts and cursors.ts combine several runs into a reply. */
export type Pass =
  | { readonly kind: 'whole' }
  /** Finds the keys of the requested page, and holds no fields. */
  | { readonly kind: 'rank' }
  /** Returns only these documents and skips none. `total` is the number of matches that the ranking found. */
  | { readonly kind: 'load'; readonly keys: readonly string[]; readonly total: number }
  /** Returns the next rows in the order of their keys. Null starts with the first. */
  | { readonly kind: 'next'; readonly afterKey: string | null; readonly count: number };

export const WHOLE: Pass = { kind: 'whole' };

export interface Merged {
  readonly write: WriteReply;
  /** The number of matches. */
  readonly total: number;
  /** The documents that a pass other than `whole` has selected, in order. */
  readonly keys?: readonly string[];
  /** The values that have placed those documents. It omits scores, which every write to the index changes. */
  readonly sortValues?: readonly Value[];
  /** The rows of a command with WITHCURSOR, which `write` omits. */
  readonly queue?: RowQueue;
}

export interface CursorOptions {
  /** The number of rows in a reply. */
  readonly count: number;
  readonly maxIdleMs: number;
  /** The rows are in the order of their keys, so a `next` pass can continue them. */
  readonly isResumable: boolean;
}

export interface Plan<Row extends Cell = Cell> {
  readonly options: CommonOptions;
  /** A `whole` pass would hold the fields of rows that the reply skips. */
  readonly skipsRows?: boolean;
  /** A `whole` pass would read each document that enters the top rows, even if a later one replaces it. */
  readonly readsCandidates?: boolean;
  readonly cursor?: CursorOptions | null;
  run(context: QueryContext, pass: Pass): Steps<{ total: number; rows: Rows<Row> }>;
  /** @param total the sum over all shards. */
  merge(
    rowsByShard: readonly Rows<Row>[],
    total: number,
    budgets: Budgets,
    pass: Pass,
  ): Steps<Merged>;
}

export function narrowedQuery(query: Query, pass: Pass): Query {
  if (pass.kind !== 'load') return query;
  return { ...query, filter: combine('and', [query.filter, { kind: 'keys', keys: pass.keys }]) };
}
