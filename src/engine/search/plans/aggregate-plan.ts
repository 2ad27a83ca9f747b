/** Implements FT.AGGREGATE. The shards run the first segment of the pipeline, and the merge runs the rest. */
import { latin1 } from '#base/bytes.ts';
import type { Steps } from '#base/steps.ts';
import {
  createCollector,
  type RowStream,
  type SortStage,
} from '#engine/search/aggregate/collectors.ts';
import { isTrue } from '#engine/search/aggregate/functions.ts';
import { MATCHED_WORDS, type Pipeline, type Segment } from '#engine/search/aggregate/pipeline.ts';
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
import type { Rows } from '#engine/search/results/part.ts';
import { type ReplyRow, resultsReply } from '#engine/search/results/replies.ts';
import { RowQueue } from '#engine/search/results/row-queue.ts';
import { sizeOf, type Value } from '#engine/search/results/values.ts';
import type { IndexSchema } from '#engine/search/schema/schema.ts';
import { type CursorOptions, type Merged, narrowedQuery, type Pass, type Plan } from './plan.ts';

export class AggregatePlan implements Plan<Row> {
  readonly options: CommonOptions;
  readonly cursor: CursorOptions | null;
  readonly skipsRows: boolean;
  readonly #pipeline: Pipeline;
  /** The reply shows the loaded JSON paths as arrays of all matches. Expressions still read the first match. */
  readonly #showsArrays: boolean;

  constructor(pipeline: Pipeline, { keyType }: IndexSchema) {
    const { options, cursor, segments } = pipeline;
    const [{ stage }] = segments;
    const isResumable =
      segments.length === 1 &&
      stage.kind === 'sort' &&
      stage.keys.length === 0 &&
      stage.count === Infinity;
    this.options = options;
    this.cursor = cursor && { ...cursor, isResumable };
    this.skipsRows =
      stage.kind === 'sort' && stage.offset > 0 && stage.count > 0 && pipeline.query.knn === null;
    this.#pipeline = pipeline;
    this.#showsArrays = options.returnsAllMatches && keyType === 'JSON';
  }

  /** The total is the number of matches, or for a count the number of those that pass the filters. */
  *run(context: QueryContext, pass: Pass): Steps<{ total: number; rows: Rows<Row> }> {
    const segment = this.#firstSegment(pass);
    const { stage } = segment;
    const collector = createCollector(stage, context);
    const afterKey = pass.kind === 'next' ? pass.afterKey : null;
    const onlyCounts = isCount(segment);
    let total = 0;
    yield* execute(context, narrowedQuery(this.#pipeline.query, pass), (match) => {
      const key = match.key();
      if (!onlyCounts) total++;
      if ((afterKey !== null && key <= afterKey) || collector.excludesKey?.(key) === true) return;
      const row = this.#load(match, key, pass, new MemoryBudget(context.memory.leftBytes));
      if (!transform(segment, row, context.budget)) return;
      if (onlyCounts) total++;
      collector.add(pass.kind === 'rank' && stage.kind === 'sort' ? withOnlyKeys(row, stage) : row);
    });
    return { total, rows: yield* collector.partial() };
  }

  *merge(
    rowsByShard: readonly Rows<Row>[],
    total: number,
    budgets: Budgets,
    pass: Pass,
  ): Steps<Merged> {
    const { segments } = this.#pipeline;
    const { stage } = this.#firstSegment(pass);
    const collector = createCollector(stage, budgets);
    for (const partial of rowsByShard) yield* collector.merge(partial);
    const keys: string[] = [];
    const sortValues: Value[] = [];
    const hasScores = this.#pipeline.loads.values().some(({ kind }) => kind === 'score');
    const sortKeys = stage.kind === 'sort' && !hasScores ? stage.keys : [];
    let rows = collector.finish();
    if (pass.kind !== 'whole')
      rows = observed(rows, (row) => {
        keys.push(row[ORDER_COLUMN] as string);
        for (const { column } of sortKeys) sortValues.push(row[column]);
      });
    let inputCount = total;
    for (const segment of pass.kind === 'rank' ? [] : segments.slice(1))
      [rows, inputCount] = yield* runSegment(segment, rows, budgets);
    const replyRows: ReplyRow[] = [];
    const queue = new RowQueue();
    for (const row of rows) {
      if (row !== undefined && pass.kind !== 'rank') {
        const fields = this.#fieldsOf(row);
        budgets.memory.reserve(this.cursor === null ? sizeOf(fields) : queue.push(fields));
        if (this.cursor === null) replyRows.push({ fields });
      }
      if (row === undefined || budgets.budget.spend(2 * row.length)) yield;
    }
    const onlyCounts = isCount(segments[segments.length - 1]);
    return {
      total,
      keys,
      sortValues,
      queue,
      write: resultsReply(onlyCounts ? inputCount : replyRows.length, replyRows),
    };
  }

  #firstSegment(pass: Pass): Segment {
    const [segment] = this.#pipeline.segments;
    const { stage } = segment;
    if (stage.kind !== 'sort') return segment;
    if (pass.kind === 'load') return { ...segment, stage: { ...stage, offset: 0 } };
    return pass.kind === 'next' ? { ...segment, stage: { ...stage, count: pass.count } } : segment;
  }

  #load(match: Match, key: string, pass: Pass, memory: MemoryBudget): Row {
    const { documentWidth, loads, usedColumns, matchedWordsColumn, isGrouped } = this.#pipeline;
    const row = emptyRow(key, documentWidth);
    for (const [column, property] of loads) {
      if (usedColumns.has(column)) row[column] = match.operand(property);
      else if (pass.kind !== 'rank') row[column] = match.value(property);
      memory.reserve(sizeOf(row[column]));
    }
    if (matchedWordsColumn !== null) row[matchedWordsColumn] = match.matchedWords();
    if (pass.kind !== 'rank' && !isGrouped)
      row[ALL_FIELDS_COLUMN] = this.#loadShownFields(match, memory);
    return row;
  }

  /** Returns the names and values that the reply shows but that no stage can read. */
  #loadShownFields(match: Match, memory: MemoryBudget): Value[] | null {
    const { requested, loadsAll, columns } = this.#pipeline;
    if (!loadsAll && !this.#showsArrays) return null;
    const fields: Value[] = [];
    const add = (name: string, value: Uint8Array | Value): void => {
      if (value === null) return;
      fields.push(name, value instanceof Uint8Array ? latin1(value) : value);
      memory.reserve(sizeOf(value));
    };
    if (this.#showsArrays)
      for (const [name, property] of requested) add(name, match.loadMatches(property));
    if (loadsAll)
      match.loadAll(this.#showsArrays, (name, value) =>
        add(name, columns.has(name) ? null : value),
      );
    return fields;
  }

  /** Omits the missing values of a document, but not those of a group. */
  #fieldsOf(row: Row): Value[] {
    const { columns, requested, isGrouped } = this.#pipeline;
    const fields = [...((row[ALL_FIELDS_COLUMN] ?? []) as readonly Value[])];
    for (const [name, column] of columns) {
      if (name === MATCHED_WORDS || (this.#showsArrays && requested.has(name))) continue;
      if (isGrouped || row[column] !== null) fields.push(name, row[column]);
    }
    return fields;
  }
}

/** True for `LIMIT 0 0`. */
function isCount({ stage }: Segment): boolean {
  return stage.kind === 'sort' && stage.count === 0;
}

/** Returns a row that sorts like the given one but has no other values. */
function withOnlyKeys(row: Row, { keys }: SortStage): Row {
  const ranked = emptyRow(row[ORDER_COLUMN], 1 + Math.max(0, ...keys.map(({ column }) => column)));
  for (const { column } of keys) ranked[column] = row[column];
  return ranked;
}

function* observed(rows: RowStream, observe: (row: Row) => void): RowStream {
  for (const row of rows) {
    if (row !== undefined) observe(row);
    yield row;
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

/** Returns the rows of the segment, and the number of rows that reached its stage. */
function* runSegment(
  segment: Segment,
  rows: RowStream,
  budgets: Budgets,
): Steps<[RowStream, number]> {
  const collector = createCollector(segment.stage, budgets);
  let [rank, count] = [0, 0];
  for (const input of rows) {
    // A copy, so that the input does not retain the computed values of rows that the collector discards.
    const row = input?.with(ORDER_COLUMN, rank++);
    if (row !== undefined && transform(segment, row, budgets.budget)) {
      collector.add(row);
      count++;
    }
    if (row === undefined || budgets.budget.spend(row.length)) yield;
  }
  return [collector.finish(), count];
}
