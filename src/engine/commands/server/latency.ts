/**
 * Implements LATENCY, which reports per-command latency histograms and the individual events that took at least
 * `latency-monitor-threshold` milliseconds.
 */
import type { CommandEntry } from '#engine/commands/command-index.ts';
import { serverCommand } from '#engine/commands/define.ts';
import { helpOf } from '#engine/commands/help.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import type { LatencyEvent } from './latency-events.ts';
import { latencyGraph } from './latency-graph.ts';

const MONITORING = {
  arity: 3,
  since: '2.8.13',
  complexity: 'O(1)',
  flags: ['admin', 'noscript', 'loading', 'stale'],
  categories: ['admin', 'dangerous'],
  tips: ['nondeterministic_output', 'request_policy:all_nodes', 'response_policy:special'],
} as const;

/** Returns the named commands with their subcommands, or all commands if none is named. */
function wanted({ args, node }: CommandContext): CommandEntry[] {
  const { commands } = node;
  const entries: CommandEntry[] = [];
  if (args.count === 2) {
    for (let id = 0; id < commands.size; id++) entries.push(commands.byId(id));
  }
  for (let i = 2; i < args.count; i++) {
    const entry = commands.byName(args.text(i).toLowerCase());
    // A repeated name would otherwise let the list grow with the request.
    if (entry !== undefined && !entries.includes(entry)) entries.push(entry, ...entry.subcommands);
  }
  return entries;
}

function runHistogram(context: CommandContext): void {
  const { node, reply } = context;
  const rows = wanted(context).flatMap(({ id, fullName }) => {
    const latencies = node.statistics.latenciesOf(id);
    return latencies === null ? [] : [{ fullName, latencies }];
  });
  reply.map(rows.length);
  for (const { fullName, latencies } of rows) {
    const pairs = latencies.cumulative();
    reply.bulkLatin1(fullName);
    reply.map(2);
    reply.bulkLatin1('calls');
    reply.integer(latencies.total);
    reply.bulkLatin1('histogram_usec');
    reply.map(pairs.length);
    for (const [microseconds, count] of pairs) {
      reply.integer(microseconds);
      reply.integer(count);
    }
  }
}

const histogram = serverCommand({
  ...MONITORING,
  name: 'histogram',
  arity: -2,
  since: '7.0.0',
  summary: 'Returns a cumulative latency histogram, in microseconds, for each command.',
  complexity: 'O(N), N = commands with recorded latencies',
  arguments: [{ name: 'command', type: 'string', flags: ['optional', 'multiple'] }],
  run: runHistogram,
});

const latest = serverCommand({
  ...MONITORING,
  name: 'latest',
  arity: 2,
  summary: 'Returns the latest and the highest latency of each event.',
  run: ({ node, reply }) => {
    const events = node.slowCommands.events.all;
    reply.array(events.length);
    for (const { name, samples, highest } of events) {
      const last = samples[samples.length - 1];
      reply.array(4);
      reply.bulkText(name);
      reply.integer(last.atSeconds);
      reply.integer(last.milliseconds);
      reply.integer(highest);
    }
  },
});

const history = serverCommand({
  ...MONITORING,
  name: 'history',
  summary: 'Returns the time and latency, in milliseconds, of each sample of an event.',
  arguments: [{ name: 'event', type: 'string' }],
  run: ({ args, node, reply }) => {
    const samples = node.slowCommands.events.find(args.text(2))?.samples ?? [];
    reply.array(samples.length);
    for (const { atSeconds, milliseconds } of samples) {
      reply.array(2);
      reply.integer(atSeconds);
      reply.integer(milliseconds);
    }
  },
});

const graph = serverCommand({
  ...MONITORING,
  name: 'graph',
  summary: 'Draws the latency samples of an event as a text chart.',
  arguments: [{ name: 'event', type: 'string' }],
  run: ({ args, node, reply }) => {
    const event = node.slowCommands.events.find(args.text(2));
    if (event === undefined) reply.error(ERRORS.noLatencySamples(args.text(2)));
    else reply.verbatim('txt', latencyGraph(event, Math.floor(node.shardTimeMs / 1000)));
  },
});

/** Formats the LATENCY DOCTOR line for one event. */
function diagnosis({ name, samples, highest }: LatencyEvent): string {
  const sum = samples.reduce((total, { milliseconds }) => total + milliseconds, 0);
  const average = Math.round(sum / samples.length);
  return `${name}: latency spikes in ${samples.length} one-second intervals, average ${average} ms, maximum ${highest} ms.`;
}

const doctor = serverCommand({
  ...MONITORING,
  name: 'doctor',
  arity: 2,
  summary: 'Returns a readable summary of recent latency spikes and suggests what to check next.',
  run: ({ node, reply }) => {
    const { events } = node.slowCommands;
    const lines = events.all.map(diagnosis);
    if (events.thresholdMs === 0 && lines.length === 0) {
      lines.push(
        'Latency monitoring is off. Set latency-monitor-threshold to a number of milliseconds to enable it.',
      );
    } else if (lines.length === 0) {
      lines.push(`No event has taken ${events.thresholdMs} ms or more.`);
    } else {
      lines.push(
        'Run SLOWLOG GET to list the slow commands, and LATENCY HISTOGRAM to see how often they are slow.',
      );
    }
    reply.verbatim('txt', `${lines.join('\n')}\n`);
  },
});

const reset = serverCommand({
  ...MONITORING,
  name: 'reset',
  arity: -2,
  summary:
    'Deletes the samples of the named events, or of all events, and returns the number of events reset.',
  tips: ['request_policy:all_nodes', 'response_policy:agg_sum'],
  arguments: [{ name: 'event', type: 'string', flags: ['optional', 'multiple'] }],
  run: ({ args, node, reply }) => {
    const { events } = node.slowCommands;
    let count = args.count === 2 ? events.all.filter(({ name }) => events.forget(name)).length : 0;
    for (let i = 2; i < args.count; i++) if (events.forget(args.text(i))) count++;
    reply.integer(count);
  },
});

const help = helpOf({
  container: 'latency',
  group: 'server',
  since: '2.8.13',
  categories: [],
  lines: [
    'DOCTOR',
    '    Summarize recent latency spikes and suggest what to check next.',
    'GRAPH <event>',
    '    Draw the samples of an event as a text chart.',
    'HISTORY <event>',
    '    Return the time and latency (in milliseconds) of each sample of an event.',
    'LATEST',
    '    Return the latest and the highest latency of each event.',
    'RESET [<event> ...]',
    '    Delete the samples of the named events, or of all events.',
    'HISTOGRAM [COMMAND ...]',
    '    Return a cumulative latency histogram for the named commands, or for all.',
  ],
});

export const latency = serverCommand({
  name: 'latency',
  arity: -2,
  since: '2.8.13',
  summary: 'Groups the subcommands that report command latency.',
  complexity: 'varies by subcommand',
  flags: [],
  subcommands: [doctor, graph, help, histogram, history, latest, reset],
});
