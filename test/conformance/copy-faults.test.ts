/**
 * Interrupts `holdfast copy` with faults on both sides. After each exit code 0, a comparison that is independent of
 * `src/copy` must find the same data. SEED repeats a run, and COPY_FULL=1 adds one with a million keys.
 */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { SEED } from '#base/testing/seeds.ts';
import { LocalCluster } from '#local/cluster.ts';
import { defineClusters } from '#local/definition.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import { ROOT } from '../docs/pages.ts';
import { contentOf, mutate, populate } from './copy-faults/dataset.ts';
import { Relay } from './copy-faults/relay.ts';
import { startStandalone } from './redis-server.ts';

const IS_FULL = process.env['COPY_FULL'] === '1';
/** The number of keys that one SCAN returns. */
const PAGE_KEYS = 1000;
const REFUSED = 2;

interface Server {
  port(): number;
  /** Kills and restarts the process. Redis loses its data, and Holdfast keeps it. */
  restart(): Promise<void>;
}

interface Side extends Server {
  readonly url: string;
  readonly relay: Relay;
  use<T>(work: (client: Redis) => Promise<T>): Promise<T>;
}

interface Trial {
  readonly source: Side;
  readonly target: Side;
  readonly prng: Prng;
  readonly keys: number;
  readonly folder: string;
}

type Fault = (trial: Trial, killCopy: () => void) => unknown;

async function evict(client: Redis): Promise<void> {
  const usedBytes = Number(/used_memory:(\d+)/.exec(await client.info('memory'))?.[1]);
  await client.config('SET', 'maxmemory', usedBytes - 300_000);
  await client.ping();
  await client.config('SET', 'maxmemory', 0);
}

/** The process stays the same, and is a primary again afterwards. */
async function replicateEmptyServer(client: Redis): Promise<void> {
  const empty = await startStandalone('redis-server', { 'repl-diskless-sync-delay': '0' });
  try {
    await client.replicaof('127.0.0.1', empty.port);
    await expect.poll(() => client.info('replication'), { timeout: 40_000 }).toContain('status:up');
    await client.replicaof('NO', 'ONE');
  } finally {
    await empty.stop();
  }
}

/** After these faults, the target has the only copy of some keys. */
const LOSSES: Readonly<Record<string, Fault>> = {
  'the source restarts empty': ({ source }) => source.restart(),
  'the source replicates an empty server': ({ source }) => source.use(replicateEmptyServer),
  'the source is flushed': ({ source, prng }) =>
    source.use((client) => client.call(prng.chance(0.5) ? 'FLUSHALL' : 'FLUSHDB')),
  'the source swaps its databases': ({ source }) => source.use((client) => client.swapdb(0, 1)),
  'the source evicts': ({ source }) => source.use(evict),
};

const FAULTS: Readonly<Record<string, Fault>> = {
  ...LOSSES,
  'the copy is killed': (_, killCopy) => killCopy(),
  'the target restarts': ({ target }) => target.restart(),
  'the source drops its connections': ({ source }) => source.relay.dropConnections(),
  'the target drops its connections': ({ target }) => target.relay.dropConnections(),
  'the source is written': ({ source, prng, keys }) => source.use((one) => mutate(one, prng, keys)),
  'the target is written': ({ target, prng, keys }) => target.use((one) => mutate(one, prng, keys)),
  'the target is flushed': ({ target }) => target.use((client) => client.flushall()),
  'the target evicts': ({ target }) => target.use(evict),
};

async function redisServer(notifications: string): Promise<Server> {
  const options = { 'notify-keyspace-events': notifications, 'maxmemory-policy': 'allkeys-random' };
  let server = await startStandalone('redis-server', options);
  onTestFinished(() => server.stop());
  return {
    port: () => server.port,
    async restart() {
      const previous = server;
      server = await startStandalone('redis-server', options);
      await previous.stop();
    },
  };
}

async function holdfastServer(directory: string, memory: string): Promise<Server> {
  const manifest = `{apiVersion: holdfast.dev/v1alpha1, kind: MemoryCluster, metadata: {name: shop}, spec: {
    clusterMode: false, numReplicasPerShard: 0, tlsEnabled: false, resources: {limits: {memory: ${memory}}}}}`;
  const [definition] = defineClusters(parseManifests('test', manifest));
  const cluster = new LocalCluster({ definition, directory, basePort: 0 });
  onTestFinished(() => cluster.stop());
  await cluster.start();
  return {
    port: () => cluster.endpoints[0].port,
    async restart() {
      const [{ name }] = cluster.members();
      cluster.kill(name, 'SIGKILL');
      await cluster.restart(name);
      await cluster.refresh();
      await cluster.ready();
    },
  };
}

async function sideOf(server: Server): Promise<Side> {
  const relay = new Relay(() => server.port());
  onTestFinished(() => relay.close());
  const use = async <T>(work: (client: Redis) => Promise<T>): Promise<T> => {
    const client = new Redis(server.port(), '127.0.0.1', { protocol: 2 });
    return await work(client).finally(() => client.disconnect());
  };
  return { ...server, relay, use, url: await relay.listen() };
}

/** Returns the exit code, or null after a kill. The fault precedes a random SCAN, of which each phase has several. */
async function runCopy(trial: Trial, flags: string[], fault: Fault | null): Promise<number | null> {
  const { source, target, prng, keys, folder } = trial;
  const { promise: output, resolve } = Promise.withResolvers<string>();
  const words = ['copy', source.url, target.url, '--writes-stopped', ...flags];
  const child = execFile(join(ROOT, 'bin/holdfast'), words, { cwd: folder }, (_, out, errors) =>
    resolve(out + errors),
  );
  let scansLeft = prng.below(3 * Math.floor(keys / PAGE_KEYS));
  let running: Promise<void> | null = null;
  const run = async (): Promise<void> => {
    await fault?.(trial, () => child.kill('SIGKILL'));
  };
  for (const { relay } of [source, target]) {
    relay.onRequests = (text) =>
      text.includes('\nSCAN\r') && scansLeft-- === 0 ? (running = run()) : null;
  }
  const text = await output;
  await Promise.resolve(running);
  expect(text).not.toContain('    at ');
  if (fault !== null && scansLeft >= 0) throw new Error(`the copy ended before the fault: ${text}`);
  if (child.exitCode !== 0) console.log(text.trim().split('\n').at(-1));
  if (child.exitCode === 0) {
    const [expected, actual] = await Promise.all([source.use(contentOf), target.use(contentOf)]);
    const all = new Set([...expected.keys(), ...actual.keys()]);
    const wrong = all.values().filter((key) => expected.get(key) !== actual.get(key));
    expect(wrong.take(10).toArray()).toEqual([]);
    expect(actual.size).toBeGreaterThan(keys / 2);
  }
  return child.exitCode;
}

/** Follows the manual: repeats the command, and adds --mirror if the target has changed. */
async function finish(trial: Trial, flags: string[]): Promise<void> {
  const code = await runCopy(trial, flags, null);
  expect(code === REFUSED ? await runCopy(trial, ['--mirror'], null) : code).toBe(0);
}

async function interrupt(trial: Trial, name: string): Promise<void> {
  const { source, target, prng, keys, folder } = trial;
  const isRehearsed = prng.chance(0.5);
  await source.use((client) => mutate(client, prng, keys));
  if (!isRehearsed) await target.use((client) => client.flushall());
  const countKeys = (): Promise<number> => target.use((client) => client.dbsize());
  let keysAtFault = 0;
  const flags = isRehearsed ? ['--mirror'] : [];
  const code = await runCopy(trial, flags, async (...args) => {
    keysAtFault = await countKeys();
    await FAULTS[name](...args);
  });
  console.log(`${name}: exit code ${code}`);
  if (name.includes('drops')) expect(code).toBe(0);
  if (name in LOSSES) {
    expect(code).toBe(3);
    if (keysAtFault > 0) expect(await runCopy(trial, ['--mirror'], null)).toBe(REFUSED);
    expect(await countKeys()).toBe(keysAtFault);
    await source.use((client) => client.flushall().then(() => populate(client, prng, keys)));
    rmSync(join(folder, 'holdfast-copy.state'));
  }
  if (code !== 0) await finish(trial, flags);
}

/** @param count the number of faults, each of another kind */
async function runTrial(kind: 'Redis' | 'Holdfast', keys: number, count: number): Promise<void> {
  const prng = new Prng(SEED + kind.length);
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-copy-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const source = await sideOf(await redisServer(prng.chance(0.5) ? 'EA' : ''));
  const target = await sideOf(
    await (kind === 'Redis' ? redisServer('') : holdfastServer(join(folder, 'shop'), '2Gi')),
  );
  await source.use((client) => populate(client, prng, keys));
  // A Holdfast cluster has no CONFIG SET maxmemory.
  const names = Object.keys(FAULTS).filter(
    (name) => kind === 'Redis' || name !== 'the target evicts',
  );
  for (let left = Math.min(count, names.length); left > 0; left--) {
    const [name] = names.splice(prng.below(names.length), 1);
    await interrupt({ source, target, prng, keys, folder }, name);
  }
}

test.each(['Redis', 'Holdfast'] as const)(
  `an interrupted copy to %s succeeds only with equal data (SEED=${SEED})`,
  { timeout: 600_000 },
  (kind) => runTrial(kind, 2500, Infinity),
);

test.runIf(IS_FULL)(
  `an interrupted copy of a million keys succeeds only with equal data (SEED=${SEED})`,
  // Two faults can require four copies, each of which takes several minutes on a slow machine.
  { timeout: 3_600_000 },
  () => runTrial('Holdfast', 1_000_000, 2),
);
