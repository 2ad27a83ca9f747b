/**
 * Tests backups, point-in-time recovery and a standby with real, encrypted clusters that hold more data than memory.
 * Each test continues the previous one.
 */
import { createCipheriv, createHash } from 'node:crypto';
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { infoField } from '#clients/redis/info.ts';
import { LocalCluster } from '#local/cluster.ts';
import { defineClusters } from '#local/definition.ts';
import { loadManifests } from '#local/manifest/manifest.ts';
import type { Manifest } from '#protocol/backup/manifest.ts';
import { ARCHIVED, holdfast, serveRestored, writeManifest } from './point-in-time/commands.ts';
import { ENCRYPTION_KEY } from './point-in-time/faults.ts';

const TIMEOUT_MS = 900_000;
const PATIENTLY = { timeout: TIMEOUT_MS / 2, interval: 500 };
const KEYS = 15_000;
const VALUE_BYTES = 20_000;
const ELEMENTS = 4;
const BATCH_KEYS = 100;
/** Every seventh key changes in each later version. The number has no common factor with that of the types. */
const CHANGED_EVERY = 7;
const ENCRYPTION = { encryption: { secretName: 'keys' } };
const BACKUPS = { volumeClaim: { name: 'east' }, ...ENCRYPTION };
const SECRETS = { keys: { key: ENCRYPTION_KEY } };
const PLAIN = { numReplicasPerShard: 0, clusterMode: false, storage: ENCRYPTION };
const TIERED = {
  ...PLAIN,
  resources: { limits: { memory: '512Mi' } },
  dataTiering: { capacity: '1Gi' },
};

const folder = mkdtempSync(join(tmpdir(), 'holdfast-tiered-recovery-'));
const directory = join(folder, 'data');
const archive = join(directory, 'volume.east');
const keyFile = join(folder, 'key');

type Command = [name: string, ...args: (string | number)[]];

/** Returns random text that depends only on `seed`. */
function randomText(seed: string): string {
  const key = createHash('sha256').update(seed).digest();
  const cipher = createCipheriv('aes-256-ctr', key, Buffer.alloc(16));
  return cipher.update(Buffer.alloc((VALUE_BYTES * 0.75) / ELEMENTS)).toString('base64url');
}

/** Returns the commands that change and read a key, and the reply after all versions up to this one. */
function modelOf(at: number, version: number): { write: Command; read: Command; reply: unknown } {
  const key = `key:${at}`;
  const last = at % CHANGED_EVERY === 0 ? version : 0;
  const texts = Array.from({ length: ELEMENTS + last }, (_, i) => randomText(`${at} ${i}`));
  const all = texts.map((text, i) => [i, text] as const);
  const added = all.slice(last === 0 ? 0 : -1);
  const addedTexts = added.map(([, text]) => text);
  switch (at % 6) {
    case 0:
      return {
        write: ['APPEND', key, addedTexts.join('')],
        read: ['GET', key],
        reply: texts.join(''),
      };
    case 1:
      return {
        write: ['HSET', key, ...added.flat()],
        read: ['HMGET', key, ...texts.keys(), 'none'],
        reply: [...texts, null],
      };
    case 2:
      return { write: ['RPUSH', key, ...addedTexts], read: ['LRANGE', key, 0, -1], reply: texts };
    case 3:
      return { write: ['ZADD', key, ...added.flat()], read: ['ZRANGE', key, 0, -1], reply: texts };
    case 4:
      return {
        write: ['SADD', key, ...addedTexts],
        read: ['SORT_RO', key, 'ALPHA'],
        reply: texts.toSorted(),
      };
    default: {
      const json = JSON.stringify({ version: last, texts });
      return { write: ['JSON.SET', key, '$', json], read: ['JSON.GET', key], reply: json };
    }
  }
}

async function forEachKey(every: number, act: (at: number) => Promise<unknown>): Promise<void> {
  const keys = Array.from({ length: Math.ceil(KEYS / every) }, (_, i) => i * every);
  while (keys.length > 0) await Promise.all(keys.splice(0, BATCH_KEYS).map(act));
}

function writeVersion(client: Redis, version: number): Promise<void> {
  return forEachKey(version === 0 ? 1 : CHANGED_EVERY, (at) =>
    client.call(...modelOf(at, version).write),
  );
}

async function expectVersion(client: Redis, version: number): Promise<void> {
  const differing: number[] = [];
  await forEachKey(1, async (at) => {
    const { read, reply } = modelOf(at, version);
    if (!isDeepStrictEqual(await client.call(...read), reply)) differing.push(at);
  });
  expect(differing.slice(0, 20)).toEqual([]);
  expect(await client.dbsize()).toBe(KEYS);
  const changed = Array.from({ length: KEYS }, (_, at) => at).filter(
    (at) => at % 6 === 5 && at % CHANGED_EVERY === 0,
  );
  const query = ['documents', `@version:[${version} ${version}]`, 'LIMIT', 0, 0];
  await expect.poll(() => client.call('FT.SEARCH', ...query), PATIENTLY).toEqual([changed.length]);
}

async function coldBytesOf(client: Redis): Promise<number> {
  return Number(infoField(await client.info('everything'), 'tier_cold_bytes') ?? 0);
}

function connect(port: number): Redis {
  const client = new Redis(port, '127.0.0.1', { protocol: 2 }).on('error', () => {});
  onTestFinished(() => client.disconnect());
  return client;
}

function create(name: string, spec: object): LocalCluster {
  const [definition] = defineClusters(loadManifests([writeManifest(folder, name, spec, SECRETS)]));
  return new LocalCluster({ definition, directory, basePort: 0, readyWithinMs: PATIENTLY.timeout });
}

function manifestsIn(location: string): { name: string; manifest: Manifest }[] {
  return globSync('**/*.json', { cwd: location }).flatMap((name) => {
    const manifest = JSON.parse(readFileSync(join(location, name), 'utf8')) as Manifest;
    return 'parts' in manifest ? [{ name, manifest }] : [];
  });
}

describe('a cluster with data tiering', { timeout: TIMEOUT_MS }, () => {
  const east = create('east', { ...TIERED, ...ARCHIVED, backups: BACKUPS });
  const west = create('west', {
    ...TIERED,
    follow: { archive: { clusterName: 'east', backups: BACKUPS } },
  });
  let pastTime = '';

  beforeAll(async () => {
    writeFileSync(keyFile, ENCRYPTION_KEY);
    await east.start();
    await vi.waitUntil(() => east.archiving.health()?.condition.status === 'True', PATIENTLY);
  }, TIMEOUT_MS);

  afterAll(async () => {
    await Promise.all([east.stop(), west.stop()]);
    rmSync(folder, { recursive: true, force: true });
  }, TIMEOUT_MS);

  test('holds more data than memory', async () => {
    const client = connect(east.endpoints[0].port);
    await client.call(
      'FT.CREATE',
      'documents',
      'ON',
      'JSON',
      'SCHEMA',
      '$.version',
      'AS',
      'version',
      'NUMERIC',
    );
    await writeVersion(client, 0);
    await writeVersion(client, 1);
    // The time must lie strictly between the two versions.
    await sleep(50);
    pastTime = new Date().toISOString();
    await sleep(50);
    await writeVersion(client, 2);
    expect(await coldBytesOf(client)).toBeGreaterThan(100e6);
  });

  test('is restored to a past time, and the replay leaves no file', async () => {
    const data = join(folder, 'past');
    const past = writeManifest(
      folder,
      'past',
      { ...TIERED, storage: { encryption: { plaintext: true } } },
      SECRETS,
    );
    const { port } = await serveRestored(
      archive,
      'east',
      past,
      '--at',
      pastTime,
      '--key-file',
      keyFile,
      '--data',
      data,
    );
    const client = connect(port);
    await expectVersion(client, 1);
    expect(await coldBytesOf(client)).toBeGreaterThan(100e6);
    expect(globSync('**/*.tier', { cwd: data })).toHaveLength(1);
  });

  test('has a backup that records its loaded size, and that a cluster without data tiering restores', async () => {
    const location = join(folder, 'backups');
    await holdfast('backup', 'east', location, '--data', directory);
    const [{ name, manifest }] = manifestsIn(location);
    expect(manifest.parts[0].memoryBytes).toBeGreaterThan(KEYS * VALUE_BYTES);
    expect(manifest.parts[0].searchIndexBytes).toBeGreaterThan(0);
    const spec = {
      ...PLAIN,
      storage: { ...ENCRYPTION, size: '2Gi' },
      resources: { limits: { memory: '1Gi' } },
    };
    const plain = writeManifest(folder, 'plain', spec, SECRETS);
    const { port } = await serveRestored(location, name, plain, '--data', join(folder, 'plain'));
    await expectVersion(connect(port), 2);
  });

  test('is followed by a standby with data tiering, which has all values after its promotion', async () => {
    await west.start();
    const client = connect(west.endpoints[0].port);
    await writeVersion(connect(east.endpoints[0].port), 3);
    const writtenAt = new Date().toISOString();
    await vi.waitUntil(
      () => west.following.status?.streams?.every(({ time }) => time > writtenAt),
      PATIENTLY,
    );
    await holdfast('promote', 'west', '--force', '--yes', '--data', directory);
    await expectVersion(client, 3);
    expect(await coldBytesOf(client)).toBeGreaterThan(100e6);
    expect(await client.del('key:0')).toBe(1);
  });
});
