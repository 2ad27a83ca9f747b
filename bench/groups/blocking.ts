/** Measures the rate and latency of BLPOP calls that are served by a push from another connection. */
import {
  compare,
  type ComparedCase,
  describeGenerator,
  LEGEND,
  renderComparison,
  type Row,
} from '#bench/load/comparison.ts';
import type { Observed } from '#bench/load/measurement.ts';
import { connectWaiters } from '#bench/load/run.ts';
import { request } from '#bench/servers/request.ts';
import { startAll, stopAll } from '#bench/servers/server.ts';
import type { Group, GroupContext } from './group.ts';
import { comparedRatios, comparedServers } from './throughput.ts';

const WAITERS = 50;
const LISTS: Readonly<Record<string, { readonly title: string; readonly lists: number }>> = {
  own: { title: 'one list per client', lists: WAITERS },
  shared: { title: 'one shared list', lists: 1 },
};
/** The numbers of pushes in flight: 1 measures latency, 16 measures throughput. */
const PUSHES = [1, 16];
/** JIT compilation needs tens of thousands of operations. */
const WARM_UP_SECONDS = 3;
const NAMES = Object.keys(LISTS).flatMap((name) => PUSHES.map((pushes) => `${name}-${pushes}`));

export const blocking: Group = {
  name: 'blocking',
  usual: NAMES,
  all: NAMES,
  comparesBuilds: true,
  run,
};

async function run({ settings, cases, directory, peers, baseline }: GroupContext): Promise<string> {
  const servers = await startAll(comparedServers(peers, baseline), directory);
  const rows: Row[] = [];
  try {
    for (const name of cases) rows.push(await compare(servers, blpopCase(name), settings));
  } finally {
    await stopAll(servers);
  }
  const titles = servers.map(({ title }) => title);
  return (
    `${WAITERS} connections wait in BLPOP, and another pushes 64-byte values. One operation lasts from a push to the ` +
    `reply to the blocked client; ${LEGEND}. ` +
    `${describeGenerator(rows)}\n\n${renderComparison(titles, rows, comparedRatios(baseline))}`
  );
}

export function blpopCase(name: string): ComparedCase {
  const [kind, pushes] = name.split('-');
  const { title, lists } = LISTS[kind];
  return {
    title: `BLPOP, ${title}, ${pushes} at a time`,
    on: (server) => {
      const connect = async (
        seconds: number,
        atATime: number,
      ): Promise<() => Promise<Observed>> => {
        // Remove the elements left over from the previous round.
        await request(server, ['FLUSHALL']);
        return connectWaiters(server, seconds, { waiters: WAITERS, lists, pushes: atATime });
      };
      let begin: () => Promise<Observed>;
      return {
        prepare: async () => {
          await (await connect(WARM_UP_SECONDS, WAITERS / 2))();
        },
        beforeRound: async (seconds) => {
          begin = await connect(seconds, Number(pushes));
        },
        run: () => begin(),
      };
    },
  };
}
