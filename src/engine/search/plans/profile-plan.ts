/** Implements FT.PROFILE, which adds the duration and the row counts to the reply of another plan. */
import type { ReplyWriter } from '#protocol/resp/reply.ts';
import { usesMaps, type WriteReply } from '#engine/search/results/replies.ts';
import type { Plan } from './plan.ts';

type Metrics = readonly (readonly [name: string, value: number])[];

export function profiled(plan: Plan): Plan {
  return {
    options: plan.options,
    run: (context, pass) => plan.run(context, pass),
    *merge(rowsByShard, total, budgets, pass) {
      const { write: writeResults } = yield* plan.merge(rowsByShard, total, budgets, pass);
      const rowCounts = rowsByShard.map((rows) => rows.length);
      const write: WriteReply = (reply, dialect, tookMs) => {
        const hasNames = usesMaps(reply, dialect);
        if (hasNames) {
          reply.map(2);
          reply.simple('Results');
        } else reply.array(2);
        writeResults(reply, dialect, tookMs);
        if (hasNames) reply.simple('Profile');
        const metrics: Metrics = [
          ['Total profile time', tookMs],
          ['Matches', total],
        ];
        if (dialect === 'valkey') writePairs(reply, metrics);
        else if (hasNames) writeSections(reply, rowCounts, metrics);
        else writeStages(reply, rowCounts, total, tookMs);
      };
      return { write, total };
    },
  };
}

function writePairs(reply: ReplyWriter, metrics: Metrics): void {
  reply.array(metrics.length);
  for (const [name, value] of metrics) {
    reply.array(2);
    reply.simple(name);
    reply.integer(Math.round(value));
  }
}

/** The first four rows are those of RediSearch 2, which node-redis 4 reads by position. Only the total is timed. */
function writeStages(
  reply: ReplyWriter,
  rowCounts: readonly number[],
  matches: number,
  tookMs: number,
): void {
  const row = (name: string): void => {
    reply.array(2);
    reply.simple(name);
  };
  reply.array(5);
  row('Total profile time');
  reply.double(tookMs);
  for (const name of ['Parsing time', 'Pipeline creation time']) {
    row(name);
    reply.double(0);
  }
  row('Iterators profile');
  row('Counter');
  reply.integer(matches);
  row('Shards');
  reply.array(rowCounts.length);
  for (const count of rowCounts) writeMetrics(reply, [['Rows', count]]);
}

function writeSections(reply: ReplyWriter, rowCounts: readonly number[], metrics: Metrics): void {
  reply.map(2);
  reply.simple('Shards');
  reply.array(rowCounts.length);
  for (const count of rowCounts) writeMetrics(reply, [['Rows', count]]);
  reply.simple('Coordinator');
  writeMetrics(reply, metrics);
}

function writeMetrics(reply: ReplyWriter, metrics: Metrics): void {
  reply.map(metrics.length);
  for (const [name, value] of metrics) {
    reply.simple(name);
    reply.double(value);
  }
}
