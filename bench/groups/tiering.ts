/**
 * Compares a tiered member with Kvrocks, each in a memory cgroup of 1 GiB, and with an untiered member that has all
 * data in memory. It needs root, 7 GiB of memory, 45 GiB of disk, and `kvrocks` in the PATH.
 */
import { closeSync, constants, openSync, readFileSync, readSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { compare, LEGEND, renderComparison, type Row } from '#bench/load/comparison.ts';
import type { Load } from '#bench/load/generator.ts';
import { runLoad, startLoad } from '#bench/load/run.ts';
import { formatNumber, table } from '#bench/measure/markdown.ts';
import { median } from '#bench/measure/median.ts';
import { untilQuiet } from '#bench/measure/until.ts';
import { holdfast, type HoldfastServer } from '#bench/servers/holdfast.ts';
import { incompressible } from '#bench/servers/incompressible.ts';
import { kvrocks } from '#bench/servers/kvrocks.ts';
import { crash, takeSnapshot } from '#bench/servers/member-steps.ts';
import { request } from '#bench/servers/request.ts';
import { type Server, type ServerKind, stopAll } from '#bench/servers/server.ts';
import { TIER_FILE_NAME } from '#storage/tier-file/disk-file.ts';
import { MemoryCgroups } from '../../test/wire/memory-cgroups.ts';
import { type Group, type GroupContext, progress, scaled, type Settings } from './group.ts';

const KEYS = 4_000_000;
const VALUE_BYTES = 1000;
const VALUE = incompressible(VALUE_BYTES);
/** The share of the keys that the hot cases read. */
const HOT_SHARE = 0.025;
/** The frequent keys of `__skew_int__`. They are read once before a case, because the warm-up is too short for that. */
const SKEWED_SHARE = 0.05;
const KEYS_PER_MSET = 50;
const LIMIT_BYTES = 2 ** 30;
const PAGE_BYTES = 4096;
const GET = 'GET key:__rand_int__';
const TIERED = 'tiered';
const UNTIERED = 'untiered';

interface Case extends Pick<Load, 'commands' | 'connections' | 'pipeline'> {
  readonly title: string;
  /** Uses only the hot keys. */
  readonly isHot?: true;
  /** The rate of uniform reads that another process sends meanwhile. */
  readonly coldPerSecond?: number;
}

const ONE = { commands: [GET], connections: 1, pipeline: 1 };
const MANY = { ...ONE, connections: 50 };
const CASES: Readonly<Record<string, Case>> = {
  hot: { ...MANY, isHot: true, title: 'hot GET, 50 clients' },
  'hot-pipelined': { ...MANY, pipeline: 16, isHot: true, title: 'hot GET, pipelines of 16' },
  'hot-single': { ...ONE, isHot: true, title: 'hot GET, 1 client' },
  beside: {
    ...ONE,
    isHot: true,
    coldPerSecond: 2000,
    title: 'the same beside 2,000 uniform GET/s',
  },
  skewed: { ...MANY, commands: ['GET key:__skew_int__'], title: '95% of GET on 5% of the keys' },
  'cold-single': { ...ONE, title: 'uniform GET, 1 client' },
  'uniform-get': { ...MANY, title: 'uniform GET, 50 clients' },
  'uniform-set': {
    ...MANY,
    commands: [`SET key:__rand_int__ ${VALUE}`],
    title: 'uniform SET, 50 clients',
  },
};

export const tiering: Group = {
  name: 'tiering',
  usual: [],
  all: [...Object.keys(CASES), 'restart', 'written'],
  run,
};

async function run({ settings, cases, directory }: GroupContext): Promise<string> {
  const peer = kvrocks();
  if (peer === null) throw new Error('kvrocks is not in the PATH; install it from conda-forge');
  const keys = scaled(KEYS, settings);
  const cgroups = new MemoryCgroups();
  for (const name of ['holdfast', 'peer']) cgroups.add(name, LIMIT_BYTES);
  const limitedPeer: ServerKind = {
    title: peer.title,
    start: async (folder) => {
      const server = await peer.start(folder);
      cgroups.join('peer', server.pids()[0]);
      return server;
    },
  };
  const member = { voters: 1, durability: 'sync', isStandalone: true } as const;
  const onStarted = (pid: number): void => cgroups.join('holdfast', pid);
  const limited = { ...member, title: TIERED, memory: '1Gi', tierCapacity: '5Gi', onStarted };
  const servers: Server[] = [];
  try {
    const tiered = await holdfast(limited).start(join(directory, TIERED));
    servers.push(tiered);
    const untiered = await holdfast({ ...member, title: UNTIERED }).start(
      join(directory, UNTIERED),
    );
    servers.push(untiered, await limitedPeer.start(join(directory, 'peer')));
    const titles = servers.map(({ title }) => title);
    const times = [['fill, seconds']];
    for (const server of servers)
      times[0].push(await seconds(server, 'fill', () => write(server, 'next', keys, keys)));
    if (cases.includes('restart')) {
      const members = [tiered, untiered];
      const [snapshots, restarts] = [['snapshot, seconds'], ['restart after `kill -9`, seconds']];
      for (const one of members)
        snapshots.push(await seconds(one, 'snapshot', () => takeSnapshot(one)));
      for (const one of members) restarts.push(formatNumber(await crash(one)));
      await servers[2].stop();
      const restartPeer = async () =>
        void (servers[2] = await limitedPeer.start(join(directory, 'peer')));
      times.push(
        [...snapshots, '–'],
        [...restarts, await seconds(tiered, 'restart of the peer', restartPeer)],
      );
    }
    const rows: Row[] = [];
    for (const [name, one] of Object.entries(CASES))
      if (cases.includes(name)) rows.push(await measure(servers, one, keys, settings));
    const rawMicroseconds = formatNumber(rawReadMicroseconds(join(directory, TIERED)));
    if (cases.includes('written')) times.push(...(await writtenRows(tiered, servers[2], keys)));
    const ratios = titles
      .slice(1)
      .map((theirs) => ({ heading: `÷ ${theirs}`, ours: TIERED, theirs }));
    return [
      `${keys.toLocaleString('en')} values of ${VALUE_BYTES} bytes, one voter, each write synced; ${LEGEND}.`,
      renderComparison(titles, rows, ratios),
      `A direct read of one page of the tier file took ${rawMicroseconds} µs (median).`,
      table(['', ...titles], times),
    ].join('\n\n');
  } finally {
    await stopAll(servers);
    cgroups.remove();
  }
}

/** Waits for the background work that `work` leaves behind, but does not count it. */
async function seconds(
  server: Server,
  what: string,
  work: () => Promise<unknown>,
): Promise<string> {
  const startMs = performance.now();
  await work();
  const text = formatNumber((performance.now() - startMs) / 1000);
  progress(`tiering: ${what}, ${server.title}: ${text} s`);
  await untilQuiet(server.pids()[0]);
  return text;
}

async function write(
  { port }: Server,
  order: 'next' | 'rand',
  count: number,
  keys: number,
): Promise<void> {
  const commands = [`MSET${` key:__${order}_int__ ${VALUE}`.repeat(KEYS_PER_MSET)}`];
  await runLoad({
    port,
    commands,
    keys,
    count: Math.ceil(count / KEYS_PER_MSET),
    connections: 8,
    pipeline: 4,
  });
}

function measure(
  servers: readonly Server[],
  one: Case,
  keys: number,
  settings: Settings,
): Promise<Row> {
  const { title, commands, connections, pipeline, isHot, coldPerSecond } = one;
  const hotKeys = Math.floor(keys * HOT_SHARE);
  const on = ({ port }: Server) => ({
    prepare: async (): Promise<void> => {
      const count = isHot ? hotKeys : Math.ceil(keys * SKEWED_SHARE);
      const readAll = { commands: ['GET key:__next_int__'], count, keys };
      await runLoad({ ...readAll, port, connections: 20, pipeline: 16 });
    },
    run: async (duration: number) => {
      const beside = { ...MANY, connections: 10, port, keys };
      const stop =
        coldPerSecond === undefined ? null : startLoad({ ...beside, maxPerSecond: coldPerSecond });
      const load = { port, commands, connections, pipeline, keys: isHot ? hotKeys : keys };
      return await runLoad({ ...load, seconds: duration }).finally(() => stop?.());
    },
  });
  return compare(servers, { title, on }, settings);
}

function rawReadMicroseconds(folder: string): number {
  const path = join(folder, 'bench/bench-0001-001/data/tier', TIER_FILE_NAME);
  const pages = statSync(path).size / PAGE_BYTES;
  // Only WebAssembly memory is aligned for direct I/O.
  const buffer = new Uint8Array(
    new WebAssembly.Memory({ initial: 1, maximum: 1, shared: false }).buffer,
  );
  const file = openSync(path, constants.O_RDONLY | constants.O_DIRECT);
  const durations = Array.from({ length: 2000 }, () => {
    const startMs = performance.now();
    readSync(file, buffer, 0, PAGE_BYTES, Math.floor(Math.random() * pages) * PAGE_BYTES);
    return (performance.now() - startMs) * 1000;
  });
  closeSync(file);
  return median(durations);
}

/** Overwrites random keys twice. The first pass fills the tier file with garbage, so the second one must compact. */
async function writtenRows(
  tiered: HoldfastServer,
  peer: Server,
  keys: number,
): Promise<string[][]> {
  const count = Math.floor(keys * 0.75);
  const overwrite = (server: Server) =>
    seconds(server, 'overwrite', () => write(server, 'rand', count, keys));
  const counters = async (): Promise<number[]> => {
    const info = await request(tiered, ['INFO', 'tiering']);
    const ofTier = ['tier_written_bytes', 'tier_spills'].map((name) => fieldOf(info, name));
    const ofProcess = (server: Server) =>
      fieldOf(readFileSync(`/proc/${server.pids()[0]}/io`, 'utf8'), 'write_bytes');
    return [...ofTier, ofProcess(tiered), ofProcess(peer)];
  };
  for (const server of [tiered, peer]) await overwrite(server);
  const before = await counters();
  const durations = [await overwrite(tiered), '–', await overwrite(peer)];
  const [tierBytes, spills, ours, theirs] = (await counters()).map(
    (value, at) => value - before[at],
  );
  const perByte = (bytes: number, values = count): string =>
    (bytes / values / VALUE_BYTES).toFixed(1);
  return [
    [`overwrite of ${count.toLocaleString('en')} random keys, seconds`, ...durations],
    ['tier bytes written per spilled byte', perByte(tierBytes, spills), '–', '–'],
    ['all disk writes per byte of a value', perByte(ours), '–', perByte(theirs)],
  ];
}

function fieldOf(text: string, name: string): number {
  return Number(new RegExp(`^${name}: ?(\\d+)`, 'm').exec(text)?.[1]);
}
