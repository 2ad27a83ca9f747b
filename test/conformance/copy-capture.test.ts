/**
 * Tests `holdfast copy --capture` and `holdfast capture backfill` on real servers. A comparison that is independent of
 * `src/copy` decides. SEED repeats a run. COPY_KEYS sets the number of keys of the first test, which prints its pause.
 */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Cluster, Redis } from 'ioredis';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Prng } from '#base/prng.ts';
import { SEED } from '#base/testing/seeds.ts';
import { type Endpoint, urlEndpoint } from '#clients/redis/endpoint.ts';
import { backfillCapture } from '#copy/capture/backfill.ts';
import { compareEndpoints } from '#copy/compare.ts';
import { copyEndpoints, type CopyOptions } from '#copy/copy.ts';
import { LocalCluster } from '#local/cluster.ts';
import { defineClusters } from '#local/definition.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import { lineOf, withReal } from '../docs/excerpts.ts';
import { ROOT } from '../docs/pages.ts';
import { contentOf, mutate, populate } from './copy-faults/dataset.ts';
import { follow, run, startTestSource, untilMatch } from './following.ts';
import { hasServer } from './oracles.ts';
import { startStandalone } from './redis-server.ts';

const KEYS = Number(process.env['COPY_KEYS'] ?? 3000);
const ALL = { name: 'all', values: 'None', whenFull: 'Gap' };
const COMPLETE = { isComplete: true, examples: [], disturbances: [] };
const POLL = { timeout: 60_000 };

vi.setConfig({ testTimeout: 120_000 + KEYS });

interface Side {
  readonly client: Redis;
  readonly endpoint: Endpoint;
}

function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-copy-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

function sideAt(port: number): Side {
  const client = new Redis(port, '127.0.0.1', { protocol: 2 });
  onTestFinished(() => client.disconnect());
  return { client, endpoint: urlEndpoint(`redis://127.0.0.1:${port}`) };
}

function define(fields: object) {
  const spec = { numReplicasPerShard: 0, tlsEnabled: false, ...fields };
  const manifest = {
    apiVersion: 'holdfast.dev/v1alpha1',
    kind: 'MemoryCluster',
    metadata: { name: 'shop' },
    spec,
  };
  return defineClusters(parseManifests('test', JSON.stringify(manifest)))[0];
}

async function holdfast(fields: object): Promise<Side & { cluster: LocalCluster }> {
  const cluster = new LocalCluster({
    definition: define(fields),
    directory: temporaryFolder(),
    basePort: 0,
  });
  onTestFinished(() => cluster.stop());
  await cluster.start();
  return { cluster, ...sideAt(cluster.endpoints[0].port) };
}

function standalone(capture: object = ALL, fields: object = {}): Promise<Side> {
  return holdfast({ clusterMode: false, changeCaptures: [capture], ...fields });
}

async function peer(): Promise<Side> {
  const name = hasServer('valkey-server') ? 'valkey-server' : 'redis-server';
  const server = await startStandalone(name, {});
  onTestFinished(() => server.stop());
  return sideAt(server.port);
}

function copy(source: Side, target: Side, options: Partial<CopyOptions> = {}) {
  return copyEndpoints(source.endpoint, target.endpoint, {
    stateFile: join(temporaryFolder(), 'state'),
    capture: 'all',
    parallel: 256,
    existing: 'refuse',
    onProgress: () => {},
    onWarning: () => {},
    untilWritesStop: async () => {},
    ...options,
  });
}

/** Repeats `write` until the returned function is called. */
function keepWriting(write: () => Promise<unknown>): () => Promise<number> {
  const state = { isStopped: false, count: 0 };
  const writing = (async () => {
    for (; !state.isStopped; state.count++) await write();
    return state.count;
  })();
  const stop = () => {
    state.isStopped = true;
    return writing;
  };
  onTestFinished(async () => {
    await stop().catch(() => null);
  });
  return stop;
}

async function expectSameContent(source: Side, target: Side): Promise<void> {
  const [ours, theirs] = await Promise.all([
    contentOf(source.client, 'k*'),
    contentOf(target.client),
  ]);
  expect([...ours].filter(([key, digest]) => theirs.get(key) !== digest).slice(0, 5)).toEqual([]);
  expect(theirs.size).toBe(ours.size);
}

test(`keys move under writes, and the pause reads only the changed ones (SEED=${SEED})`, async () => {
  const size = { resources: { limits: { memory: '4Gi' } }, storage: { size: '16Gi' } };
  const [source, target] = await Promise.all([standalone(ALL, size), peer()]);
  const prng = new Prng(SEED);
  await populate(source.client, prng, KEYS);
  const startMs = performance.now();
  const stop = keepWriting(() => mutate(source.client, prng, KEYS));
  let [writes, stoppedMs, waiting] = [0, 0, Infinity];
  let isScanned = false;
  const result = await copy(source, target, {
    onProgress: (line) => {
      isScanned ||= stoppedMs > 0 && /^(compared|scanning|copied)/.test(line);
      waiting = Number(/^received .*; (\d+) changed/.exec(line)?.[1] ?? waiting);
    },
    async untilWritesStop() {
      await expect.poll(() => waiting, POLL).toBeLessThan(1000);
      writes = 40 * (await stop());
      stoppedMs = performance.now();
    },
  });
  const rate = Math.round((1000 * writes) / (stoppedMs - startMs));
  console.log(
    `${KEYS} keys, ${rate} changed per second, pause ${Math.round(performance.now() - stoppedMs)} ms`,
  );
  expect(result).toMatchObject(COMPLETE);
  expect(isScanned).toBe(false);
  await expectSameContent(source, target);
  expect(await compareEndpoints(source.endpoint, target.endpoint)).toMatchObject({ examples: [] });
});

test('the commands of the manual backfill a capture and copy from one', async () => {
  const orders = { name: 'orders', prefixes: ['order:'] };
  const [source, target] = await Promise.all([
    standalone(ALL, { changeCaptures: [ALL, orders] }),
    peer(),
  ]);
  await source.client.mset('order:1', 'a', 'user:1', 'b');
  const [from, to] = [source, target].map(
    ({ client }) => `redis://127.0.0.1:${client.options.port}`,
  );
  const shell = async (line: string): Promise<string> => {
    const [, ...args] = line.trim().split(' ');
    return (await promisify(execFile)(join(ROOT, 'bin/holdfast'), args, { cwd: temporaryFolder() }))
      .stdout;
  };
  const backfill = lineOf('docs/how-to/change-capture.md', 'holdfast capture backfill');
  expect(await shell(withReal(backfill, { shop: from }))).toContain('1 read events');
  const events = await source.client.xrange('__changes__:orders:0', '-', '+');
  expect(events.map(([, fields]) => fields[1])).toEqual(['start', 'set', 'read', 'synced']);
  const line = lineOf('docs/how-to/change-capture.md', '--capture all');
  await shell(`${withReal(line, { shop: from, 'rediss://new.example': to })} --writes-stopped`);
  expect((await target.client.keys('*')).sort()).toEqual(['order:1', 'user:1']);
});

test('changes that the capture has dropped cause another comparison', async () => {
  const [source, target] = await Promise.all([standalone({ ...ALL, maxBytes: '1Mi' }), peer()]);
  await populate(source.client, new Prng(SEED), 200);
  const warnings: string[] = [];
  const overflow =
    "redis.call('DEL', 'k1') for i = 1, 30000 do redis.call('SET', 'k-' .. i, i) end";
  const result = await copy(source, target, {
    onWarning: (message) => warnings.push(message),
    untilWritesStop: async () => {
      await source.client.eval(overflow, 0);
    },
  });
  expect(warnings).toEqual([expect.stringContaining('the comparison starts again')]);
  expect(result).toMatchObject(COMPLETE);
  await expectSameContent(source, target);
});

test('a write to the source after the stop, or to the target at any time, fails the copy', async () => {
  const [source, target] = await Promise.all([standalone(), peer()]);
  const stop = keepWriting(() => source.client.incr('k'));
  await expect.poll(() => source.client.exists('k')).toBe(1);
  const untilWritesStop = async () => {
    await target.client.append('other', 'x');
  };
  const { isComplete, disturbances } = await copy(source, target, { untilWritesStop });
  await stop();
  expect(isComplete).toBe(false);
  expect(disturbances.join()).toMatch(
    /source received writes.*INCR.*target received writes.*APPEND/,
  );
});

test('an unsuitable capture or an empty source is refused before any key is written', async () => {
  const [source, target] = await Promise.all([standalone({ ...ALL, prefixes: ['k'] }), peer()]);
  await expect(copy(source, target)).rejects.toThrow('omits changes');
  await expect(copy(source, target, { capture: 'other' })).rejects.toThrow('has no change capture');
  await expect(copy(target, source)).rejects.toThrow('has no change capture');
  await target.client.set('k', '1');
  await expect(copy(source, target, { existing: 'mirror' })).rejects.toThrow('has no keys');
  expect(await target.client.keys('*')).toEqual(['k']);
});

test('a rollback copies the changes since the promotion, and keeps keys that never migrated', async () => {
  const old = await startTestSource({});
  const [node] = old.primaries;
  await run(node, 'SET kept 1', 'SET changed 1', 'SET deleted 1');
  const follower = await follow(old, { changeCaptures: [ALL] });
  await untilMatch(() => follower.fence(), { result: 'ready' });
  await follower.stopReplicator();
  const [{ name }] = follower.cluster.members().filter(({ kind }) => kind === 'data');
  await follower.cluster.clientOf(name).promote({ epoch: 1, token: '' });
  const [source, target] = [sideAt(follower.cluster.endpoints[0].port), sideAt(node.port)];
  await source.client.multi().set('changed', 2).del('deleted').set('new', 1).exec();
  const options = { sincePromotion: true, existing: 'replace' } as const;
  await expect(copy(source, target, options)).rejects.toThrow('is fenced');
  await target.client.config('SET', 'min-replicas-to-write', 0);
  await target.client.set('foreign', 1);
  expect(await copy(source, target, options)).toMatchObject({ isComplete: true, extra: 1 });
  const values = await target.client.mget('kept', 'changed', 'deleted', 'new', 'foreign');
  expect(values).toEqual(['1', '2', null, '1', '1']);
});

test(`a backfill and a copy see every key through resharding and a failover (SEED=${SEED})`, async () => {
  const feed = { name: 'feed', groups: ['g'], maxBytes: '2Mi', whenFull: 'Refuse' };
  const [source, target] = await Promise.all([
    holdfast({ numShards: 2, numReplicasPerShard: 1 }),
    peer(),
  ]);
  const client = new Cluster([{ host: '127.0.0.1', port: source.cluster.endpoints[0].port }], {
    maxRedirections: 200,
    redisOptions: { protocol: 2 },
  });
  onTestFinished(() => client.disconnect());
  const prng = new Prng(SEED);
  const names = Array.from({ length: 10_000 }, (_, at) => `k${at}`);
  await Promise.all(names.map((name) => client.set(name, name.repeat(30))));
  const spec = { numReplicasPerShard: 1, changeCaptures: [ALL, feed] };
  await source.cluster.follow(define({ ...spec, numShards: 2 }));
  await source.cluster.refresh();
  await source.cluster.ready();
  const stream = '__changes__:feed:0';
  const rebuilt = new Map<string, string>();
  let isSynced = false;
  const consume = async (): Promise<number> => {
    const read = (after: string) =>
      client.call('XREADGROUP', 'GROUP', 'g', 'c', 'COUNT', 500, 'STREAMS', stream, after);
    const entriesOf = (reply: unknown) =>
      (reply === null ? [] : (reply as unknown[][])[0][1]) as [string, string[]][];
    // The second read also returns what a lost reply has left pending.
    await read('>');
    const entries = entriesOf(await read('0'));
    for (const [, fields] of entries) {
      const [op, key, value] = ['op', 'key', 'value'].map(
        (name) => fields[fields.indexOf(name) + 1],
      );
      isSynced ||= op === 'synced';
      if (op === 'del') rebuilt.delete(key);
      else if (op === 'set' || op === 'read') rebuilt.set(key, value);
    }
    return entries.length === 0 ? 0 : await client.xack(stream, 'g', ...entries.map(([id]) => id));
  };
  await expect.poll(() => client.exists(stream), POLL).toBe(1);
  const stopConsuming = keepWriting(consume);
  const stopWriting = keepWriting(() => {
    const name = names[prng.below(names.length)];
    return prng.chance(0.3) ? client.del(name) : client.set(name, prng.uint32());
  });
  const backfill = backfillCapture(source.endpoint, 'feed', () => {});
  const disturb = async (): Promise<void> => {
    await source.cluster.follow(define({ ...spec, numShards: 3 }));
    await source.cluster.refresh();
    await source.cluster.settled();
    await source.cluster.switchover('0001');
  };
  const disturbed = disturb();
  const result = await copy(source, target, {
    async untilWritesStop() {
      await Promise.all([disturbed, backfill]);
      await stopWriting();
      await expect.poll(() => isSynced, POLL).toBe(true);
      await stopConsuming();
    },
  });
  expect(result).toMatchObject(COMPLETE);
  const expected = await Promise.all(names.map((name) => client.get(name)));
  expect(await target.client.mget(names)).toEqual(expected);
  const differing = async () => {
    await consume();
    return names.filter((name, at) => (rebuilt.get(name) ?? null) !== expected[at]);
  };
  await expect.poll(differing, POLL).toEqual([]);
});
