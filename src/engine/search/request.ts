/**
 * Parses FT.SEARCH, FT.AGGREGATE and the other commands that read documents. Each shard parses the same arguments
 * again.
 */
import type { Steps } from '#base/steps.ts';
import { type Argument, stringOf } from './argument.ts';
import { parsePipeline } from './aggregate/parse-pipeline.ts';
import { ArgumentReader } from './argument-reader.ts';
import type { Dictionaries } from './catalog/catalog.ts';
import { SearchError } from './errors.ts';
import { QueryContext } from './execution/query-context.ts';
import type { SearchIndex } from './index/search-index.ts';
import { MemoryBudget, StepBudget } from './limits.ts';
import { AggregatePlan } from './plans/aggregate-plan.ts';
import { DocumentsPlan } from './plans/documents-plan.ts';
import type { CursorOptions, Merged, Pass, Plan } from './plans/plan.ts';
import { profiled } from './plans/profile-plan.ts';
import { SearchOptions } from './plans/search-options.ts';
import { SearchPlan } from './plans/search-plan.ts';
import { SpellCheckPlan } from './plans/spell-check-plan.ts';
import { TagValuesPlan } from './plans/tag-values-plan.ts';
import { findField, requireType } from './query/query-scanner.ts';
import { mergeLimitOf, type Part } from './results/part.ts';
import type { IndexSchema } from './schema/schema.ts';

/** `run` and `merge` throw a SearchError if the query fails. */
export interface Request {
  /** 0 for the default. */
  readonly timeoutMs: number;
  readonly allowsMissingShards: boolean;
  /** See {@link Plan.skipsRows}. */
  readonly skipsRows: boolean;
  /** See {@link Plan.readsCandidates}. */
  readonly readsCandidates: boolean;
  readonly cursor: CursorOptions | null;
  /**
   * Indexes all earlier changes, and then searches the flagged slots, or all for null. Each key counts at most once, in
   * a state that it had during the run. A key that matches throughout is never missed.
   */
  run(index: SearchIndex, slots: Uint8Array | null, pass: Pass): Steps<Part>;
  merge(parts: readonly Part[], pass: Pass): Steps<Merged>;
}

/** @param args the whole command. */
export function parseRequest(
  args: readonly Argument[],
  schema: IndexSchema,
  dictionaries: Dictionaries = [],
): Request {
  const command = stringOf(args[0]).toUpperCase();
  const reader = new ArgumentReader(args, 2);
  const plan: Plan =
    command === 'FT.SPELLCHECK'
      ? new SpellCheckPlan(reader, schema, dictionaries)
      : parsePlan(command, reader, schema);
  return {
    timeoutMs: plan.options.timeoutMs,
    allowsMissingShards: plan.options.allowsMissingShards,
    skipsRows: plan.skipsRows ?? false,
    readsCandidates: plan.readsCandidates ?? false,
    cursor: plan.cursor ?? null,
    run: (index, slots, pass) =>
      index.read((indexer) => runPlan(plan, new QueryContext(indexer, slots), pass)),
    merge: (parts, pass) => mergeParts(plan, parts, pass),
  };
}

function* runPlan(plan: Plan, context: QueryContext, pass: Pass): Steps<Part> {
  const maxBytes = context.memory.leftBytes;
  const { total, rows } = yield* plan.run(context, pass);
  return { total, maxBytes, rows };
}

function mergeParts(plan: Plan, parts: readonly Part[], pass: Pass): Steps<Merged> {
  const rowsByShard = parts.map(({ rows }) => rows);
  const total = parts.reduce((sum, part) => sum + part.total, 0);
  const budgets = { budget: new StepBudget(), memory: new MemoryBudget(mergeLimitOf(parts)) };
  return plan.merge(rowsByShard, total, budgets, pass);
}

function parsePlan(command: string, reader: ArgumentReader, schema: IndexSchema): Plan {
  if (command === 'FT.SEARCH') return new SearchPlan(new SearchOptions(reader, schema), schema);
  if (command === 'FT.AGGREGATE') return new AggregatePlan(parsePipeline(reader, schema), schema);
  if (command === 'FT.TAGVALS')
    return new TagValuesPlan(requireType(findField(schema, reader.string('the field')), 'TAG'));
  if (command === 'FT.MGET' || command === 'FT.GET')
    return new DocumentsPlan(reader, command === 'FT.MGET');
  const type = reader.oneOf('FT.PROFILE', ['SEARCH', 'AGGREGATE']);
  reader.accept('LIMITED');
  reader.oneOf('FT.PROFILE', ['QUERY']);
  const plan = parsePlan(`FT.${type}`, reader, schema);
  if (plan.cursor) throw new SearchError('ERR FT.PROFILE does not support WITHCURSOR');
  return profiled(plan);
}
