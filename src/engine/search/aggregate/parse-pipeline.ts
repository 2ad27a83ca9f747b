/** Parses the arguments of FT.AGGREGATE. Stages are resolved last, because PARAMS may follow them. */
import { ArgumentReader } from '#engine/search/argument-reader.ts';
import { SearchError } from '#engine/search/errors.ts';
import { MAX_RESULTS } from '#engine/search/limits.ts';
import { CommonOptions } from '#engine/search/query/common-options.ts';
import { parseQuery } from '#engine/search/query/parse-query.ts';
import { readProjections, withoutAtSign } from '#engine/search/query/projections.ts';
import type { IndexSchema } from '#engine/search/schema/schema.ts';
import { lowerCase } from '#engine/search/text/analysis.ts';
import { Pipeline, type ReducerCall } from './pipeline.ts';

const MAX_STAGES = 64;
const DEFAULT_CURSOR_ROWS = 1000;
const MAX_IDLE_MS = 300_000;
/** The maximum number of arguments of GROUPBY and SORTBY, and of reducers in a GROUPBY. */
const MAX_LIST_LENGTH = 64;

type AddStage = (pipeline: Pipeline) => void;

/** @param reader is positioned at the query. */
export function parsePipeline(reader: ArgumentReader, schema: IndexSchema): Pipeline {
  const text = reader.string('the query');
  const options = new CommonOptions();
  const stages: AddStage[] = [];
  let cursor: Pipeline['cursor'] = null;
  while (!reader.isAtEnd) {
    const stage = readStage(reader);
    if (stage !== null) stages.push(stage);
    else if (reader.accept('ADDSCORES'))
      stages.unshift((pipeline) => pipeline.load('__score', '__score'));
    else if (reader.accept('WITHCURSOR')) cursor = readCursor(reader);
    else options.read(reader);
    if (stages.length > MAX_STAGES)
      throw new SearchError(`ERR a pipeline can have at most ${MAX_STAGES} stages`);
  }
  const pipeline = new Pipeline(schema, parseQuery(text, schema, options), options);
  for (const addStage of stages) addStage(pipeline);
  pipeline.end();
  pipeline.cursor = cursor;
  return pipeline;
}

/** As in RediSearch, 0 selects the default, and a longer idle time is lowered to the maximum. */
function readCursor(reader: ArgumentReader): Pipeline['cursor'] {
  let [count, maxIdleMs] = [0, 0];
  for (;;) {
    if (reader.accept('COUNT')) count = reader.integer('COUNT', 0, MAX_RESULTS);
    else if (reader.accept('MAXIDLE'))
      maxIdleMs = reader.integer('MAXIDLE', 0, Number.MAX_SAFE_INTEGER);
    else
      return {
        count: count || DEFAULT_CURSOR_ROWS,
        maxIdleMs: Math.min(maxIdleMs || MAX_IDLE_MS, MAX_IDLE_MS),
      };
  }
}

function readStage(reader: ArgumentReader): AddStage | null {
  if (reader.accept('LOAD')) return readLoad(reader);
  if (reader.accept('GROUPBY')) return readGroupBy(reader);
  if (reader.accept('SORTBY')) return readSortBy(reader);
  if (reader.accept('APPLY')) return readApply(reader);
  if (reader.accept('FILTER')) return readFilter(reader);
  return reader.accept('LIMIT') ? readLimit(reader) : null;
}

function readLoad(reader: ArgumentReader): AddStage {
  if (reader.accept('*')) return (pipeline) => pipeline.loadAll();
  const projections = readProjections(reader, 'LOAD');
  return (pipeline) => {
    for (const [name, identifier] of projections) pipeline.request(name, identifier);
  };
}

function readApply(reader: ArgumentReader): AddStage {
  const expression = reader.string('APPLY');
  const alias = reader.accept('AS') ? reader.string('AS') : expression;
  return (pipeline) => pipeline.transform(expression, alias);
}

function readFilter(reader: ArgumentReader): AddStage {
  const expression = reader.string('FILTER');
  return (pipeline) => pipeline.transform(expression, null);
}

function readLimit(reader: ArgumentReader): AddStage {
  const offset = reader.integer('LIMIT', 0, MAX_RESULTS);
  const count = reader.integer('LIMIT', 0, MAX_RESULTS);
  return (pipeline) => pipeline.limit(offset, count);
}

function readSortBy(reader: ArgumentReader): AddStage {
  const list = new ArgumentReader(reader.list('SORTBY', MAX_LIST_LENGTH));
  const order: { name: string; isDescending: boolean }[] = [];
  while (!list.isAtEnd)
    order.push({
      name: list.string('SORTBY'),
      isDescending: !list.accept('ASC') && list.accept('DESC'),
    });
  const max = reader.accept('MAX') ? reader.integer('MAX', 0, MAX_RESULTS) : 0;
  return (pipeline) => pipeline.sort(order, max === 0 ? Infinity : max);
}

function readGroupBy(reader: ArgumentReader): AddStage {
  const names = reader.list('GROUPBY', MAX_LIST_LENGTH);
  const calls: ReducerCall[] = [];
  while (reader.accept('REDUCE')) {
    if (calls.length === MAX_LIST_LENGTH)
      throw new SearchError(`ERR GROUPBY can have at most ${MAX_LIST_LENGTH} reducers`);
    const name = reader.string('REDUCE');
    const args = reader.list('REDUCE', MAX_LIST_LENGTH);
    const alias = reader.accept('AS')
      ? reader.string('AS')
      : lowerCase(`__generated_alias${name}${args.map(withoutAtSign).join(',')}`);
    calls.push({ name, args, alias });
  }
  return (pipeline) => pipeline.group(names, calls);
}
