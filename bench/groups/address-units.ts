/** Compares the CPU of GET and SET and the memory of small items across the three address units. */
import { compare, LEGEND, renderComparison, type Row } from '#bench/load/comparison.ts';
import { fill, runLoad } from '#bench/load/run.ts';
import { formatNumber, table } from '#bench/measure/markdown.ts';
import { baselineRatios, withBaseline } from '#bench/servers/baseline.ts';
import { holdfast, type HoldfastOptions } from '#bench/servers/holdfast.ts';
import { infoNumber, request } from '#bench/servers/request.ts';
import { type Server, startAll, stopAll } from '#bench/servers/server.ts';
import { type Group, type GroupContext, scaled } from './group.ts';

const [NARROW, ...WIDE] = Object.entries({ 8: '16Gi', 16: '52Gi', 32: '200Gi' }).map(
  ([unit, memory]): HoldfastOptions => ({
    title: `${unit} bytes`,
    voters: 1,
    durability: 'async',
    memory,
  }),
);
const KEYS = 100_000;
const SET = `SET key:__rand_int__ ${'x'.repeat(64)}`;
const COMMANDS = { set: SET, get: 'GET key:__rand_int__' };
const ITEMS = 200_000;
/** `__next_int__` has twelve digits. */
const STRUCTURES = {
  'string, key of 16 bytes, value of 64': `SET key:__next_int__ ${'x'.repeat(64)}`,
  'string, key of 16 bytes, value of 100': `SET key:__next_int__ ${'x'.repeat(100)}`,
  'member of one set, 12 bytes': 'SADD set __next_int__',
  'member of one sorted set, 20 bytes': 'ZADD zset __rand_int__ element:__next_int__',
};
const NAMES = [...Object.keys(COMMANDS), 'memory'];

export const addressUnits: Group = {
  name: 'address-units',
  usual: [],
  all: NAMES,
  comparesBuilds: true,
  run,
};

async function run({ settings, cases, directory, baseline }: GroupContext): Promise<string> {
  const servers = await startAll(
    [...withBaseline([NARROW], baseline), ...WIDE].map(holdfast),
    directory,
  );
  const titles = servers.map(({ title }) => title);
  const parts: string[] = [];
  try {
    if (cases.includes('memory')) {
      const rows = await memoryRows(servers, scaled(ITEMS, settings));
      parts.push(table(['`used_memory` per item', ...titles], rows));
    }
    const rows: Row[] = [];
    for (const [name, command] of Object.entries(COMMANDS)) {
      if (!cases.includes(name)) continue;
      const load = { commands: [command], keys: KEYS, connections: 50, pipeline: 16 };
      const on = (server: Server) => ({
        prepare: async () => {
          await fill(server, [SET], 3 * KEYS, KEYS);
        },
        run: (seconds: number) => runLoad({ ...load, port: server.port, seconds }),
      });
      rows.push(await compare(servers, { title: name.toUpperCase(), on }, settings));
    }
    const ratios = WIDE.map(({ title }) => ({
      heading: `${title} ÷ 8`,
      ours: title,
      theirs: NARROW.title,
    }));
    const all = [...baselineRatios([NARROW], baseline), ...ratios];
    if (rows.length > 0)
      parts.push(
        `50 clients with pipelines of 16; ${LEGEND}.`,
        renderComparison(titles, rows, all),
      );
  } finally {
    await stopAll(servers);
  }
  return parts.join('\n\n');
}

async function memoryRows(servers: readonly Server[], items: number): Promise<string[][]> {
  const rows: string[][] = [];
  for (const [title, command] of Object.entries(STRUCTURES)) {
    const row = [title];
    for (const server of servers) {
      await fill(server, [command], items, 1_000_000_000);
      row.push(formatNumber((await infoNumber(server, 'used_memory')) / items));
      await request(server, ['FLUSHALL', 'SYNC']);
    }
    rows.push(row);
  }
  return rows;
}
