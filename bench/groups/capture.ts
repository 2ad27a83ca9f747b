/**
 * Measures pipelined SET with a change capture. With two shards, all keys are on the first and the stream is on the
 * second, so every event is relayed. A round includes the time until its events have reached the stream.
 */
import { utf8 } from '#base/bytes.ts';
import { SLOT_COUNT, slotOfKey } from '#base/slot.ts';
import {
  compare,
  describeGenerator,
  LEGEND,
  type Ratio,
  renderComparison,
  type Row,
  type Run,
} from '#bench/load/comparison.ts';
import { runLoad } from '#bench/load/run.ts';
import { baselineRatios, withBaseline } from '#bench/servers/baseline.ts';
import { holdfast, type HoldfastOptions } from '#bench/servers/holdfast.ts';
import { type Server, startWithPeers, stopAll } from '#bench/servers/server.ts';
import { urlEndpoint } from '#clients/redis/endpoint.ts';
import { reportsOf, untilRelayed } from '#copy/capture/reports.ts';
import { Client } from '#copy/client/client.ts';
import { discover } from '#copy/client/topology.ts';
import { streamKeyOf } from '#protocol/capture/names.ts';
import type { Group, GroupContext } from './group.ts';

const TAGS = 1024;
const KEYS_PER_TAG = 50;
const isOnFirstShard = (key: string): boolean =>
  slotOfKey(utf8(key), 0, key.length) < SLOT_COUNT / 2;
const NAME =
  ['a', 'b', 'c', 'd', 'e', 'f'].find((one) => !isOnFirstShard(streamKeyOf(one, 0))) ?? '';
const COMMANDS = Array.from({ length: 4 * TAGS }, (_, at) => `{${at}}`)
  .filter(isOnFirstShard)
  .slice(0, TAGS)
  .map((tag) => `SET ${tag}:__rand_int__ ${'x'.repeat(64)}`);

const SHARD = { voters: 3, durability: 'sync' } as const;
const CAPTURED = { ...SHARD, changeCaptures: [{ name: NAME, maxBytes: '128Mi', whenFull: 'Gap' }] };
const OFF: HoldfastOptions = { ...SHARD, title: 'no capture' };
const OTHERS: readonly HoldfastOptions[] = [
  { ...SHARD, title: 'control' },
  { ...CAPTURED, title: 'direct' },
  { ...CAPTURED, title: 'relayed', shards: 2 },
];

export const capture: Group = {
  name: 'capture',
  usual: [],
  all: ['set-p16'],
  comparesBuilds: true,
  run,
};

async function run({ settings, directory, baseline }: GroupContext): Promise<string> {
  const kinds = [...withBaseline([OFF], baseline), ...OTHERS].map(holdfast);
  const servers = await startWithPeers(kinds, () => [], directory);
  let row: Row;
  try {
    row = await compare(servers, { title: 'SET, P16', on }, settings);
  } finally {
    await stopAll(servers);
  }
  const ratios: Ratio[] = [
    ...baselineRatios([OFF], baseline),
    ...OTHERS.map(({ title }) => ({
      heading: `${title} ÷ ${OFF.title}`,
      ours: title,
      theirs: OFF.title,
    })),
  ];
  const titles = servers.map(({ title }) => title);
  return `50 clients and 64-byte values in ${TAGS} slots; ${LEGEND}. ${describeGenerator([row])}\n\n${renderComparison(titles, [row], ratios)}`;
}

function on({ port, title }: Server): Run {
  const load = { commands: COMMANDS, connections: 50, pipeline: 16, keys: KEYS_PER_TAG, port };
  const isCaptured = OTHERS.some((one) => one.title === title && one.changeCaptures !== undefined);
  return {
    prepare: () => Promise.resolve(),
    async run(seconds) {
      const observed = await runLoad({ ...load, seconds });
      const drainSeconds = isCaptured ? await drain(port) : 0;
      return { ...observed, perSecond: (observed.perSecond * seconds) / (seconds + drainSeconds) };
    },
  };
}

/** Returns the seconds until the outboxes were empty. Throws after a gap, because discarded events cost nothing. */
async function drain(port: number): Promise<number> {
  const endpoint = urlEndpoint(`redis://127.0.0.1:${port}`);
  const source = new Client('source', endpoint, await discover(endpoint, endpoint.seeds));
  try {
    const startMs = performance.now();
    await untilRelayed(source, NAME, () => null);
    const seconds = (performance.now() - startMs) / 1000;
    const streams = (await reportsOf(source, NAME)).flatMap((report) => report.streams);
    if (streams.some(({ gaps }) => gaps > 0)) throw new Error('the capture had a gap');
    return seconds;
  } finally {
    await source.close();
  }
}
