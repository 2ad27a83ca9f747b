/** Implements FT.AGGREGATE. The shards run the first segment of the pipeline, and the merge runs the rest. */
import { latin1 } from '#base/bytes.ts';
import type { Steps } from '#base/steps.ts';
import { createCollector } from '#engine/search/aggregate/collectors.ts';
import { isTrue } from '#engine/search/aggregate/functions.ts';
import type { Pipeline, Segment } from '#engine/search/aggregate/pipeline.ts';
import {
  ALL_FIELDS_COLUMN,
  emptyRow,
  ORDER_COLUMN,
  type Row,
} from '#engine/search/aggregate/row.ts';
import { execute } from '#engine/search/execution/execute.ts';
import type { Match } from '#engine/search/execution/match.ts';
import type { QueryContext } from '#engine/search/execution/query-context.ts';
import {
  type Budgets,
  BYTES_PER_UNIT,
  MemoryBudget,
  type StepBudget,
} from '#engine/search/limits.ts';
import type { CommonOptions } from '#engine/search/query/common-options.ts';
import { type ReplyRow, resultsReply, type WriteReply } from '#engine/search/results/replies.ts';
import { sizeOf, type Value } from '#engine/search/results/values.ts';
import type { Plan } from './plan.ts';

export class AggregatePlan implements Plan<Row> {
  readonly options: CommonOptions;
  readonly #pipeline: Pipeline;

  constructor(pipeline: Pipeline) {
    this.options = pipeline.options;
    this.#pipeline = pipeline;
  }

  *run(context: QueryContext): Steps<{ total: number; rows: Row[] }> {
    const [segment] = this.#pipeline.segments;
    const collector = createCollector(segment.stage, context);
    let total = 0;
    yield* execute(context, this.#pipeline.query, (match) => {
      total++;
      const row = this.#load(match, new MemoryBudget(context.memory.leftBytes));
      if (transform(segment, row, context.budget)) collector.add(row);
    });
    return { total, rows: yield* collector.partial() };
  }

  *merge(
    rowsByShard: readonly (readonly Row[])[],
    _total: number,
    budgets: Budgets,
  ): Steps<WriteReply> {
    const [first, ...rest] = this.#pipeline.segments;
    const collector = createCollector(first.stage, budgets);
    for (const partial of rowsByShard) yield* collector.merge(partial);
    let rows = yield* collector.finish();
    for (const segment of rest) rows = yield* runSegment(segment, rows, budgets);
    const replyRows: ReplyRow[] = [];
    for (const row of rows) {
      const fields = this.#fieldsOf(row);
      budgets.memory.reserve(sizeOf(fields));
      replyRows.push({ fields });
      if (budgets.budget.spend(row.length + fields.length / 4)) yield;
    }
    return resultsReply(rows.length, replyRows);
  }

  #load(match: Match, memory: MemoryBudget): Row {
    const { documentWidth, loads, loadsAll, isGrouped, columns } = this.#pipeline;
    const row = emptyRow(match.key(), documentWidth);
    for (const [column, property] of loads) {
      row[column] = match.value(property);
      memory.reserve(sizeOf(row[column]));
    }
    if (!loadsAll || isGrouped) return row;
    const fields: Value[] = [];
    match.loadAll((name, value) => {
      if (!columns.has(name)) fields.push(name, latin1(value));
    });
    row[ALL_FIELDS_COLUMN] = fields;
    return row;
  }

  /** Omits the missing values of a document, but not those of a group. */
  #fieldsOf(row: Row): Value[] {
    const { columns, isGrouped } = this.#pipeline;
    const fields = [...((row[ALL_FIELDS_COLUMN] ?? []) as readonly Value[])];
    for (const [name, column] of columns)
      if (isGrouped || row[column] !== null) fields.push(name, row[column]);
    return fields;
  }
}

/** Applies the transforms in place. Returns false if a FILTER rejects the row. */
function transform({ transforms }: Segment, row: Row, budget: StepBudget): boolean {
  const meter = { bytes: 0 };
  const isKept = transforms.every(({ expression, column }) => {
    const value = expression(row, meter);
    if (column !== null) row[column] = value;
    return column !== null || isTrue(value);
  });
  budget.charge((row.length + transforms.length) / 4 + meter.bytes / BYTES_PER_UNIT);
  return isKept;
}

function* runSegment(segment: Segment, rows: readonly Row[], budgets: Budgets): Steps<Row[]> {
  const collector = createCollector(segment.stage, budgets);
  for (const [rank, input] of rows.entries()) {
    // A copy, so that the input does not retain the computed values of rows that the collector discards.
    const row = input.with(ORDER_COLUMN, rank);
    if (transform(segment, row, budgets.budget)) collector.add(row);
    if (budgets.budget.spend(1)) yield;
  }
  return yield* collector.finish();
}
