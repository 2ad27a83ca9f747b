/**
 * Measures the effect of snapshots on client latency, the time to restart after a crash, and the time for a member that
 * lost its disk to rejoin.
 */
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '#base/testing/eventually.ts';
import type { LoadResult } from '#bench/load/generator.ts';
import { fill, runLoad } from '#bench/load/run.ts';
import { formatNumber, mebibytes, table } from '#bench/measure/markdown.ts';
import { median } from '#bench/measure/median.ts';
import { untilQuiet } from '#bench/measure/until.ts';
import { holdfast, type HoldfastServer } from '#bench/servers/holdfast.ts';
import { incompressible } from '#bench/servers/incompressible.ts';
import { appendAlways, inMemory } from '#bench/servers/peers.ts';
import { request } from '#bench/servers/request.ts';
import type { ServerKind } from '#bench/servers/server.ts';
import { type Group, type GroupContext, progress, scaled } from './group.ts';

const KEYS = 1_000_000;
const VALUE = incompressible(500);
const SHARD = '0001';
/** The duration of one latency measurement. */
const SECONDS = 5;
/** Polling takes CPU time from the server that is loading. */
const POLL_MS = 25;
const NAMES = ['latency', 'restart', 'rejoin'];
/** Creates snapshots continuously while there are writes. */
const ALWAYS = {
  snapshotLogBytes: 8 << 20,
  snapshotLogPercent: 0,
  snapshotRestPercent: 0,
} as const;
/** Creates a snapshot only on request. */
const NEVER = { snapshotLogBytes: 64 * 2 ** 30, snapshotLogPercent: 0 } as const;

export const snapshots: Group = { name: 'snapshots', usual: [], all: NAMES, run };

async function run(context: GroupContext): Promise<string> {
  const { settings, cases } = context;
  const keys = scaled(KEYS, settings);
  const parts = [`${keys.toLocaleString('en')} keys of 16 bytes with values of 500; three voters.`];
  if (cases.includes('latency')) parts.push(await latencyTable(context, keys));
  if (cases.includes('restart')) parts.push(await restartTable(context, keys));
  if (cases.includes('rejoin')) {
    parts.push(table(['', 'seconds', 'snapshot size'], await rejoinRows(context, keys)));
  }
  return parts.join('\n\n');
}

async function filled(
  { directory }: GroupContext,
  name: string,
  keys: number,
  nodeOptions: typeof ALWAYS | typeof NEVER | Record<string, never>,
): Promise<HoldfastServer> {
  const kind = holdfast({ title: name, voters: 3, durability: 'sync', nodeOptions });
  const server = await kind.start(join(directory, name));
  try {
    progress(`snapshots, ${name}: writing ${keys} keys`);
    await fill(server, [`SET key:__next_int__ ${VALUE}`], keys, keys);
    return server;
  } catch (error) {
    await server.stop();
    throw error;
  }
}

interface Sample {
  readonly writes: LoadResult;
  readonly reads: LoadResult;
}

/** Measures one shard before, during and after back-to-back snapshots, one for each round. */
async function latencyTable(context: GroupContext, keys: number): Promise<string> {
  const { rounds } = context.settings;
  const server = await filled(context, 'latency', keys, NEVER);
  try {
    await sample(server, keys); // Warm-up.
    const before = [await sample(server, keys), await sample(server, keys)];
    // The log member fetches this snapshot while the data members create the first measured one.
    await takeSnapshot(server);
    const startedMs = performance.now();
    const during = await samplesDuringSnapshots(server, keys, rounds);
    const seconds = (performance.now() - startedMs) / 1000;
    await settle(server);
    const after = [await sample(server, keys), await sample(server, keys)];
    const normal = writeRate([...before, ...after]);
    const rows = Object.entries({ before, during, after }).map(([name, samples]) => {
      const times = (['writes', 'reads'] as const).flatMap((kind) => [
        median(samples.map((one) => one[kind].p99Ms)),
        Math.max(...samples.map((one) => one[kind].longestMs)),
      ]);
      const rate = writeRate(samples);
      return [name, ...[...times, rate, rate / normal].map(formatNumber)];
    });
    const head = ['ms', 'write p99', 'longest', 'read p99', 'longest', 'writes/s', '× normal'];
    return (
      '20 writers and 100 readers, one command at a time each. Snapshots run back to back for ' +
      `${formatNumber(seconds)} s, until at least ${rounds} are complete.\n\n${table(head, rows)}`
    );
  } finally {
    await server.stop();
  }
}

async function samplesDuringSnapshots(
  server: HoldfastServer,
  keys: number,
  count: number,
): Promise<Sample[]> {
  const admin = server.cluster.clientOf((await server.cluster.primaryOf(SHARD)) ?? '');
  const goal = published(server.logFile).length + count;
  await admin.checkpoint();
  const requests = setInterval(() => void admin.checkpoint().catch(() => undefined), 1000);
  try {
    const samples: Sample[] = [];
    while (published(server.logFile).length < goal) samples.push(await sample(server, keys));
    return samples;
  } finally {
    clearInterval(requests);
  }
}

async function sample({ port }: HoldfastServer, keys: number): Promise<Sample> {
  const load = { port, pipeline: 1, keys, seconds: SECONDS };
  const [writes, reads] = await Promise.all([
    runLoad({ ...load, commands: [`SET key:__rand_int__ ${VALUE}`], connections: 20 }),
    runLoad({ ...load, commands: ['GET key:__rand_int__'], connections: 100 }),
  ]);
  return { writes, reads };
}

function writeRate(samples: readonly Sample[]): number {
  return samples.reduce((sum, { writes }) => sum + writes.perSecond, 0) / samples.length;
}

/** Resolves when both data members have a snapshot of all previous writes. */
async function takeSnapshot({ cluster }: HoldfastServer): Promise<void> {
  const { index } = await cluster.clientOf((await cluster.primaryOf(SHARD)) ?? '').checkpoint();
  const data = cluster.members().filter(({ kind }) => kind === 'data');
  const isComplete = async (): Promise<boolean> => {
    const lists = await Promise.all(
      data.map(({ name }) => cluster.clientOf(name).snapshots(index)),
    );
    return lists.every(({ files }) => files.some((file) => file.index >= index));
  };
  await until(isComplete, 'a snapshot', 100);
}

/** Waits until no member creates or fetches a snapshot. */
async function settle(server: HoldfastServer): Promise<void> {
  for (const pid of server.pids()) await untilQuiet(pid);
}

/** Compares restarts from the files that the initial load leaves, and from a snapshot of all data. */
async function restartTable(context: GroupContext, keys: number): Promise<string> {
  const server = await filled(context, 'restart', keys, {});
  const ours: { seconds: number; snapshotBytes: number }[] = [];
  try {
    ours.push(await restartReplica(context, server));
    await takeSnapshot(server);
    ours.push(await restartReplica(context, server));
  } finally {
    await server.stop();
  }
  const cases = [
    ['snapshot and log; Valkey: append-only file', appendAlways],
    ['snapshot only; Valkey: RDB file', inMemory],
  ] as const;
  const rows: string[][] = [];
  for (const [at, [name, kind]] of cases.entries()) {
    const { seconds, snapshotBytes } = ours[at];
    let compared = ['', ''];
    if (context.peers.includes('valkey-server')) {
      const theirs = await restartPeer(context, kind('valkey-server'), keys);
      compared = [theirs, seconds / theirs].map(formatNumber);
    }
    rows.push([name, mebibytes(snapshotBytes), formatNumber(seconds), ...compared]);
  }
  const head = ['restart from', 'snapshot size', 'Holdfast, s', 'Valkey, s', '× Valkey'];
  return `From the start of the process until it serves, after SIGKILL:\n\n${table(head, rows)}`;
}

/** Measures the time until a killed replica serves again. The other members are not queried. */
async function restartReplica(
  { settings }: GroupContext,
  server: HoldfastServer,
): Promise<{ seconds: number; snapshotBytes: number }> {
  const { cluster } = server;
  await cluster.ready();
  await settle(server);
  const primary = await cluster.primaryOf(SHARD);
  const replica = cluster.members().find(({ kind, name }) => kind === 'data' && name !== primary);
  if (replica === undefined) throw new Error('the shard has no replica');
  const times: number[] = [];
  while (times.length < settings.rounds) {
    const exitedMs = performance.now();
    cluster.kill(replica.name, 'SIGKILL');
    await until(() => server.startedMs(replica.name) > exitedMs, 'a new process');
    await until(() => ready(replica.ports.metrics), 'readiness', POLL_MS);
    times.push((performance.now() - server.startedMs(replica.name)) / 1000);
  }
  progress(`snapshots, restart: ${times.map(formatNumber).join(', ')} s`);
  return { seconds: median(times), snapshotBytes: published(replica.logFile).at(-1) ?? 0 };
}

/** Returns the seconds that a server needs to load the same keys from its append-only file, or else an RDB file. */
async function restartPeer(
  { directory, settings }: GroupContext,
  kind: ServerKind,
  keys: number,
): Promise<number> {
  const folder = join(directory, 'peer');
  let server = await kind.start(folder);
  const reports = async (line: string): Promise<boolean> =>
    (await request(server, ['INFO', 'persistence'])).split('\r\n').includes(line);
  try {
    await fill(server, [`SET key:__next_int__ ${VALUE}`], keys, keys);
    await until(() => reports('aof_rewrite_in_progress:0'), 'the rewrite', POLL_MS);
    if (await reports('aof_enabled:0')) await request(server, ['SAVE']);
    const times: number[] = [];
    while (times.length < settings.rounds) {
      await server.stop();
      const startedMs = performance.now();
      server = await kind.start(folder);
      await until(() => reports('loading:0'), 'the load', POLL_MS);
      times.push((performance.now() - startedMs) / 1000);
    }
    return median(times);
  } finally {
    await server.stop();
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  }
}

/** Measures the time until a replica that lost its data directory is a caught-up voter under a new memberId. */
async function rejoinRows(context: GroupContext, keys: number): Promise<string[][]> {
  // Frequent snapshots truncate the other members' logs, so the replica must install a snapshot.
  const server = await filled(context, 'rejoin', keys, ALWAYS);
  try {
    const { cluster } = server;
    await fill(server, [`SET key:__rand_int__ ${VALUE}`], Math.ceil(keys / 5), keys);
    await cluster.ready();
    const primary = await cluster.primaryOf(SHARD);
    const replica = cluster.members().find(({ kind, name }) => kind === 'data' && name !== primary);
    if (replica === undefined) throw new Error('the shard has no replica');
    const before = installed(replica.logFile);
    const goneMs = performance.now();
    cluster.kill(replica.name, 'SIGKILL');
    rmSync(join(context.directory, 'rejoin', 'bench', replica.name, 'data'), {
      recursive: true,
      force: true,
    });
    await until(() => installed(replica.logFile) > before, 'a snapshot to be installed');
    const installedMs = performance.now();
    await until(() => ready(replica.ports.metrics), 'readiness');
    const readyMs = performance.now();
    const size = mebibytes(published(replica.logFile).at(-1) ?? 0);
    return [
      [
        'rejoin: from disk loss to installed snapshot',
        formatNumber((installedMs - goneMs) / 1000),
        size,
      ],
      [
        'rejoin: from disk loss to serving as a voter',
        formatNumber((readyMs - goneMs) / 1000),
        size,
      ],
    ];
  } finally {
    await server.stop();
  }
}

/** Returns the sizes of the snapshots that a member has published, according to its log file. */
function published(logFile: string): number[] {
  return events(logFile, 'snapshot published').map((event) => Number(event['sizeBytes']));
}

function installed(logFile: string): number {
  return events(logFile, 'snapshot installed').length;
}

function events(logFile: string, message: string): Record<string, unknown>[] {
  return readFileSync(logFile, 'utf8')
    .split('\n')
    .filter((line) => line.includes(message))
    .map((line) => JSON.parse(line) as Record<string, unknown>);
}

async function ready(metricsPort: number): Promise<boolean> {
  try {
    return (await fetch(`http://127.0.0.1:${metricsPort}/readyz`)).ok;
  } catch {
    return false;
  }
}
