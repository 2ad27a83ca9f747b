/**
 * Compares the CPU use of idle members in a cluster of 3 members and in one of 54. It then kills idle primaries of the
 * larger one, and measures the time until another shard's member redirects clients to the new primary.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { formatNumber, table } from '#bench/measure/markdown.ts';
import { cpuNanoseconds } from '#bench/measure/process-cpu.ts';
import { withBaseline } from '#bench/servers/baseline.ts';
import { holdfast, type HoldfastOptions, type HoldfastServer } from '#bench/servers/holdfast.ts';
import { startAll, stopAll } from '#bench/servers/server.ts';
import { failOver, portsOutside } from '../../test/crash/redirects.ts';
import { type GroupContext, progress, scaled } from './group.ts';

/** The operator's shortest interval between status requests to the members of a healthy cluster. */
export const OPERATOR_POLL_MS = 2000;
const SHARDS = 18;
const SETTLE_MS = 40_000;
const MEASURED_MS = 20_000;
const KILLS = 5;
/** The time after a failover in which the members become idle again. */
const CALM_MS = 2500;
const ROLES = ['primary', 'replica', 'log'] as const;

/** The builds run one after the other, because the members of both would not leave the CPUs idle. */
export async function clusterTables({
  directory,
  baseline,
  settings,
}: GroupContext): Promise<string> {
  const ours: HoldfastOptions = {
    title: 'Holdfast',
    voters: 3,
    durability: 'sync',
    watchMs: OPERATOR_POLL_MS,
  };
  const sizes = [Math.max(2, scaled(SHARDS, settings)), 1];
  const cpuRows: string[][] = [];
  const failoverRows: string[][] = [];
  for (const [at, build] of withBaseline([ours], baseline).slice(0, 2).entries()) {
    progress(`idle: cluster, ${build.title}`);
    const kinds = sizes.map((shards) =>
      holdfast({ ...build, shards, title: `${build.title}, ${3 * shards} members` }),
    );
    const servers = await startAll(kinds, `${directory}/cluster-${at}`);
    try {
      await delay(SETTLE_MS);
      cpuRows.push(...(await Promise.all(servers.toReversed().map(cpuRow))));
      failoverRows.push(await failoverRow(servers[0]));
    } finally {
      await stopAll(servers);
    }
  }
  return [
    table(['no clients; CPU, ms/s', 'primary', 'replica', 'log member', 'mean'], cpuRows),
    table(['from a kill until another shard redirects, ms', 'median', 'longest'], failoverRows),
  ].join('\n\n');
}

async function cpuRow(server: HoldfastServer): Promise<string[]> {
  const members = await Promise.all(
    server.cluster.members().map(async ({ name }) => {
      const { role } = await server.cluster.statusOf(name);
      const pid = server.pidOf(name);
      const before = cpuNanoseconds(pid);
      await delay(MEASURED_MS);
      return { role, cpu: (cpuNanoseconds(pid) - before) / (MEASURED_MS * 1000) };
    }),
  );
  const groups = [...ROLES.map((role) => members.filter((one) => one.role === role)), members];
  const means = groups.map((group) => group.reduce((sum, { cpu }) => sum + cpu, 0) / group.length);
  return [server.title, ...means.map(formatNumber)];
}

async function failoverRow({ cluster, title }: HoldfastServer): Promise<string[]> {
  const shards = [...new Set(cluster.members().map(({ shard }) => shard))];
  const times: number[] = [];
  for (const shard of shards.slice(0, KILLS)) {
    times.push(await failOver(cluster, shard, portsOutside(cluster, shard).slice(-1)));
    await cluster.ready();
    await delay(CALM_MS);
  }
  times.sort((a, b) => a - b);
  return [title, formatNumber(times[times.length >> 1]), formatNumber(Math.max(...times))];
}
