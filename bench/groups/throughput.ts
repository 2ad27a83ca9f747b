/** Measures operations per second and CPU per operation, compared with Redis and Valkey without persistence. */
import {
  compare,
  type ComparedCase,
  LEGEND,
  describeGenerator,
  type Ratio,
  renderComparison,
  type Row,
  type Run,
} from '#bench/load/comparison.ts';
import { PacedBenchmark } from '#bench/load/paced.ts';
import { fill, runLoad } from '#bench/load/run.ts';
import type { Command } from '#bench/load/template.ts';
import { type Baseline, baselineRatios, withBaseline } from '#bench/servers/baseline.ts';
import { holdfast, type HoldfastOptions } from '#bench/servers/holdfast.ts';
import { inMemory, type Program } from '#bench/servers/peers.ts';
import { request } from '#bench/servers/request.ts';
import { type Server, type ServerKind, startAll, stopAll } from '#bench/servers/server.ts';
import type { Group, GroupContext } from './group.ts';
import { ALL, type ThroughputCase, titleOf, toSend, USUAL, withValue } from './throughput-cases.ts';

const ASYNC = 'Holdfast, async';
const SYNC = 'Holdfast, sync, 3 voters';
const REDIS = 'Redis, no persistence';
const VALKEY = 'Valkey, no persistence';

/** The warm-up for Holdfast's load generator. redis-benchmark warms up while its rate is calibrated. */
const WARM_UP_COMMANDS = 20_000;

const CONFIGURATIONS: readonly HoldfastOptions[] = [
  { title: ASYNC, voters: 1, durability: 'async' },
  { title: SYNC, voters: 3, durability: 'sync' },
];

const RATIOS: readonly Ratio[] = [
  { heading: 'async ÷ Redis', ours: ASYNC, theirs: REDIS },
  { heading: 'async ÷ Valkey', ours: ASYNC, theirs: VALKEY },
  { heading: 'sync ÷ Redis', ours: SYNC, theirs: REDIS },
  { heading: 'sync ÷ Valkey', ours: SYNC, theirs: VALKEY },
];

export const throughput: Group = {
  name: 'throughput',
  usual: USUAL,
  all: ALL.map(({ name }) => name),
  comparesBuilds: true,
  run,
};

/** Returns Holdfast with both durability settings, and the comparison servers without persistence. */
export function comparedServers(
  peers: readonly Program[],
  baseline: Baseline | null = null,
): ServerKind[] {
  return [...withBaseline(CONFIGURATIONS, baseline).map(holdfast), ...peers.map(inMemory)];
}

/** Returns the ratio columns for the servers of `comparedServers`. */
export function comparedRatios(baseline: Baseline | null): Ratio[] {
  return [...RATIOS, ...baselineRatios(CONFIGURATIONS, baseline)];
}

async function run({ settings, cases, directory, peers, baseline }: GroupContext): Promise<string> {
  const servers = await startAll(comparedServers(peers, baseline), directory);
  const rows: Row[] = [];
  try {
    for (const one of ALL.filter(({ name }) => cases.includes(name))) {
      rows.push(await compare(servers, throughputCase(one), settings));
    }
  } finally {
    await stopAll(servers);
  }
  const ratios = comparedRatios(baseline);
  const titles = servers.map(({ title }) => title);
  return `50 connections and 64-byte values unless stated otherwise; ${LEGEND}. ${describeGenerator(rows)}\n\n${renderComparison(titles, rows, ratios)}`;
}

/** One case as a load on any server; used by the TLS table as well. */
export function throughputCase(one: ThroughputCase): ComparedCase {
  return {
    title: titleOf(one),
    on: (server) => {
      const { command, ownGenerator } = one.load;
      return typeof command !== 'string' || ownGenerator === true
        ? byGenerator(one, server)
        : byBenchmark(one, server, withValue(command, one.valueBytes));
    },
  };
}

function byGenerator(one: ThroughputCase, server: Server): Run {
  const { load, pipeline, connections, valueBytes } = one;
  let command: Command = '';
  return {
    prepare: async () => {
      await start(one, server);
      command = await toSend(load, server, valueBytes);
      await fill(server, [command], WARM_UP_COMMANDS, load.keys);
    },
    beforeRound: async () => {
      if (load.start === 'empty') await flush(server);
    },
    run: (seconds) =>
      runLoad({
        port: server.port,
        caFile: server.caFile,
        commands: [command],
        connections,
        pipeline,
        keys: load.keys,
        seconds,
      }),
  };
}

function byBenchmark(one: ThroughputCase, server: Server, command: string): Run {
  const { load, pipeline, connections, valueBytes } = one;
  const paced = new PacedBenchmark(server, { command, pipeline, connections, keys: load.keys });
  return {
    prepare: async () => {
      await start(one, server);
      await paced.learn();
    },
    beforeRound: async (seconds) => {
      if (load.start === 'empty') await flush(server);
      if (load.stock === undefined) return;
      const count = Math.ceil(paced.requests(seconds) / load.stock.perRequests);
      await fill(server, [withValue(load.stock.command, valueBytes)], count, load.keys);
    },
    run: (seconds) => paced.run(seconds),
  };
}

async function start({ load, valueBytes }: ThroughputCase, server: Server): Promise<void> {
  await flush(server);
  const { before } = load;
  if (before === undefined) return;
  await fill(server, [withValue(before.command, valueBytes)], before.count, load.keys);
}

async function flush(server: Server): Promise<void> {
  await request(server, ['FLUSHALL']);
}
