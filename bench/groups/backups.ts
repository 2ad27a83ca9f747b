/**
 * Measures a backup to a folder and a restore into a new cluster: duration, memory and client latency. It compares them
 * with BGSAVE of Redis and Valkey, which writes to the server's own disk.
 */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import type { Access, ClusterAccess, Task } from '#protocol/backup/task.ts';
import { fill, runLoad } from '#bench/load/run.ts';
import { formatNumber, mebibytes, table } from '#bench/measure/markdown.ts';
import { untilQuiet } from '#bench/measure/until.ts';
import { runBackupJob } from '#bench/servers/backup-job.ts';
import { benchDefinition, holdfast } from '#bench/servers/holdfast.ts';
import { incompressible } from '#bench/servers/incompressible.ts';
import { inMemory } from '#bench/servers/peers.ts';
import { request } from '#bench/servers/request.ts';
import type { Server } from '#bench/servers/server.ts';
import { LocalCluster } from '#local/cluster.ts';
import { type Group, type GroupContext, progress, scaled } from './group.ts';

const KEYS = 5_000_000;
const VALUE = incompressible(1000);
const WRITERS = 10;
/** The duration of one latency measurement. */
const SECONDS = 5;
const POLL_MS = 100;
const NAMES = ['folder'];

export const backups: Group = { name: 'backups', usual: [], all: NAMES, run };

async function run({ settings, directory, peers }: GroupContext): Promise<string> {
  const keys = scaled(KEYS, settings);
  const rows = await ours(join(directory, 'ours'), keys);
  for (const program of peers) {
    const server = await inMemory(program).start(join(directory, program));
    try {
      rows.push(await saved(server, keys, join(directory, program, 'dump.rdb')));
    } finally {
      await server.stop();
    }
  }
  const head = [
    '',
    'seconds',
    'size',
    'MB/s',
    'memory',
    'write p99, ms',
    'longest',
    'p99 before',
    'longest before',
    'writes, × before',
    'speed, × last row',
  ];
  const lastSeconds = rows[rows.length - 1].seconds;
  const lines = rows.map(({ cells, seconds }) => [...cells, formatNumber(lastSeconds / seconds)]);
  return (
    `${keys.toLocaleString('en')} keys with ${VALUE.length}-byte values and ${WRITERS} concurrent writers. Memory is the ` +
    `peak of the backup job, or the copy-on-write size of the fork.\n\n${table(head, lines)}`
  );
}

async function ours(directory: string, keys: number): Promise<Row[]> {
  const server = await holdfast({ title: 'ours', voters: 3, durability: 'sync' }).start(directory);
  const access: Access = {
    store: { kind: 'folder', path: join(directory, 'backups') },
    encryptionKeyFile: '',
  };
  const rows: Row[] = [];
  let manifest = '';
  try {
    await filled(server, keys);
    const source = server.cluster.backupSource;
    if (source === null) throw new Error('the cluster has no backup source');
    const before = await latencies(server, keys);
    const task: Task = { ...access, ...source, task: 'backup', backup: 'bench', source: 'manual' };
    const made = runBackupJob(directory, task);
    const during = await latenciesUntil(server, keys, made);
    const { report, seconds, peakBytes } = await made;
    if (report.type !== 'backup') throw new Error(JSON.stringify(report));
    manifest = report.object;
    const size = report.manifest.parts[0].sizeBytes;
    rows.push(row('Holdfast: backup', seconds, size, peakBytes, during, before));
  } finally {
    await server.stop();
  }
  let brought = { seconds: 0, peakBytes: 0 };
  const startedMs = performance.now();
  const again = new LocalCluster({
    definition: benchDefinition({ title: '', voters: 3, durability: 'sync' }),
    directory: join(directory, 'again'),
    basePort: 0,
    readyWithinMs: 3_600_000,
    nodeOptions: { maxmemory: 0 },
    bringContent: async (cluster: ClusterAccess) => {
      const capacity = { clusterMode: true, maxmemoryBytes: Number.MAX_SAFE_INTEGER };
      const time = { expiry: 'keep', nowMs: Date.now() } as const;
      const task: Task = { ...access, ...capacity, ...time, task: 'restore', manifest, cluster };
      const { report, ...rest } = await runBackupJob(directory, task);
      if (report.type !== 'restored') throw new Error(JSON.stringify(report));
      brought = rest;
    },
  });
  try {
    await again.start();
    const seconds = (performance.now() - startedMs) / 1000;
    const { peakBytes } = brought;
    rows.push(row('Holdfast: restore, until serving', seconds, keys * VALUE.length, peakBytes));
  } finally {
    await again.stop();
  }
  return rows;
}

/** Measures BGSAVE. Its memory is the copy-on-write size of the fork. */
async function saved(server: Server, keys: number, file: string): Promise<Row> {
  await filled(server, keys);
  const before = await latencies(server, keys);
  await request(server, ['BGSAVE']);
  const startedMs = performance.now();
  const over = (async () => {
    while ((await info(server, 'persistence')).get('rdb_bgsave_in_progress') !== '0') {
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
    return (performance.now() - startedMs) / 1000;
  })();
  const during = await latenciesUntil(server, keys, over);
  const copied = Number((await info(server, 'persistence')).get('rdb_last_cow_size'));
  return row(`${server.title}: BGSAVE`, await over, statSync(file).size, copied, during, before);
}

async function info(server: Server, section: string): Promise<Map<string, string>> {
  const lines = (await request(server, ['INFO', section])).split('\r\n');
  return new Map(lines.map((line): [string, string] => [line.split(':')[0], line.split(':')[1]]));
}

async function filled(server: Server, keys: number): Promise<void> {
  progress(`backups, ${server.title}: writing ${keys} keys`);
  await fill(server, [`SET key:__next_int__ ${VALUE}`], keys, keys);
  // The fill causes snapshots, which would compete with the measurement.
  for (const pid of server.pids()) await untilQuiet(pid);
}

interface Latencies {
  readonly p99Ms: number;
  readonly longestMs: number;
  readonly perSecond: number;
}

function latencies({ port }: Server, keys: number): Promise<Latencies> {
  const commands = [`SET key:__rand_int__ ${VALUE}`];
  return runLoad({ port, commands, connections: WRITERS, pipeline: 1, keys, seconds: SECONDS });
}

/** Returns the worst latencies and write rate measured until `over` settles. */
async function latenciesUntil(
  server: Server,
  keys: number,
  over: Promise<unknown>,
): Promise<Latencies> {
  const end = new AbortController();
  void over.finally(() => end.abort()).catch(() => undefined);
  let worst: Latencies = { p99Ms: 0, longestMs: 0, perSecond: Infinity };
  do {
    const { p99Ms, longestMs, perSecond } = await latencies(server, keys);
    worst = {
      p99Ms: Math.max(worst.p99Ms, p99Ms),
      longestMs: Math.max(worst.longestMs, longestMs),
      perSecond: Math.min(worst.perSecond, perSecond),
    };
  } while (!end.signal.aborted);
  return worst;
}

interface Row {
  readonly cells: readonly string[];
  readonly seconds: number;
}

function row(
  what: string,
  seconds: number,
  sizeBytes: number,
  memoryBytes: number,
  during?: Latencies,
  before?: Latencies,
): Row {
  const times = [during?.p99Ms, during?.longestMs, before?.p99Ms, before?.longestMs];
  const cells = [
    what,
    formatNumber(seconds),
    mebibytes(sizeBytes),
    formatNumber(sizeBytes / 1e6 / seconds),
    mebibytes(memoryBytes),
    ...times.map((ms) => (ms === undefined ? '' : formatNumber(ms))),
    during && before ? formatNumber(during.perSecond / before.perSecond) : '',
  ];
  // Print the row now, because the table appears much later.
  progress(`backups, ${cells.join(' | ')}`);
  return { cells, seconds };
}
