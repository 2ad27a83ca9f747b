/**
 * Measures the shard that a manifest without options gets: a primary, a replica and a log member, with TLS and durable
 * writes. It is compared with the portable I/O path and with one Valkey that syncs every write.
 */
import {
  compare,
  type ComparedCase,
  describeGenerator,
  LEGEND,
  middle,
  type Ratio,
  renderComparison,
  type Row,
  type Run,
} from '#bench/load/comparison.ts';
import { isFailure } from '#bench/load/measurement.ts';
import { PacedBenchmark } from '#bench/load/paced.ts';
import { fill, runLoad } from '#bench/load/run.ts';
import { baselineRatios, titleAt, withBaseline } from '#bench/servers/baseline.ts';
import { holdfast, type HoldfastOptions } from '#bench/servers/holdfast.ts';
import { durableWithTls } from '#bench/servers/peers.ts';
import { type Server, startWithPeers, stopAll } from '#bench/servers/server.ts';
import type { Group, GroupContext } from './group.ts';

export const DEFAULT_SHARD = {
  voters: 3,
  durability: 'sync',
  tls: true,
  hasDefaultSize: true,
} as const;
const OURS: HoldfastOptions = { ...DEFAULT_SHARD, title: 'Holdfast' };
const PORTABLE: HoldfastOptions = {
  ...DEFAULT_SHARD,
  title: 'Holdfast, portable',
  nodeOptions: { ioPath: 'portable' },
};
const VALKEY = 'Valkey, TLS, appendfsync always';
const KEYS = 50_000;
const HALF_LOAD = 'half-load';

export interface ShardCase {
  readonly name: string;
  readonly title: string;
  /** The size of the value for SET, or null for GET. */
  readonly valueBytes: number | null;
  readonly connections: number;
  readonly pipeline: number;
}

/** The reads come before the larger values replace the data. */
export const SHARD_CASES: readonly ShardCase[] = [
  { name: 'set-c1', title: 'SET, 1 client', valueBytes: 64, connections: 1, pipeline: 1 },
  { name: 'set-p1', title: 'SET', valueBytes: 64, connections: 50, pipeline: 1 },
  { name: 'set-p16', title: 'SET, P16', valueBytes: 64, connections: 50, pipeline: 16 },
  { name: 'get-p1', title: 'GET', valueBytes: null, connections: 50, pipeline: 1 },
  { name: 'get-p16', title: 'GET, P16', valueBytes: null, connections: 50, pipeline: 16 },
  { name: 'set-1k', title: 'SET, P16, 1 KiB', valueBytes: 1024, connections: 50, pipeline: 16 },
];
const NAMES = SHARD_CASES.map(({ name }) => name);

export const defaultShard: Group = {
  name: 'default-shard',
  usual: NAMES,
  all: [...NAMES, HALF_LOAD],
  comparesBuilds: true,
  run,
};

async function run({ settings, cases, directory, peers, baseline }: GroupContext): Promise<string> {
  const valkeys = peers.filter((peer) => peer === 'valkey-server');
  const servers = await startWithPeers(
    [...withBaseline([OURS], baseline), PORTABLE].map(holdfast),
    ({ certificate }) => valkeys.map((valkey) => durableWithTls(valkey, certificate)),
    directory,
  );
  const rows: Row[] = [];
  try {
    await createKeys(servers);
    for (const one of SHARD_CASES.filter(({ name }) => cases.includes(name))) {
      const row = await compare(servers, atFullLoad(one), settings);
      rows.push(row);
      if (!cases.includes(HALF_LOAD) || one.connections === 1 || one.pipeline > 1) continue;
      rows.push(await compare(servers, atHalfLoad(one, row), settings));
    }
  } finally {
    await stopAll(servers);
  }
  const reference = baseline === null ? OURS.title : titleAt(OURS.title, baseline);
  const name = baseline?.commit ?? OURS.title;
  const ratios: Ratio[] = [
    ...baselineRatios([OURS], baseline),
    { heading: `portable ÷ ${name}`, ours: PORTABLE.title, theirs: reference },
    { heading: 'Holdfast ÷ Valkey', ours: OURS.title, theirs: VALKEY },
  ];
  const titles = servers.map(({ title }) => title);
  return `TLS, 50 clients and 64-byte values unless stated otherwise; ${LEGEND}. ${describeGenerator(rows)}\n\n${renderComparison(titles, rows, ratios)}`;
}

export async function createKeys(servers: readonly Server[], writes = 4 * KEYS): Promise<void> {
  for (const server of servers) await fill(server, [commandOf(64)], writes, KEYS);
}

function commandOf(valueBytes: number | null): string {
  const key = 'key:__rand_int__';
  return valueBytes === null ? `GET ${key}` : `SET ${key} ${'x'.repeat(valueBytes)}`;
}

/** Uses redis-benchmark, except for a server that needs a trailer, which redis-benchmark cannot send. */
export function atFullLoad(one: ShardCase): ComparedCase {
  const { title, valueBytes, connections, pipeline } = one;
  const load = { command: commandOf(valueBytes), connections, pipeline, keys: KEYS };
  return {
    title,
    on: (server) => {
      if (server.trailer !== undefined) return byGenerator(one, server);
      const paced = new PacedBenchmark(server, load);
      return { prepare: () => paced.learn(), run: (seconds) => paced.run(seconds) };
    },
  };
}

/** All servers get the same rate: half of the slowest one's. Only the latencies of such a row matter. */
export function atHalfLoad(one: ShardCase, { outcomes }: Row): ComparedCase {
  const rates = outcomes
    .map(middle)
    .flatMap((outcome) => (isFailure(outcome) ? [] : [outcome.perSecond]));
  const maxPerSecond = Math.min(...rates) / 2;
  return {
    title: `${one.title}, half load`,
    on: (server) => byGenerator(one, server, maxPerSecond),
  };
}

function byGenerator(
  { valueBytes, connections, pipeline }: ShardCase,
  { port, caFile, trailer }: Server,
  maxPerSecond?: number,
): Run {
  const load = { commands: [commandOf(valueBytes)], connections, pipeline, keys: KEYS };
  return {
    prepare: () => Promise.resolve(),
    run: (seconds) => runLoad({ ...load, port, caFile, trailer, maxPerSecond, seconds }),
  };
}
