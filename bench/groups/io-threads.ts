/**
 * Measures the command thread's CPU time per command with `io-threads` set to 1 and to 2. That time limits a shard's
 * throughput if the other threads have their own CPUs.
 */
import { PacedBenchmark } from '#bench/load/paced.ts';
import { fill } from '#bench/load/run.ts';
import { formatNumber, ratio, table } from '#bench/measure/markdown.ts';
import { median } from '#bench/measure/median.ts';
import { cpuNanoseconds, mainThreadNanoseconds } from '#bench/measure/process-cpu.ts';
import { holdfast } from '#bench/servers/holdfast.ts';
import { type Server, startAll, stopAll } from '#bench/servers/server.ts';
import type { Group, GroupContext, Settings } from './group.ts';

const KEYS = 100_000;
const VALUE = 'x'.repeat(64);
const COMMANDS = ['GET key:__rand_int__', `SET key:__rand_int__ ${VALUE}`];
const NAMES = ['plain', 'tls'];
const HEAD = [
  'µs per command',
  'command thread, no I/O thread',
  'with an I/O thread',
  'without ÷ with',
  'all threads, no I/O thread',
  'with an I/O thread',
];

interface Cost {
  readonly commandThreadUs: number;
  readonly allThreadsUs: number;
}

export const ioThreadsGroup: Group = { name: 'io-threads', usual: [], all: NAMES, run };

async function run({ settings, cases, directory }: GroupContext): Promise<string> {
  const rows: string[][] = [];
  for (const name of cases) {
    const options = { title: name, voters: 1, durability: 'async', tls: name === 'tls' } as const;
    const kinds = [1, 2].map((ioThreads) => holdfast({ ...options, nodeOptions: { ioThreads } }));
    const servers = await startAll<Server>(kinds, `${directory}/${name}`);
    try {
      for (const server of servers) {
        await fill(server, [`SET key:__next_int__ ${VALUE}`], KEYS, KEYS);
      }
      for (const command of COMMANDS) {
        const [none, one] = await costsOf(servers, command, settings);
        rows.push([
          `${command.split(' ')[0]}${options.tls ? ', TLS' : ''}`,
          formatNumber(none.commandThreadUs),
          formatNumber(one.commandThreadUs),
          ratio(none.commandThreadUs, one.commandThreadUs),
          formatNumber(none.allThreadsUs),
          formatNumber(one.allThreadsUs),
        ]);
      }
    } finally {
      await stopAll(servers);
    }
  }
  return `50 connections without pipelining, one voter, async.\n\n${table(HEAD, rows)}`;
}

/** Returns the cost for each server. Rounds alternate between the servers, and the first round is a warm-up. */
async function costsOf(
  servers: readonly Server[],
  command: string,
  { rounds, seconds }: Settings,
): Promise<Cost[]> {
  const load = { command, connections: 50, pipeline: 1, keys: KEYS };
  const loads = servers.map((server) => new PacedBenchmark(server, load));
  const costs = servers.map((): Cost[] => []);
  for (const paced of loads) await paced.learn();
  for (let round = 0; round <= rounds; round++) {
    for (const [at, paced] of loads.entries()) {
      const [pid] = servers[at].pids();
      const [commandThreadNs, allThreadsNs] = [mainThreadNanoseconds(pid), cpuNanoseconds(pid)];
      const { commands } = await paced.run(seconds);
      if (round === 0) continue;
      costs[at].push({
        commandThreadUs: (mainThreadNanoseconds(pid) - commandThreadNs) / 1000 / commands,
        allThreadsUs: (cpuNanoseconds(pid) - allThreadsNs) / 1000 / commands,
      });
    }
  }
  return costs.map((all) => ({
    commandThreadUs: median(all.map(({ commandThreadUs }) => commandThreadUs)),
    allThreadsUs: median(all.map(({ allThreadsUs }) => allThreadsUs)),
  }));
}
