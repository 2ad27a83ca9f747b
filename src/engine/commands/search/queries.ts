/** Implements the commands that run or explain a query. `#engine/search/request.ts` parses their arguments. */
import { replyDialect } from '#engine/commands/reply-dialect.ts';
import type { Task } from '#engine/search/distributed/job.ts';
import { explain } from '#engine/search/explain.ts';
import { parseRequest } from '#engine/search/request.ts';
import { type Answer, indexAt, type SearchCall, searchCommand } from './search-command.ts';

const MAX_TIMEOUT_MS = 60_000;
const BY_MATCHES = 'O(N), N = matching documents';
const BY_QUERY = 'O(N), N = length of the query';

function* query(call: SearchCall): Task<Answer> {
  const { args, job, coordinator } = call;
  const index = indexAt(call, 1);
  const request = parseRequest(args, index.schema);
  if (request.timeoutMs > 0) job.timeoutMs = Math.min(request.timeoutMs, MAX_TIMEOUT_MS);
  const render = yield* coordinator.query(job, index, request, args);
  return (context) =>
    render(context.reply, replyDialect(context), context.node.search.elapsedMs(job));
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
