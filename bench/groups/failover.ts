/**
 * Measures how long writes are unavailable when the primary is killed and during a switchover. The shard has a primary,
 * a replica and a log member; the load is one writer per key and a few readers.
 */
import { countPrimaries } from '#bench/failover/leaders.ts';
import { type Pause, SteadyLoad } from '#bench/failover/steady-load.ts';
import { Latencies } from '#bench/load/latencies.ts';
import { formatNumber, table } from '#bench/measure/markdown.ts';
import { withBaseline } from '#bench/servers/baseline.ts';
import { holdfast, type HoldfastServer } from '#bench/servers/holdfast.ts';
import { type Group, type GroupContext, progress, scaled } from './group.ts';

const REPEATS = 100;
const SHARD = '0001';
const NAMES = ['kill', 'switchover'];

export const failover: Group = {
  name: 'failover',
  usual: [],
  all: NAMES,
  comparesBuilds: true,
  run,
};

export interface Outages {
  readonly pauses: readonly Pause[];
  /** The number of primary changes caused by neither a kill nor a switchover. */
  readonly falsePrimaries: number;
  readonly writes: number;
  readonly reads: number;
}

async function run({ settings, cases, directory, baseline }: GroupContext): Promise<string> {
  const repeats = scaled(REPEATS, settings);
  const rows: string[][] = [];
  for (const name of cases) {
    const builds = withBaseline([{ title: name, voters: 3, durability: 'sync' }], baseline);
    for (const [at, options] of builds.entries()) {
      const server = await holdfast(options).start(`${directory}/${name}-${at}`);
      try {
        const outcome = await measureOutages(server, name, repeats);
        rows.push(rowOf(`${server.title}, all writers`, outcome, ({ allMs }) => allMs));
        rows.push(rowOf(`${server.title}, slowest writer`, outcome, ({ longestMs }) => longestMs));
      } finally {
        await server.stop();
      }
    }
  }
  const head = ['write outage, ms', 'p50', 'p99', 'longest', 'spurious elections'];
  return (
    `${repeats} repetitions each, with 16 writers (one key each) and 4 readers. Clients follow MOVED immediately and ` +
    `try another member if the connection breaks.\n\n${table(head, rows)}`
  );
}

export async function measureOutages(
  server: HoldfastServer,
  name: string,
  repeats: number,
): Promise<Outages> {
  const { cluster } = server;
  const logFiles = cluster.members().map(({ logFile }) => logFile);
  const before = countPrimaries(logFiles);
  const load = new SteadyLoad(cluster.endpoints);
  const pauses: Pause[] = [];
  try {
    for (let round = 1; round <= repeats; round++) {
      await cluster.ready();
      await new Promise((resolve) => setTimeout(resolve, 300));
      load.mark();
      if (name === 'kill') {
        const primary = await cluster.primaryOf(SHARD);
        if (primary !== null) cluster.kill(primary, 'SIGKILL');
      } else {
        await cluster.switchover(SHARD);
      }
      const pause = await load.pauseUntilWritten();
      pauses.push(pause);
      progress(`failover: ${name} ${round}/${repeats}: ${Math.round(pause.allMs)} ms`);
    }
    await cluster.ready();
  } finally {
    await load.stop();
  }
  const falsePrimaries = countPrimaries(logFiles) - before - repeats;
  return { pauses, falsePrimaries, writes: load.writes, reads: load.reads };
}

function rowOf(title: string, outcome: Outages, of: (pause: Pause) => number): string[] {
  const latencies = new Latencies();
  for (const pause of outcome.pauses) latencies.add(of(pause));
  const values = [latencies.percentile(0.5), latencies.percentile(0.99), latencies.longestMs];
  return [title, ...values.map(formatNumber), String(outcome.falsePrimaries)];
}
