/** Defines a parsed command: the work on each shard, and the merge of the shards' parts. */
import type { Steps } from '#base/steps.ts';
import type { QueryContext } from '#engine/search/execution/query-context.ts';
import type { Budgets } from '#engine/search/limits.ts';
import type { CommonOptions } from '#engine/search/query/common-options.ts';
import type { WriteReply } from '#engine/search/results/replies.ts';
import type { Cell } from '#engine/search/results/values.ts';

export interface Plan<Row extends Cell = Cell> {
  readonly options: CommonOptions;
  run(context: QueryContext): Steps<{ total: number; rows: readonly Row[] }>;
  /** @param total the sum over all shards. */
  merge(
    rowsByShard: readonly (readonly Row[])[],
    total: number,
    budgets: Budgets,
  ): Steps<WriteReply>;
}
