/** Runs the replicator's stages and its stream writer against real members. The tests build on each other. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { Cluster } from 'ioredis';
import { pino } from 'pino';
import { afterAll, expect, test } from 'vitest';
import type { ClusterAccess } from '#protocol/backup/task.ts';
import { waitFor } from '#service/retry/wait.ts';
import { RdbFile } from '#backup/convert/testing/rdb-file.ts';
import { openRdb } from '#backup/job/restore-source.ts';
import { LocalCluster } from '#local/cluster.ts';
import { defineClusters } from '#local/definition.ts';
import { clusterFiles } from '#local/files.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import type { StreamPosition } from '#storage/following/state.ts';
import type { ReplicatorStatus } from '#protocol/replicator/status.ts';
import { loadConfig } from '#replicator/runtime/config.ts';
import { ReplicatorService } from '#replicator/runtime/service.ts';
import type { InitialCopy } from '#replicator/target/seeding.ts';
import type { Source } from '#replicator/target/source.ts';
import type { StreamWriter } from '#replicator/target/stream-writer.ts';
import { Target } from '#replicator/target/target.ts';

const directory = mkdtempSync(join(tmpdir(), 'holdfast-replicator-'));
const configFile = join(directory, 'replicator.json');
const log = pino({ enabled: false });
const finished = new AbortController();
const PATIENCE = { timeout: 30_000 };
/** A key of each shard. */
const KEYS = ['b', 'a'];
const MODULE_VALUE = 7;
let cluster: LocalCluster | undefined;
let client: Cluster | undefined;

afterAll(async () => {
  finished.abort();
  client?.disconnect();
  await cluster?.stop();
  rmSync(directory, { recursive: true });
});

function at(offset: number): StreamPosition {
  return { offset, timeMs: offset, detail: '' };
}

async function copyOf(file: RdbFile): Promise<InitialCopy> {
  const bytes = file.end();
  const folder = { location: 'memory', read: () => Readable.from([bytes]) };
  const content = await openRdb(folder, ['dump'], {
    manifest: 'dump',
    expiry: 'keep',
    nowMs: Date.now(),
  });
  return { content, slots: [[[0, 16_383]]], positions: { main: at(10) } };
}

/** Runs a new replicator, always in the stage `seed`, until its status matches. */
async function runUntil(
  expected: object,
  behavior: Partial<Source> = {},
): Promise<ReplicatorService> {
  const source: Source = {
    check: () => Promise.resolve([]),
    seed: () => Promise.reject(new Error('unexpected copy')),
    follow: (_target, signal) => waitFor(() => false, signal),
    cutover: () => Promise.resolve({ result: 'ready', token: '' }),
    close: () => undefined,
    ...behavior,
  };
  const service = new ReplicatorService(configFile, () => source, log);
  const stopping = new AbortController();
  const running = service.run(stopping.signal);
  try {
    await expect.poll((): ReplicatorStatus => service.status(), PATIENCE).toMatchObject(expected);
    return service;
  } finally {
    stopping.abort();
    await running;
  }
}

async function openWriter(shardCount = 2): Promise<StreamWriter> {
  const all = loadConfig(configFile);
  const config = {
    ...all,
    cluster: { ...all.cluster, shards: all.cluster.shards.slice(0, shardCount) },
  };
  const target = new Target({ log, config: () => config }, finished.signal);
  await target.read();
  return target.open('main');
}

function add(writer: StreamWriter, offset: number, shard: number, ...words: string[]): void {
  const bytes = Buffer.from(
    `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`,
  );
  writer.begin(offset);
  writer.commands(shard, 0, bytes, 0, bytes.length);
}

function values(): Promise<unknown[]> {
  return Promise.all(KEYS.map(async (key) => await client?.get(key)));
}

async function bringContent(access: ClusterAccess): Promise<void> {
  const tlsDir = clusterFiles(directory, 'shop').replicator.tls;
  const listen = { host: '127.0.0.1', port: 0 };
  const config = {
    stage: 'seed',
    epoch: 1,
    source: { kind: 'redis', ...listen },
    cluster: { ...access, tlsDir },
    clusterMode: true,
    maxmemoryBytes: 1 << 30,
    listen,
  };
  writeFileSync(configFile, JSON.stringify(config));
  const withModule = new RdbFile()
    .bytes(MODULE_VALUE)
    .string('m')
    .integer(1n << 60n)
    .bytes(0);
  await runUntil(
    { phase: 'stopped', stopReason: { code: 'UnsupportedSource' } },
    { seed: () => copyOf(withModule) },
  );
  const file = new RdbFile().set('b', '0').expiry(1000).set('a', '0');
  const first = await runUntil({ phase: 'seeded' }, { seed: () => copyOf(file) });
  await runUntil({ phase: 'seeded', seeds: first.status().seeds });
}

test('the initial copy omits nothing, and a restart with a stale stage does not repeat it', async () => {
  const spec = { numShards: 2, numReplicasPerShard: 0, aclName: 'open-access', tlsEnabled: false };
  const manifest = {
    apiVersion: 'holdfast.dev/v1alpha1',
    kind: 'MemoryCluster',
    metadata: { name: 'shop' },
    spec,
  };
  const [definition] = defineClusters(parseManifests('test', JSON.stringify(manifest)));
  cluster = new LocalCluster({ definition, directory, basePort: 0, bringContent });
  await cluster.start();
  client = new Cluster(cluster.endpoints.map(({ host, port }) => ({ host, port })));
  await runUntil({ phase: 'following', streams: [{ name: 'main', offset: 10 }] });
}, 120_000);

test('an expired key is hidden but kept, and a shard without changes advances', async () => {
  expect(await values()).toEqual(['0', null]);
  const writer = await openWriter();
  add(writer, 20, 1, 'PERSIST', 'a');
  await writer.commit(at(20));
  expect(await values()).toEqual(['0', '0']);
  await runUntil({ streams: [{ offset: 20 }] });
});

test('a stream resumes from its lowest position, and each shard skips what it has', async () => {
  const partial = await openWriter(1);
  add(partial, 30, 0, 'INCR', 'b');
  await partial.commit(at(30));
  await runUntil({ streams: [{ offset: 20 }] });
  const writer = await openWriter();
  add(writer, 25, 1, 'INCR', 'a');
  await writer.send(at(25));
  add(writer, 30, 0, 'INCR', 'b');
  add(writer, 40, 0, 'INCR', 'b');
  await writer.commit(at(40));
  expect(await values()).toEqual(['2', '1']);
});

test('a repeated unit succeeds without effect, and an overlapping one fails', async () => {
  const writers = await Promise.all([openWriter(), openWriter(), openWriter()]);
  for (const writer of writers) add(writer, 50, 0, 'INCR', 'b');
  await writers[0].commit(at(50));
  await writers[1].commit(at(50));
  await expect(writers[2].commit(at(55))).rejects.toMatchObject({ code: 'WrongPosition' });
  expect(await values()).toEqual(['3', '1']);
});

test('a failed source is reported and retried from the committed position', async () => {
  let attempts = 0;
  await runUntil(
    { streams: [{ offset: 55 }], error: { message: 'connection lost' } },
    {
      follow: async (target) => {
        const writer = target.open('main');
        if (attempts++ === 0) add(writer, 55, 0, 'INCR', 'b');
        else await writer.commit(at(55));
        throw new Error('connection lost');
      },
    },
  );
  expect(await values()).toEqual(['3', '1']);
});

test('a key of another shard is refused', async () => {
  const writer = await openWriter(1);
  add(writer, 56, 0, 'RENAME', 'b', 'a');
  await expect(writer.commit(at(56))).rejects.toThrow('a key belongs to another target shard');
  expect(await values()).toEqual(['3', '1']);
});

test('a unit that is too large is sent again in single transactions, and then waits for a higher limit', async () => {
  const config = loadConfig(configFile);
  const waiting = new AbortController();
  const target = new Target({ log, config: () => config }, waiting.signal);
  const send = async (): Promise<void> => {
    const [{ maxUnitBytes }] = await target.read();
    const writer = target.open('main');
    add(writer, 56, 0, 'SET', 'b', 'x'.repeat(maxUnitBytes + 2 ** 20));
    await writer.commit(at(56));
  };
  await expect(send()).rejects.toMatchObject({ name: 'NodeClientError', code: 'TooLarge' });
  const sending = send().catch((error: unknown) => error);
  await expect.poll(() => target.error?.message, { timeout: 60_000 }).toContain('raise the memory');
  waiting.abort();
  expect(await sending).toMatchObject({ name: 'AbortError' });
  expect(await values()).toEqual(['3', '1']);
}, 120_000);

test('a refused unit stops following, and the reason and the data survive the replicator', async () => {
  const stopped = { phase: 'stopped', stopReason: { code: 'UnitRefused' } };
  await runUntil(stopped, {
    follow: (target) => {
      const writer = target.open('main');
      add(writer, 60, 0, 'INCR', 'b');
      add(writer, 70, 0, 'LPUSH', 'b', 'x');
      return writer.commit(at(70));
    },
  });
  const restarted = await runUntil({ ...stopped, streams: [{ offset: 55 }] });
  expect(await restarted.cutover()).toMatchObject({ result: 'refused' });
  expect(await values()).toEqual(['3', '1']);
});
