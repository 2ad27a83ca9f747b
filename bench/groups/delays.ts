/**
 * Measures durable writes with the delays of real zones, and with a replica whose disk stalls now and then. The delays
 * come from timers, so they are approximate.
 */
import { compare, LEGEND, renderComparison, type Row } from '#bench/load/comparison.ts';
import { baselineRatios, withBaseline } from '#bench/servers/baseline.ts';
import { type HoldfastOptions, holdfastWithReplica } from '#bench/servers/holdfast.ts';
import { startAll, stopAll } from '#bench/servers/server.ts';
import { durableCase } from './durable.ts';
import type { Group, GroupContext } from './group.ts';

const THREE: HoldfastOptions = { title: 'Holdfast, 3 voters', voters: 3, durability: 'sync' };

const CASES = [
  { name: 'zones', about: '1 ms per sync and per round trip', delayMs: 1, stalls: false },
  { name: 'stalls', about: 'stalling replica', delayMs: 0, stalls: true },
];

export const delays: Group = {
  name: 'delays',
  usual: [],
  all: CASES.map(({ name }) => name),
  comparesBuilds: true,
  run,
};

async function run({ settings, cases, directory, baseline }: GroupContext): Promise<string> {
  const builds = withBaseline([THREE], baseline);
  const rows: Row[] = [];
  for (const { name, about, delayMs, stalls } of CASES) {
    if (!cases.includes(name)) continue;
    const kinds = builds.map((build) => holdfastWithReplica({ ...build, delayMs }));
    const servers = await startAll(kinds, `${directory}/${name}`);
    try {
      for (const server of stalls ? servers : []) {
        const replica = server.cluster
          .members()
          .find(({ ports }) => ports.client === server.replicaPort);
        server.cluster.kill(replica?.name ?? '', 'SIGUSR2');
      }
      for (const connections of [1, 50]) {
        const load = durableCase({ command: 'set', pipeline: 1, connections });
        rows.push(await compare(servers, { ...load, title: `${load.title}, ${about}` }, settings));
      }
    } finally {
      await stopAll(servers);
    }
  }
  const titles = builds.map(({ title }) => title);
  const table = renderComparison(titles, rows, baselineRatios([THREE], baseline));
  return `50 connections unless stated otherwise, 64-byte values; ${LEGEND}.\n\n${table}`;
}
