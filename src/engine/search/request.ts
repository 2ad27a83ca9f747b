/** Parses FT.SEARCH, FT.AGGREGATE, FT.PROFILE and FT.TAGVALS. Each shard parses the same arguments again. */
import type { Steps } from '#base/steps.ts';
import { type Argument, stringOf } from './argument.ts';
import { parsePipeline } from './aggregate/parse-pipeline.ts';
import { ArgumentReader } from './argument-reader.ts';
import { QueryContext } from './execution/query-context.ts';
import type { SearchIndex } from './index/search-index.ts';
import { MemoryBudget, StepBudget } from './limits.ts';
import { AggregatePlan } from './plans/aggregate-plan.ts';
import type { Plan } from './plans/plan.ts';
import { profiled } from './plans/profile-plan.ts';
import { SearchOptions } from './plans/search-options.ts';
import { SearchPlan } from './plans/search-plan.ts';
import { TagValuesPlan } from './plans/tag-values-plan.ts';
import { findField, requireType } from './query/query-scanner.ts';
import { decodePart, encodePart, mergeLimitOf, type Part } from './results/part.ts';
import type { WriteReply } from './results/replies.ts';
import type { IndexSchema } from './schema/schema.ts';

/** `run` and `merge` throw a SearchError if the query fails. */
export interface Request<ShardPart = unknown> {
  /** 0 for the default. */
  readonly timeoutMs: number;
  readonly allowsMissingShards: boolean;
  /**
   * Indexes all earlier changes, and then searches the flagged slots, or all for null. Each key counts at most once, in
   * a state that it had during the run. A key that matches throughout is never missed.
   */
  run(index: SearchIndex, slots: Uint8Array | null): Steps<ShardPart>;
  encode(part: ShardPart): Uint8Array;
  /** The part refers to `bytes`, which must not change afterward. */
  decode(bytes: Uint8Array): ShardPart;
  merge(parts: readonly ShardPart[]): Steps<WriteReply>;
}

/** @param args the whole command. */
export function parseRequest(args: readonly Argument[], schema: IndexSchema): Request {
  const plan = parsePlan(stringOf(args[0]).toUpperCase(), new ArgumentReader(args, 2), schema);
  const request: Request<Part> = {
    timeoutMs: plan.options.timeoutMs,
    allowsMissingShards: plan.options.allowsMissingShards,
    run: (index, slots) => index.read((indexer) => runPlan(plan, new QueryContext(indexer, slots))),
    encode: encodePart,
    decode: decodePart,
    merge: (parts) => mergeParts(plan, parts),
  };
  return request;
}

function* runPlan(plan: Plan, context: QueryContext): Steps<Part> {
  const maxBytes = context.memory.leftBytes;
  const { total, rows } = yield* plan.run(context);
  return { total, maxBytes, rows };
}

function mergeParts(plan: Plan, parts: readonly Part[]): Steps<WriteReply> {
  const rowsByShard = parts.map(({ rows }) => rows);
  const total = parts.reduce((sum, part) => sum + part.total, 0);
  return plan.merge(rowsByShard, total, {
    budget: new StepBudget(),
    memory: new MemoryBudget(mergeLimitOf(parts)),
  });
}

function parsePlan(command: string, reader: ArgumentReader, schema: IndexSchema): Plan {
  if (command === 'FT.SEARCH') return new SearchPlan(new SearchOptions(reader, schema), schema);
  if (command === 'FT.AGGREGATE') return new AggregatePlan(parsePipeline(reader, schema));
  if (command === 'FT.TAGVALS')
    return new TagValuesPlan(requireType(findField(schema, reader.string('the field')), 'TAG'));
  const type = reader.oneOf('FT.PROFILE', ['SEARCH', 'AGGREGATE']);
  reader.accept('LIMITED');
  reader.oneOf('FT.PROFILE', ['QUERY']);
  return profiled(parsePlan(`FT.${type}`, reader, schema));
}
