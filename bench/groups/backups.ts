/**
 * Measures a backup to a folder, a restart and a restore into a new cluster, and the effect of a backup on writers. It
 * compares them with Valkey's BGSAVE, which writes to the server's own disk, and with loading the resulting RDB file.
 */
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '#base/testing/eventually.ts';
import type { Access, ClusterAccess, Task } from '#protocol/backup/task.ts';
import { fill, runLoad, startLoad } from '#bench/load/run.ts';
import { formatNumber, mebibytes, table } from '#bench/measure/markdown.ts';
import { median } from '#bench/measure/median.ts';
import { cpuNanoseconds } from '#bench/measure/process-cpu.ts';
import { untilQuiet } from '#bench/measure/until.ts';
import { runBackupJob } from '#bench/servers/backup-job.ts';
import { benchDefinition, holdfast, type HoldfastServer } from '#bench/servers/holdfast.ts';
import { incompressible } from '#bench/servers/incompressible.ts';
import { inMemory } from '#bench/servers/peers.ts';
import { integer, request } from '#bench/servers/request.ts';
import type { Server } from '#bench/servers/server.ts';
import { LocalCluster } from '#local/cluster.ts';
import { type Group, type GroupContext, progress, scaled } from './group.ts';

const KEYS = 1_000_000;
const VALUE = incompressible(1000);
const WRITERS = 10;
/** The duration of one measurement of the writers. */
const SECONDS = 3;
const POLL_MS = 25;
const SHARD = { title: 'Holdfast', voters: 3, durability: 'sync' } as const;
const PEER = inMemory('valkey-server');

interface DataSet {
  readonly title: string;
  /** Each command creates one key. */
  readonly commands: readonly string[];
  readonly keys: number;
}

const STRINGS: DataSet = {
  title: 'strings of 1,000 bytes',
  commands: [`SET key:__next_int__ ${VALUE}`],
  keys: KEYS,
};

export const DATA_SETS: Readonly<Record<string, DataSet>> = {
  strings: STRINGS,
  collections: {
    title: 'hashes, lists, sets and sorted sets, each with 200 elements of 40 bytes',
    commands: [
      `HSET h:__next_int__ ${elements((element, i) => `f${i} ${element}`)}`,
      `RPUSH l:__next_int__ ${elements((element) => element)}`,
      `SADD s:__next_int__ ${elements((element) => element)}`,
      `ZADD z:__next_int__ ${elements((element, i) => `${i} ${element}`)}`,
    ],
    keys: 50_000,
  },
};

export const backups: Group = {
  name: 'backups',
  usual: [],
  all: [...Object.keys(DATA_SETS), 'writers'],
  run,
};

function elements(words: (element: string, index: number) => string): string {
  const text = incompressible(200 * 40);
  return Array.from({ length: 200 }, (_, i) => words(text.slice(i * 40, i * 40 + 40), i)).join(' ');
}

async function run(context: GroupContext): Promise<string> {
  if (!context.peers.includes('valkey-server')) throw new Error('valkey-server is not installed');
  const parts: string[] = [];
  for (const name of context.cases) {
    const text =
      name === 'writers' ? await writersTable(context) : await idleTable(context, DATA_SETS[name]);
    // Print it now, because the next case takes minutes.
    progress(text);
    parts.push(text);
    rmSync(context.directory, { recursive: true, force: true });
  }
  return parts.join('\n\n');
}

export interface BackupTimes {
  readonly keys: number;
  readonly sizeBytes: number;
  /** The peak memory of the backup job. */
  readonly peakBytes: number;
  readonly backupSeconds: number;
  readonly restartSeconds: number;
  readonly restoreSeconds: number;
  /** Valkey's BGSAVE, and its start from the resulting file. */
  readonly saveSeconds: number;
  readonly loadSeconds: number;
}

/** One data member, two log members and no clients. */
export async function measureBackup(context: GroupContext, data: DataSet): Promise<BackupTimes> {
  const { directory, settings } = context;
  const keys = scaled(data.keys, settings);
  const server = await holdfast({ ...SHARD, withoutReplica: true }).start(join(directory, 'ours'));
  const made: Backup[] = [];
  let restartSeconds: number;
  try {
    await filled(server, data, keys);
    while (made.length < settings.rounds) {
      made.push(await backUp(server, directory, `b${made.length}`));
      await settled(server);
    }
    restartSeconds = await medianOf(settings.rounds, () => restart(server, keys));
  } finally {
    await server.stop();
  }
  rmSync(join(directory, 'ours'), { recursive: true });
  const [{ manifest, sizeBytes, peakBytes }] = made;
  const restoreSeconds = await medianOf(settings.rounds, () => restore(directory, manifest, keys));
  const backupSeconds = median(made.map(({ seconds }) => seconds));
  const ours = { keys, sizeBytes, peakBytes, backupSeconds, restartSeconds, restoreSeconds };
  return { ...ours, ...(await peerTimes(context, data, keys)) };
}

async function idleTable(context: GroupContext, data: DataSet): Promise<string> {
  const times = await measureBackup(context, data);
  const { keys, sizeBytes, peakBytes, saveSeconds, loadSeconds } = times;
  const rows = (
    [
      ['backup; Valkey: `BGSAVE`', times.backupSeconds, saveSeconds],
      ['restart; Valkey: loading the RDB file', times.restartSeconds, loadSeconds],
      ['restore, until serving; Valkey: `BGSAVE`', times.restoreSeconds, saveSeconds],
    ] as const
  ).map(([what, ours, theirs]) => [what, ...[ours, theirs, ours / theirs].map(formatNumber)]);
  return (
    `${keys.toLocaleString('en')} ${data.title}. The backup has ${mebibytes(sizeBytes)}, and its job needs ` +
    `${mebibytes(peakBytes)} of memory.\n\n${table(['', 'Holdfast, s', 'Valkey, s', '× Valkey'], rows)}`
  );
}

async function medianOf(rounds: number, measure: () => Promise<number>): Promise<number> {
  const results: number[] = [];
  while (results.length < rounds) results.push(await measure());
  progress(`backups: ${results.map(formatNumber).join(', ')} s`);
  return median(results);
}

interface Backup {
  readonly manifest: string;
  readonly seconds: number;
  readonly sizeBytes: number;
  readonly peakBytes: number;
}

function accessOf(directory: string): Access {
  return { store: { kind: 'folder', path: join(directory, 'backups') }, encryptionKeyFile: '' };
}

/** Also prints a timeline of the backup's stages and the CPU time of each member. */
async function backUp(server: HoldfastServer, directory: string, backup: string): Promise<Backup> {
  const source = server.cluster.backupSource;
  if (source === null) throw new Error('the cluster has no backup source');
  const task: Task = {
    ...accessOf(directory),
    ...source,
    task: 'backup',
    backup,
    source: 'manual',
  };
  const startedMs = Date.now();
  const beforeNs = server.pids().map(cpuNanoseconds);
  const { report, seconds, peakBytes } = await runBackupJob(directory, task);
  if (report.type !== 'backup') throw new Error(JSON.stringify(report));
  const cpu = server
    .pids()
    .map((pid, i) => formatNumber((cpuNanoseconds(pid) - beforeNs[i]) / 1e9));
  const stages = [...stagesSince(server, startedMs), `${formatNumber(seconds)} s: complete`];
  progress(`backups: ${stages.join('; ')}. CPU of the members: ${cpu.join(', ')} s`);
  const [{ sizeBytes }] = report.manifest.parts;
  return { manifest: report.object, seconds, sizeBytes, peakBytes };
}

function stagesSince({ cluster }: HoldfastServer, sinceMs: number): string[] {
  const events = cluster.members().flatMap(({ logFile }) =>
    readFileSync(logFile, 'utf8')
      .split('\n')
      .filter((line) => line.includes('"msg":"snapshot '))
      .map((line) => JSON.parse(line) as Record<'time' | 'member' | 'msg', string>),
  );
  return events
    .map(({ time, member, msg }) => ({ ms: Date.parse(time) - sinceMs, text: `${member} ${msg}` }))
    .filter(({ ms }) => ms >= 0)
    .sort((a, b) => a.ms - b.ms)
    .map(({ ms, text }) => `${formatNumber(ms / 1000)} s: ${text}`);
}

/** Measures from the start of the only data member's process, after SIGKILL, until it serves all keys. */
async function restart(server: HoldfastServer, keys: number): Promise<number> {
  const { cluster } = server;
  const name = (await cluster.primaryOf('0001')) ?? '';
  const killedMs = performance.now();
  cluster.kill(name, 'SIGKILL');
  await until(() => server.startedMs(name) > killedMs, 'a new process');
  await until(() => serves(server, keys), 'the keys', POLL_MS);
  const seconds = (performance.now() - server.startedMs(name)) / 1000;
  await settled(server);
  return seconds;
}

/** Measures from the start of a new cluster's processes until it serves all keys. */
async function restore(directory: string, manifest: string, keys: number): Promise<number> {
  const startedMs = performance.now();
  const folder = join(directory, 'restored');
  const restored = new LocalCluster({
    definition: benchDefinition({ ...SHARD, withoutReplica: true }),
    directory: folder,
    basePort: 0,
    readyWithinMs: 3_600_000,
    nodeOptions: { maxmemory: 0 },
    bringContent: async (cluster: ClusterAccess) => {
      const capacity = { clusterMode: true, maxmemoryBytes: Number.MAX_SAFE_INTEGER };
      const time = { expiry: 'keep', nowMs: Date.now() } as const;
      const access = accessOf(directory);
      const task: Task = { ...access, ...capacity, ...time, task: 'restore', manifest, cluster };
      const { report, seconds } = await runBackupJob(directory, task);
      if (report.type !== 'restored') throw new Error(JSON.stringify(report));
      const endSeconds = (performance.now() - startedMs) / 1000;
      progress(
        `backups: upload from ${[endSeconds - seconds, endSeconds].map(formatNumber).join(' to ')} s`,
      );
    },
  });
  try {
    await restored.start();
    const [{ port }] = restored.endpoints;
    await until(() => serves({ port, caFile: null }, keys), 'the keys', POLL_MS);
    return (performance.now() - startedMs) / 1000;
  } finally {
    await restored.stop();
    rmSync(folder, { recursive: true });
  }
}

/** `DBSIZE` alone could be answered during loading. */
async function serves(server: Pick<Server, 'port' | 'caFile'>, keys: number): Promise<boolean> {
  try {
    await integer(server, ['EXISTS', 'absent']);
    return (await integer(server, ['DBSIZE'])) === keys;
  } catch {
    return false;
  }
}

async function peerTimes(
  { directory, settings }: GroupContext,
  data: DataSet,
  keys: number,
): Promise<{ readonly saveSeconds: number; readonly loadSeconds: number }> {
  const folder = join(directory, 'peer');
  let server = await PEER.start(folder);
  try {
    await filled(server, data, keys);
    const saveSeconds = await medianOf(settings.rounds, () => save(server));
    const loadSeconds = await medianOf(settings.rounds, async () => {
      await server.stop();
      const startedMs = performance.now();
      server = await PEER.start(folder);
      await until(() => serves(server, keys), 'the keys', POLL_MS);
      return (performance.now() - startedMs) / 1000;
    });
    return { saveSeconds, loadSeconds };
  } finally {
    await server.stop();
  }
}

/** Returns the duration of BGSAVE in seconds. */
async function save(server: Server): Promise<number> {
  await request(server, ['BGSAVE']);
  const isOver = async (): Promise<boolean> =>
    (await request(server, ['INFO', 'persistence'])).includes('rdb_bgsave_in_progress:0');
  return (await until(isOver, 'BGSAVE', POLL_MS)) / 1000;
}

async function filled(server: Server, { commands }: DataSet, keys: number): Promise<void> {
  progress(`backups, ${server.title}: writing ${keys} keys`);
  await fill(server, commands, keys, keys);
  await settled(server);
}

/** Waits for the end of all snapshots, which would compete with the next measurement. */
async function settled(server: Server): Promise<void> {
  for (const pid of server.pids()) await untilQuiet(pid);
}

/** A primary, a replica and a log member, with writers that send one command at a time. */
async function writersTable({ directory, settings }: GroupContext): Promise<string> {
  const keys = scaled(KEYS, settings);
  const rows = [
    await writersRow(await holdfast(SHARD).start(join(directory, 'ours')), keys, (server, name) =>
      backUp(server, directory, name),
    ),
    await writersRow(await PEER.start(join(directory, 'peer')), keys, save),
  ];
  const head = [
    '',
    'seconds',
    'writes/s before',
    '× before',
    'slowest',
    'p99 before, ms',
    'during',
  ];
  return (
    `${keys.toLocaleString('en')} ${STRINGS.title} and ${WRITERS} writers, measured in periods of ${SECONDS} s. ` +
    `"slowest" is the rate of the worst period, and p99 is the median of the periods.\n\n${table(head, rows)}`
  );
}

async function writersRow<S extends Server>(
  server: S,
  keys: number,
  backup: (server: S, name: string) => Promise<unknown>,
): Promise<string[]> {
  const commands = [`SET key:__rand_int__ ${VALUE}`];
  const load = { port: server.port, commands, pipeline: 1, keys };
  // One writer measures the latency. The others never pause, because a backup would use every gap.
  const period = async (): Promise<{ readonly perSecond: number; readonly p99Ms: number }> => {
    const [startCount, startMs] = [await commandCount(server), performance.now()];
    const { p99Ms } = await runLoad({ ...load, connections: 1, seconds: SECONDS });
    const count = (await commandCount(server)) - startCount;
    return { perSecond: (1000 * count) / (performance.now() - startMs), p99Ms };
  };
  let stopLoad = (): void => undefined;
  try {
    await filled(server, STRINGS, keys);
    // After this snapshot, no routine one starts before the measured backup.
    await backup(server, 'first');
    await settled(server);
    stopLoad = startLoad({ ...load, connections: WRITERS - 1 });
    await period(); // Warm-up.
    const before = [await period(), await period(), await period()];
    const startedMs = performance.now();
    const end = { atMs: 0 };
    const made = backup(server, 'measured').finally(() => {
      end.atMs = performance.now();
    });
    made.catch(() => undefined);
    const during = [await period()];
    while (end.atMs === 0) during.push(await period());
    await made;
    // The backup ended within the last period.
    if (during.length > 1) during.pop();
    const rates = during.map(({ perSecond }) => perSecond);
    const normal = mean(before.map(({ perSecond }) => perSecond));
    const p99s = [before, during].map((all) => median(all.map(({ p99Ms }) => p99Ms)));
    const shares = [mean(rates) / normal, Math.min(...rates) / normal];
    const seconds = (end.atMs - startedMs) / 1000;
    return [server.title, ...[seconds, normal, ...shares, ...p99s].map(formatNumber)];
  } finally {
    stopLoad();
    await server.stop();
  }
}

async function commandCount(server: Server): Promise<number> {
  const stats = await request(server, ['INFO', 'stats']);
  return Number(/total_commands_processed:(\d+)/.exec(stats)?.[1]);
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}
