/**
 * Checks that connection storms scale linearly with the number of clients. All clients connect at once, each keeps one
 * SET in flight, and all disconnect at once. Every server syncs a write before it replies.
 */
import { until } from '#base/testing/eventually.ts';
import { withCpu } from '#bench/load/measurement.ts';
import { connectStorm } from '#bench/load/run.ts';
import { formatNumber, table } from '#bench/measure/markdown.ts';
import { median } from '#bench/measure/median.ts';
import { holdfast } from '#bench/servers/holdfast.ts';
import { appendAlways } from '#bench/servers/peers.ts';
import { request } from '#bench/servers/request.ts';
import { type Server, startAll, stopAll } from '#bench/servers/server.ts';
import { type Group, type GroupContext, progress, scaled } from './group.ts';

/** The last size requires a limit of 20,000 open files per process. */
const SIZES = [1000, 10_000, 19_000];
const NAMES = SIZES.map((size) => `of-${size / 1000}k`);
/** Connections reserved for status queries. */
const SPARE_CONNECTIONS = 100;
const HEAD = [
  '',
  'until all are served, s',
  'ops/s',
  'p99, ms',
  'CPU, µs',
  'until all are closed, s',
];

export const connectionStorms: Group = { name: 'connection-storms', usual: [], all: NAMES, run };

async function run({ settings, cases, directory, peers }: GroupContext): Promise<string> {
  const maxConnections = scaled(Math.max(...SIZES), settings) + SPARE_CONNECTIONS;
  const nodeOptions = { maxConnections };
  const ours = holdfast({ title: 'Holdfast', voters: 1, durability: 'sync', nodeOptions });
  const servers = await startAll<Server>([ours, ...peers.map(appendAlways)], directory);
  const rows: string[][] = [];
  try {
    for (const peer of servers.slice(1)) {
      await request(peer, ['CONFIG', 'SET', 'maxclients', String(maxConnections)]);
    }
    for (const name of cases) {
      const clients = scaled(SIZES[NAMES.indexOf(name)], settings);
      const rounds = servers.map((): number[][] => []);
      for (let round = 0; round < settings.rounds; round++) {
        for (const [at, server] of servers.entries()) {
          rounds[at].push(await measure(server, settings.seconds, clients));
          progress(
            `connection-storms: ${name}, ${server.title}: ${rounds[at][round].map(formatNumber).join('; ')}`,
          );
        }
      }
      for (const [at, { title }] of servers.entries()) {
        const medians = rounds[at][0].map((_, cell) => median(rounds[at].map((one) => one[cell])));
        rows.push([`${formatNumber(clients)}, ${title}`, ...medians.map(formatNumber)]);
      }
    }
  } finally {
    await stopAll(servers);
  }
  return `Clients connect at once, send commands without pipelining, and disconnect at once.\n\n${table(HEAD, rows)}`;
}

/** Returns the values of one row, or NaN if not all clients could connect. The client process prints the reason. */
async function measure(server: Server, seconds: number, clients: number): Promise<number[]> {
  const allGone = (): Promise<number> =>
    until(
      async () => /^connected_clients:1\r$/m.test(await request(server, ['INFO', 'clients'])),
      'all connections to close',
    );
  const startMs = performance.now();
  const begin = await connectStorm(server.port, seconds, clients).catch(() => null);
  const servedSeconds = (performance.now() - startMs) / 1000;
  if (begin === null) {
    await allGone();
    return HEAD.slice(1).map(() => Number.NaN);
  }
  const { perSecond, p99Ms, cpuMicroseconds } = await withCpu(server, begin);
  return [servedSeconds, perSecond, p99Ms, cpuMicroseconds, (await allGone()) / 1000];
}
