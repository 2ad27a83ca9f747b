/** Measures PUBLISH to 1, 100 and 10,000 subscribers. One operation is one message to one subscriber. */
import {
  compare,
  type ComparedCase,
  describeGenerator,
  LEGEND,
  type Ratio,
  renderComparison,
  type Row,
} from '#bench/load/comparison.ts';
import type { Observed } from '#bench/load/measurement.ts';
import { connectSubscribers } from '#bench/load/run.ts';
import { holdfast } from '#bench/servers/holdfast.ts';
import { inMemory } from '#bench/servers/peers.ts';
import { request } from '#bench/servers/request.ts';
import { type Server, startAll, stopAll } from '#bench/servers/server.ts';
import type { Group, GroupContext } from './group.ts';

const OURS = 'Holdfast';
const SUBSCRIBERS: Readonly<Record<string, number>> = {
  'to-1': 1,
  'to-100': 100,
  'to-10000': 10_000,
};
const NAMES = Object.keys(SUBSCRIBERS);
/** Includes connections for the publisher and for status queries. */
const CONNECTIONS = 11_000;

const RATIOS: readonly Ratio[] = [
  { heading: 'Holdfast ÷ Redis', ours: OURS, theirs: 'Redis, no persistence' },
  { heading: 'Holdfast ÷ Valkey', ours: OURS, theirs: 'Valkey, no persistence' },
];

export const pubsub: Group = { name: 'pubsub', usual: NAMES, all: NAMES, run };

async function run({ settings, cases, directory, peers }: GroupContext): Promise<string> {
  const nodeOptions = { maxConnections: CONNECTIONS };
  const ours = holdfast({ title: OURS, voters: 1, durability: 'sync', nodeOptions });
  const servers = await startAll<Server>([ours, ...peers.map(inMemory)], directory);
  const rows: Row[] = [];
  try {
    for (const server of servers.slice(1)) {
      await request(server, ['CONFIG', 'SET', 'maxclients', String(CONNECTIONS)]);
    }
    for (const name of cases) {
      rows.push(await compare(servers, fanOut(SUBSCRIBERS[name]), settings));
    }
  } finally {
    await stopAll(servers);
  }
  const titles = servers.map(({ title }) => title);
  return (
    `64-byte messages to all subscribers of a channel; each delivery counts as one operation; ${LEGEND}. ` +
    `${describeGenerator(rows)}\n\n${renderComparison(titles, rows, RATIOS)}`
  );
}

function fanOut(subscribers: number): ComparedCase {
  return {
    title: `PUBLISH to ${subscribers.toLocaleString('en')}`,
    on: ({ port }) => {
      let begin: () => Promise<Observed>;
      return {
        prepare: () => Promise.resolve(),
        beforeRound: async (seconds) => {
          begin = await connectSubscribers(port, seconds, subscribers);
        },
        run: () => begin(),
      };
    },
  };
}
