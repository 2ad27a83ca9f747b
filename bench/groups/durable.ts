/**
 * Measures writes that are acknowledged only once they are on disk, using Holdfast's load generator for all servers.
 * WAITAOF is sent once per pipeline and in the same packet, which is the best case for it.
 */
import {
  compare,
  type ComparedCase,
  LEGEND,
  describeGenerator,
  type Ratio,
  renderComparison,
  type Row,
} from '#bench/load/comparison.ts';
import { fill, runLoad } from '#bench/load/run.ts';
import { baselineRatios, withBaseline } from '#bench/servers/baseline.ts';
import { holdfast, type HoldfastOptions } from '#bench/servers/holdfast.ts';
import { appendAlways, waitAof } from '#bench/servers/peers.ts';
import { request } from '#bench/servers/request.ts';
import { startAll, stopAll } from '#bench/servers/server.ts';
import type { Group, GroupContext } from './group.ts';
import { COMMANDS, PIPELINES, toSend, withValue } from './throughput-cases.ts';

const SINGLE = 'Holdfast, 1 voter';
const THREE = 'Holdfast, 3 voters';
const REDIS = 'Redis, appendfsync always';
const VALKEY = 'Valkey, appendfsync always';
const WAIT_AOF = 'Valkey, primary + replica, WAITAOF 1 1';

const CONFIGURATIONS: readonly HoldfastOptions[] = [
  { title: SINGLE, voters: 1, durability: 'sync' },
  { title: THREE, voters: 3, durability: 'sync' },
];

const RATIOS: readonly Ratio[] = [
  { heading: '1 voter ÷ Redis', ours: SINGLE, theirs: REDIS },
  { heading: '1 voter ÷ Valkey', ours: SINGLE, theirs: VALKEY },
  { heading: '3 voters ÷ Redis', ours: THREE, theirs: REDIS },
  { heading: '3 voters ÷ Valkey', ours: THREE, theirs: VALKEY },
  { heading: '3 voters ÷ WAITAOF', ours: THREE, theirs: WAIT_AOF },
];

const VALUE_BYTES = 64;
const CONNECTIONS = 50;

const USUAL = ['set', 'hset', 'incr'] as const;
const FURTHER = ['evalsha-limit', 'bullmq-add'] as const;

interface DurableCase {
  readonly name: string;
  readonly command: (typeof USUAL | typeof FURTHER)[number];
  readonly pipeline: number;
  readonly connections: number;
}

const CASES: readonly DurableCase[] = [
  { name: 'set-p1-c1', command: 'set', pipeline: 1, connections: 1 },
  ...[...USUAL, ...FURTHER].flatMap((command) =>
    PIPELINES.map((pipeline) => ({
      name: `${command}-p${pipeline}`,
      command,
      pipeline,
      connections: CONNECTIONS,
    })),
  ),
];
const NAMES = CASES.map(({ name }) => name);

export const durable: Group = {
  name: 'durable',
  usual: NAMES.slice(0, -FURTHER.length * PIPELINES.length),
  all: NAMES,
  comparesBuilds: true,
  run,
};

async function run({ settings, cases, directory, peers, baseline }: GroupContext): Promise<string> {
  const kinds = [
    ...withBaseline(CONFIGURATIONS, baseline).map(holdfast),
    ...peers.map(appendAlways),
    ...(peers.includes('valkey-server') ? [waitAof()] : []),
  ];
  const servers = await startAll(kinds, directory);
  const rows: Row[] = [];
  try {
    for (const one of CASES.filter(({ name }) => cases.includes(name))) {
      rows.push(await compare(servers, durableCase(one), settings));
    }
  } finally {
    await stopAll(servers);
  }
  const ratios = [...RATIOS, ...baselineRatios(CONFIGURATIONS, baseline)];
  const titles = servers.map(({ title }) => title);
  const about = `${CONNECTIONS} connections unless stated otherwise, ${VALUE_BYTES}-byte values, Holdfast's load generator for all servers`;
  return `${about}; ${LEGEND}. ${describeGenerator(rows)}\n\n${renderComparison(titles, rows, ratios)}`;
}

export function durableCase({
  command,
  pipeline,
  connections,
}: Omit<DurableCase, 'name'>): ComparedCase {
  const load = COMMANDS[command];
  return {
    title: `${command.toUpperCase()}, P${pipeline}${connections === 1 ? ', 1 connection' : ''}`,
    on: (server) => ({
      prepare: async () => {
        await request(server, ['FLUSHALL']);
        if (load.before === undefined) return;
        const { command: before, count } = load.before;
        await fill(server, [withValue(before, VALUE_BYTES)], count, load.keys);
      },
      run: async (seconds) =>
        runLoad({
          port: server.port,
          commands: [await toSend(load, server, VALUE_BYTES)],
          trailer: server.trailer,
          connections,
          pipeline,
          keys: load.keys,
          seconds,
        }),
    }),
  };
}
