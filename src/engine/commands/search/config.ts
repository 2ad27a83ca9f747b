/** Implements FT.CONFIG. The settings are fixed, so SET succeeds only if it changes nothing, like CONFIG SET. */
import { replyDialect } from '#engine/commands/reply-dialect.ts';
import { ArgumentReader } from '#engine/search/argument-reader.ts';
import { DEFAULT_TIMEOUT_MS } from '#engine/search/distributed/job.ts';
import { quoted, SearchError } from '#engine/search/errors.ts';
import { MAX_RESULTS } from '#engine/search/limits.ts';
import { DEFAULT_DIALECT } from '#engine/search/query/common-options.ts';
import { usesMaps } from '#engine/search/results/replies.ts';
import { writeCell } from '#engine/search/results/values.ts';
import { searchCommand } from './search-command.ts';

const SETTINGS = Object.entries({
  DEFAULT_DIALECT,
  MAXAGGREGATERESULTS: MAX_RESULTS,
  MAXSEARCHRESULTS: MAX_RESULTS,
  MINPREFIX: 1,
  ON_TIMEOUT: 'fail',
  TIMEOUT: DEFAULT_TIMEOUT_MS,
});

export const ftConfig = searchCommand({
  name: 'ft.config',
  arity: -3,
  summary: 'Returns the fixed search settings with GET. SET succeeds only if it changes nothing.',
  complexity: 'O(1)',
  operands: ['action', 'name'],
  task: ({ args }) => {
    const reader = new ArgumentReader(args, 1);
    const action = reader.oneOf('FT.CONFIG', ['GET', 'SET']);
    const wanted = reader.string('the setting').toUpperCase();
    const given = action === 'SET' ? reader.string('the setting').toLowerCase() : null;
    if (!reader.isAtEnd) throw reader.unexpected();
    const found = SETTINGS.filter(
      ([name]) => name === wanted || (wanted === '*' && given === null),
    );
    if (given !== null) {
      if (found.length === 1 && String(found[0][1]) === given) return ({ reply }) => reply.ok();
      throw new SearchError(
        `ERR the search setting ${quoted(wanted)} cannot be changed; set DIALECT or TIMEOUT in each query`,
      );
    }
    return (context) => {
      const { reply } = context;
      const isMap = usesMaps(reply, replyDialect(context));
      if (isMap) reply.map(found.length);
      for (const cell of isMap ? found.flat() : [found]) writeCell(reply, cell);
    };
  },
});
