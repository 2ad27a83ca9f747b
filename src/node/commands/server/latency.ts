/**
 * LATENCY: how long commands take, and the single events that took `latency-monitor-threshold` milliseconds or more.
 */
import type { CommandEntry } from '#node/commands/command-index.ts';
import { helpOf } from '#node/commands/help.ts';
import type { CommandContext, CommandSpec } from '#node/commands/spec.ts';
import { ERRORS } from '#node/resp/errors.ts';
import type { LatencyEvent } from './latency-events.ts';
import { latencyGraph } from './latency-graph.ts';

const MONITORING = {
  arity: 3,
  group: 'server',
  since: '2.8.13',
  complexity: 'O(1)',
  flags: ['admin', 'noscript', 'loading', 'stale'],
  categories: ['admin', 'dangerous'],
  keys: [],
  scope: 'none',
  tips: ['nondeterministic_output', 'request_policy:all_nodes', 'response_policy:special'],
} as const;

/** The commands that are asked for: all, or those named, each with its subcommands. */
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

const histogram: CommandSpec = {
  ...MONITORING,
  name: 'histogram',
  arity: -2,
  since: '7.0.0',
  summary: 'How often each command took up to so many microseconds.',
  complexity: 'O(N), N = commands with figures',
  arguments: [{ name: 'command', type: 'string', flags: ['optional', 'multiple'] }],
  run: runHistogram,
};

const latest: CommandSpec = {
  ...MONITORING,
  name: 'latest',
  arity: 2,
  summary: 'The last and the worst sample of each event.',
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
};

const history: CommandSpec = {
  ...MONITORING,
  name: 'history',
  summary: 'The samples of an event: when, and how many milliseconds.',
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
};

const graph: CommandSpec = {
  ...MONITORING,
  name: 'graph',
  summary: 'The samples of an event, drawn with characters.',
  arguments: [{ name: 'event', type: 'string' }],
  run: ({ args, node, reply }) => {
    const event = node.slowCommands.events.find(args.text(2));
    if (event === undefined) reply.error(ERRORS.noLatencySamples(args.text(2)));
    else reply.verbatim('txt', latencyGraph(event, Math.floor(node.shardTimeMs / 1000)));
  },
};

/** What LATENCY DOCTOR says of one event. */
function diagnosis({ name, samples, highest }: LatencyEvent): string {
  const sum = samples.reduce((total, { milliseconds }) => total + milliseconds, 0);
  const average = Math.round(sum / samples.length);
  return `${name}: ${samples.length} seconds with slow ones, ${average} ms on average, ${highest} ms at worst.`;
}

const doctor: CommandSpec = {
  ...MONITORING,
  name: 'doctor',
  arity: 2,
  summary: 'What was slow, in words, and where to look next.',
  run: ({ node, reply }) => {
    const { events } = node.slowCommands;
    const lines = events.all.map(diagnosis);
    if (events.thresholdMs === 0 && lines.length === 0) {
      lines.push('Nothing is watched: set latency-monitor-threshold to a number of milliseconds.');
    } else if (lines.length === 0) {
      lines.push(`Nothing has taken ${events.thresholdMs} ms or more.`);
    } else {
      lines.push('SLOWLOG GET names the commands, LATENCY HISTOGRAM says how common that is.');
    }
    reply.verbatim('txt', `${lines.join('\n')}\n`);
  },
};

const reset: CommandSpec = {
  ...MONITORING,
  name: 'reset',
  arity: -2,
  summary: 'Forgets the samples of the events named, or of all; says of how many.',
  tips: ['request_policy:all_nodes', 'response_policy:agg_sum'],
  arguments: [{ name: 'event', type: 'string', flags: ['optional', 'multiple'] }],
  run: ({ args, node, reply }) => {
    const { events } = node.slowCommands;
    let count = args.count === 2 ? events.all.filter(({ name }) => events.forget(name)).length : 0;
    for (let i = 2; i < args.count; i++) if (events.forget(args.text(i))) count++;
    reply.integer(count);
  },
};

const help = helpOf({
  container: 'latency',
  group: 'server',
  since: '2.8.13',
  categories: [],
  lines: [
    'DOCTOR',
    '    What was slow, in words, and where to look next.',
    'GRAPH <event>',
    '    The samples of an event, drawn with characters.',
    'HISTORY <event>',
    '    The samples of an event: when, and how many milliseconds.',
    'LATEST',
    '    The last and the worst sample of each event.',
    'RESET [<event> ...]',
    '    Forgets the samples of the events named, or of all.',
    'HISTOGRAM [COMMAND ...]',
    '    How often commands, all or those named, took up to so many microseconds.',
  ],
});

export const latency: CommandSpec = {
  name: 'latency',
  arity: -2,
  group: 'server',
  since: '2.8.13',
  summary: 'How long commands take.',
  complexity: 'each subcommand has its own',
  flags: [],
  categories: [],
  keys: [],
  scope: 'none',
  subcommands: [doctor, graph, help, histogram, history, latest, reset],
};
