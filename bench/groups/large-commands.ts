/** Measures the CPU time of single commands on large collections, during which all other clients wait. */
import { fill } from '#bench/load/run.ts';
import { formatNumber, ratio, table } from '#bench/measure/markdown.ts';
import { median } from '#bench/measure/median.ts';
import { mainThreadNanoseconds } from '#bench/measure/process-cpu.ts';
import { withBaseline } from '#bench/servers/baseline.ts';
import { holdfast, type HoldfastOptions } from '#bench/servers/holdfast.ts';
import { inMemory } from '#bench/servers/peers.ts';
import { request } from '#bench/servers/request.ts';
import { type Server, startAll, stopAll } from '#bench/servers/server.ts';
import { type Group, type GroupContext, scaled } from './group.ts';

const MEMBERS = 600_000;
/** The members that one command adds. */
const EACH = 100;
const NAMES = ' member:__next_int__'.repeat(EACH);
const ADD = `SADD {k}source${NAMES}`;
/** The commands that add members, and the measured one. */
const CASES: Readonly<Record<string, readonly [readonly string[], string]>> = {
  sunionstore: [[ADD, `SADD {k}other${NAMES}`], 'SUNIONSTORE {k}result {k}source {k}other'],
  zremrangebyrank: [
    [`ZADD {k}source${' __rand_int__ member:__next_int__'.repeat(EACH)}`],
    'ZREMRANGEBYRANK {k}source 0 HALF',
  ],
  spop: [[ADD], 'SPOP {k}source HALF'],
};
const OURS: HoldfastOptions = {
  title: 'Holdfast',
  voters: 1,
  durability: 'sync',
  nodeOptions: { snapshotLogBytes: 2 ** 34 },
};

export const largeCommands: Group = {
  name: 'large-commands',
  usual: [],
  all: Object.keys(CASES),
  comparesBuilds: true,
  run,
};

async function run({ settings, cases, directory, baseline }: GroupContext): Promise<string> {
  const members = scaled(MEMBERS, settings);
  const servers = await startAll(
    [inMemory('valkey-server'), ...withBaseline([OURS], baseline).map(holdfast)],
    directory,
  );
  try {
    const rows: string[][] = [];
    for (const name of cases) {
      const timesMs = servers.map((): number[] => []);
      for (let round = 0; round < settings.rounds; round++) {
        for (const [at, server] of servers.entries())
          timesMs[at].push(await cpuMs(server, name, members));
      }
      const [valkeyMs, ...others] = timesMs.map(median);
      rows.push([
        name,
        formatNumber(valkeyMs),
        ...others.map((ms) => `${formatNumber(ms)} (${ratio(ms, valkeyMs)})`),
      ]);
    }
    const head = ['CPU time, ms', ...servers.map(({ title }) => title)];
    return `${formatNumber(members)} members, of which a removal takes half.\n\n${table(head, rows)}`;
  } finally {
    await stopAll(servers);
  }
}

async function cpuMs(server: Server, name: string, members: number): Promise<number> {
  const [add, measured] = CASES[name];
  const [pid] = server.pids();
  await request(server, ['FLUSHALL', 'SYNC']);
  await fill(server, add, Math.ceil(members / EACH), members);
  const beforeNs = mainThreadNanoseconds(pid);
  await request(server, measured.replace('HALF', String(members >> 1)).split(' '));
  return (mainThreadNanoseconds(pid) - beforeNs) / 1e6;
}
