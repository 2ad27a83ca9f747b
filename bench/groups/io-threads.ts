/**
 * What porters take off the command thread: its processor time for a command, with `io-threads` at 1 and at 2. It
 * bounds a shard where the other threads have processors of their own.
 */
import { PacedBenchmark } from '#bench/load/paced.ts';
import { fill } from '#bench/load/run.ts';
import { figure, ratio, table } from '#bench/measure/markdown.ts';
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
  'µs for a command',
  'command thread, no porter',
  'with one',
  'the former ÷ the latter',
  'all threads, no porter',
  'with one',
];

interface Cost {
  readonly commandThreadUs: number;
  readonly allThreadsUs: number;
}

export const porters: Group = { name: 'porters', usual: [], all: NAMES, run };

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
          figure(none.commandThreadUs),
          figure(one.commandThreadUs),
          ratio(none.commandThreadUs, one.commandThreadUs),
          figure(none.allThreadsUs),
          figure(one.allThreadsUs),
        ]);
      }
    } finally {
      await stopAll(servers);
    }
  }
  return `50 connections without pipelining, one voter, async.\n\n${table(HEAD, rows)}`;
}

/** By server; rounds go around them, and the first does not count. */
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
