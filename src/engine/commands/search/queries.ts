/** Implements the commands that run or explain a query. `#engine/search/request.ts` parses their arguments. */
import { replyDialect } from '#engine/commands/reply-dialect.ts';
import { ArgumentReader } from '#engine/search/argument-reader.ts';
import { type Job, MAX_TIMEOUT_MS, type Task } from '#engine/search/distributed/job.ts';
import { explain } from '#engine/search/explain.ts';
import { MAX_RESULTS } from '#engine/search/limits.ts';
import { parseRequest } from '#engine/search/request.ts';
import type { WriteReply } from '#engine/search/results/replies.ts';
import { type Answer, indexAt, type SearchCall, searchCommand } from './search-command.ts';

const BY_MATCHES = 'O(N), N = matching documents';
const BY_QUERY = 'O(N), N = length of the query';

function* query(call: SearchCall): Task<Answer> {
  const { args, job, coordinator } = call;
  const index = indexAt(call, 1);
  const request = parseRequest(args, index.schema, call.catalog.dictionaries);
  if (request.timeoutMs > 0) job.timeoutMs = Math.min(request.timeoutMs, MAX_TIMEOUT_MS);
  return answerWith(yield* coordinator.query(job, index, request, args), job);
}

function answerWith(write: WriteReply, job: Job): Answer {
  return (context) =>
    write(context.reply, replyDialect(context), context.node.search.elapsedMs(job));
}

export const ftSearch = searchCommand({
  name: 'ft.search',
  arity: -3,
  summary: 'Returns the documents of all shards that match a query.',
  complexity: BY_MATCHES,
  operands: ['index', 'query'],
  task: query,
});

export const ftAggregate = searchCommand({
  name: 'ft.aggregate',
  arity: -3,
  summary: 'Groups, transforms and sorts the documents that match a query.',
  complexity: BY_MATCHES,
  operands: ['index', 'query'],
  task: query,
});

export const ftCursor = searchCommand({
  name: 'ft.cursor',
  arity: -4,
  summary:
    'Returns the next rows of a cursor of FT.AGGREGATE with READ, or deletes the cursor with DEL.',
  complexity: BY_MATCHES,
  operands: ['action', 'index', 'cursor'],
  *task(call) {
    const {
      job,
      coordinator: { cursors },
    } = call;
    const action = new ArgumentReader(call.args, 1).oneOf('FT.CURSOR', ['READ', 'DEL']);
    const index = indexAt(call, 2);
    const reader = new ArgumentReader(call.args, 3);
    const id = reader.integer('the cursor', 0, Number.MAX_SAFE_INTEGER);
    const count =
      action === 'READ' && reader.accept('COUNT') ? reader.integer('COUNT', 0, MAX_RESULTS) : 0;
    if (!reader.isAtEnd) throw reader.unexpected();
    if (action === 'READ')
      return answerWith(yield* cursors.read(job, index.id, id, count || null), job);
    cursors.delete(index.id, id);
    return ({ reply }) => reply.ok();
  },
});

export const ftSpellcheck = searchCommand({
  name: 'ft.spellcheck',
  arity: -3,
  summary: 'Suggests similar words for the words of a query that no document contains.',
  complexity: 'O(N), N = distinct words of the index',
  operands: ['index', 'query'],
  task: query,
});

export const ftGet = searchCommand({
  name: 'ft.get',
  arity: 3,
  summary: 'Returns the fields of a document of an index.',
  complexity: 'O(N), N = fields',
  operands: ['index', 'document'],
  task: query,
});

export const ftMget = searchCommand({
  name: 'ft.mget',
  arity: -3,
  summary: 'Returns the fields of several documents of an index.',
  complexity: 'O(N), N = fields',
  operands: ['index', 'document'],
  task: query,
});

export const ftProfile = searchCommand({
  name: 'ft.profile',
  arity: -5,
  summary: 'Runs FT.SEARCH or FT.AGGREGATE and reports its cost.',
  complexity: BY_MATCHES,
  operands: ['index', 'command'],
  task: query,
});

export const ftTagvals = searchCommand({
  name: 'ft.tagvals',
  arity: 3,
  summary: 'Returns the distinct values of a TAG field.',
  complexity: 'O(N), N = indexed tags',
  operands: ['index', 'field'],
  task: query,
});

export const ftExplain = searchCommand({
  name: 'ft.explain',
  arity: -3,
  summary: 'Returns the parsed form of a query as text.',
  complexity: BY_QUERY,
  operands: ['index', 'query'],
  task: (call) => {
    const lines = explain(call.args, indexAt(call, 1).schema);
    return ({ reply }) => reply.bulkLatin1(`${lines.join('\n')}\n`);
  },
});

export const ftExplaincli = searchCommand({
  name: 'ft.explaincli',
  arity: -3,
  summary: 'Returns the parsed form of a query as an array of lines.',
  complexity: BY_QUERY,
  operands: ['index', 'query'],
  task: (call) => {
    const lines = explain(call.args, indexAt(call, 1).schema);
    return ({ reply }) => {
      reply.array(lines.length);
      for (const line of lines) reply.bulkLatin1(line);
    };
  },
});
