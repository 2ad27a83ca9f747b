/** Checks that a copy keeps the target's data if the source loses its own, and reports what it cannot verify. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Cluster, Redis } from 'ioredis';
import { expect, onTestFinished, test, vi } from 'vitest';
import { type Endpoint, urlEndpoint } from '#clients/redis/endpoint.ts';
import { compareEndpoints } from '#copy/compare.ts';
import { copyEndpoints, type CopyOptions, type CopyResult } from '#copy/copy.ts';
import { RefusedError } from '#clients/redis/errors.ts';
import { LocalCluster } from '#local/cluster.ts';
import { defineClusters } from '#local/definition.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import { RequestDecoder } from '#protocol/resp/decoder.ts';
import { ROOT } from '../docs/pages.ts';
import { Relay } from './copy-faults/relay.ts';
import { follow, startTestSource } from './following.ts';
import { hasServer, type ServerName } from './oracles.ts';
import { RedisConnection, startStandalone } from './redis-server.ts';

vi.setConfig({ testTimeout: 180_000 });

const COMPLETE = { isComplete: true, examples: [], disturbances: [] };
const POLL = { timeout: 40_000 };
const LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";
const LATER_MS = 4_000_000_000_000;

interface Side {
  readonly port: number;
  readonly admin: Redis;
  readonly relay: Relay;
  readonly endpoint: Endpoint;
}

function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-copy-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

async function sideAt(port: number): Promise<Side> {
  const admin = new Redis(port, '127.0.0.1');
  const relay = new Relay(() => port);
  onTestFinished(() => {
    admin.disconnect();
    relay.close();
  });
  return { port, admin, relay, endpoint: urlEndpoint(await relay.listen()) };
}

async function redis(name: ServerName = 'redis-server'): Promise<Side> {
  const server = await startStandalone(name, {
    'notify-keyspace-events': 'EA',
    'maxmemory-policy': 'allkeys-random',
    'repl-diskless-sync-delay': '0',
  });
  onTestFinished(() => server.stop());
  return await sideAt(server.port);
}

async function holdfast(spec: string): Promise<LocalCluster> {
  const manifest = `{apiVersion: holdfast.dev/v1alpha1, kind: MemoryCluster, metadata: {name: shop},
    spec: {numReplicasPerShard: 0, ${spec}}}`;
  const [definition] = defineClusters(parseManifests('test', manifest));
  const cluster = new LocalCluster({ definition, directory: temporaryFolder(), basePort: 0 });
  onTestFinished(() => cluster.stop());
  await cluster.start();
  return cluster;
}

async function defaultHoldfast(): Promise<Side> {
  return await sideAt((await holdfast('clusterMode: false, tlsEnabled: false')).endpoints[0].port);
}

async function run({ admin }: Side, commands: string): Promise<void> {
  for (const [name, ...args] of commands.split('; ').map((line) => line.split(' ')))
    await admin.call(name, ...args);
}

/** Returns a function that runs a copy. All its runs share a state file. */
function copier(
  source: Pick<Side, 'endpoint'>,
  target: Side,
): (options?: Partial<CopyOptions>) => Promise<CopyResult> {
  const stateFile = join(temporaryFolder(), 'state');
  return (options) =>
    copyEndpoints(source.endpoint, target.endpoint, {
      stateFile,
      parallel: 8,
      existing: 'refuse',
      onProgress: () => {},
      onWarning: () => {},
      untilWritesStop: async () => {},
      ...options,
    });
}

/** Runs `fault` before the side receives the given call of `command`. */
function before(side: Side, command: string, call: number, fault: () => Promise<void>): void {
  let left = call;
  side.relay.onRequests = (text) =>
    text.includes(`\n${command}\r`) && --left === 0 ? fault() : null;
}

test.each(['refuse', 'mirror'] as const)(
  'a source that becomes the replica of a stale server stops the copy (%s)',
  async (existing) => {
    const [source, stale, target] = await Promise.all([redis(), redis(), redis()]);
    await run(stale, 'SET a old');
    await run(source, 'MSET a new b new');
    await source.admin.function('LOAD', LIBRARY);
    let digest: unknown;
    const untilWritesStop = async (): Promise<void> => {
      digest = await target.admin.call('DEBUG', 'DIGEST');
      await run(source, `REPLICAOF 127.0.0.1 ${stale.port}`);
      await expect.poll(() => source.admin.info('replication'), POLL).toContain('status:up');
    };
    const copy = copier(source, target);
    await expect(copy({ existing, untilWritesStop })).rejects.toThrow('may have lost data');
    await expect(copy({ existing })).rejects.toThrow(RefusedError);
    expect(await target.admin.call('DEBUG', 'DIGEST')).toBe(digest);
    expect(await target.admin.mget('a', 'b')).toEqual(['new', 'new']);
    expect(await target.admin.call('FCALL', 'one', 0)).toBe(1);
  },
);

test('a copy continues after a failover that loses no write', async () => {
  const [source, replica, target] = await Promise.all([redis(), redis(), redis()]);
  await run(replica, `REPLICAOF 127.0.0.1 ${source.port}`);
  await expect.poll(() => source.admin.info('replication'), POLL).toContain('state=online');
  await run(source, 'FLUSHALL; MSET a 1 b 1 c 1');
  const untilWritesStop = async (): Promise<void> => {
    await run(source, 'FAILOVER');
    await expect.poll(() => source.admin.info('replication'), POLL).toContain('status:up');
    await run(replica, 'DEL a; SET b 2');
  };
  expect(await copier(source, target)({ untilWritesStop })).toMatchObject(COMPLETE);
  expect(await target.admin.mget('a', 'b', 'c')).toEqual([null, '2', '1']);
});

test.each([
  ['FLUSHALL', 'refuse'],
  ['FLUSHDB', 'mirror'],
  ['SWAPDB 0 1', 'replace'],
  ['FUNCTION FLUSH', 'mirror'],
] as const)('%s on the source stops the copy and its later runs (%s)', async (flush, existing) => {
  const [source, target] = await Promise.all([redis(), redis()]);
  await run(source, 'MSET a 1 b 1');
  await source.admin.function('LOAD', LIBRARY);
  const copy = copier(source, target);
  const untilWritesStop = (): Promise<void> => run(source, `${flush}; MSET a 2 c 2`);
  const message = /has run [A-Z ]+ since the copy began.*delete .*state and copy again/;
  await expect(copy({ existing, untilWritesStop })).rejects.toThrow(message);
  await run(source, 'CONFIG RESETSTAT');
  await expect(copy({ existing })).rejects.toThrow(message);
  expect(await target.admin.mget('a', 'b', 'c')).toEqual(['1', '1', null]);
  expect(await target.admin.call('FCALL', 'one', 0)).toBe(1);
  expect(await copier(source, target)({ existing: 'mirror' })).toMatchObject(COMPLETE);
});

test('a flush of a Holdfast source between two runs is refused, also from a script', async () => {
  const [source, target] = await Promise.all([defaultHoldfast(), redis()]);
  await run(source, 'MSET a 1 b 1');
  const copy = copier(source, target);
  const untilWritesStop = (): Promise<void> => Promise.reject(new Error('interrupted'));
  await expect(copy({ untilWritesStop })).rejects.toThrow('interrupted');
  await source.admin.eval("redis.call('FLUSHALL') redis.call('MSET', 'c', 1, 'd', 1)", 0);
  await expect(copy()).rejects.toThrow('has run FLUSHALL');
  expect(await target.admin.mget('a', 'b')).toEqual(['1', '1']);
});

test('evictions stop the copy until they are allowed', async () => {
  const [source, target] = await Promise.all([redis(), redis()]);
  await run(source, 'MSET a 1 b 1');
  const copy = copier(source, target);
  const untilWritesStop = async (): Promise<void> => {
    await run(source, 'CONFIG SET maxmemory 1');
    await expect.poll(() => source.admin.dbsize(), POLL).toBe(0);
    await run(source, 'CONFIG SET maxmemory 0; SET c 1');
  };
  await expect(copy({ untilWritesStop })).rejects.toThrow(/evicted \d keys.*--allow-evictions/);
  await expect(copy()).rejects.toThrow(RefusedError);
  expect(await target.admin.mget('a', 'b')).toEqual(['1', '1']);
  const onWarning = vi.fn<(message: string) => void>();
  expect(await copy({ allowsEvictions: true, onWarning })).toMatchObject(COMPLETE);
  expect(onWarning).toHaveBeenCalledWith(expect.stringContaining('the source evicts keys'));
  expect(await target.admin.keys('*')).toEqual(['c']);
});

test('a value that is copied in pieces replaces the old one only when it is complete', async () => {
  const [source, target] = await Promise.all([redis(), redis()]);
  const fill = `SETRANGE large 9000000 a; PEXPIREAT large ${LATER_MS}`;
  await run(source, fill);
  await run(target, 'SET large old');
  before(source, 'GETRANGE', 3, () => run(source, 'FLUSHALL'));
  await expect(copier(source, target)({ existing: 'replace' })).rejects.toThrow('has run FLUSHALL');
  expect(await target.admin.keys('*')).toEqual(['large']);
  expect(await target.admin.get('large')).toBe('old');
  await run(source, fill);
  expect(await copier(source, target)({ existing: 'mirror' })).toMatchObject(COMPLETE);
  expect(await target.admin.call('DEBUG', 'DIGEST')).toBe(
    await source.admin.call('DEBUG', 'DIGEST'),
  );
});

test.runIf(hasServer('redis-8.8'))(
  'expiring fields that a cluster cannot report fail the copy, and the message names engineVersion',
  async () => {
    const [recent, old, cluster] = await Promise.all([
      redis('redis-8.8'),
      redis(),
      defaultHoldfast(),
    ]);
    const hidden = (key: string, side: string): object => ({
      kind: 'unknown',
      subject: `key "${key}" in database 0`,
      detail: expect.stringMatching(new RegExp(`fields in the ${side}.*engineVersion`)),
    });
    await run(recent, `HSET h a 1 b 2; HSET plain a 1; HPEXPIREAT h ${LATER_MS} FIELDS 1 a`);
    expect((await copier(recent, cluster)()).examples).toEqual([hidden('h', 'target')]);
    await run(recent, 'HPERSIST h FIELDS 1 a');
    expect((await compareEndpoints(recent.endpoint, cluster.endpoint)).examples).toEqual([
      hidden('h', 'target'),
    ]);

    // These two hashes are too large for DUMP.
    for (let i = 0; i < 34; i++)
      for (const key of ['h', 'plain']) await cluster.admin.hset(key, i, Buffer.alloc(2 ** 20));
    await expect(cluster.admin.dump('h')).rejects.toThrow('ERR');
    const onWarning = vi.fn<(message: string) => void>();
    expect(await copier(cluster, old)({ onWarning })).toMatchObject({ missing: 1, different: 0 });
    expect(onWarning).toHaveBeenCalledWith(expect.stringMatching(/key "h".*engineVersion/));
    expect(await old.admin.keys('*')).toEqual(['plain']);
  },
);

/**
 * Presents a server as Redis 8.12. Set members expire if their names start with `temporary`, and a key named `blessed`
 * counts as protected from eviction.
 */
async function asRedis812({ port }: Side): Promise<Endpoint> {
  const respond = async (server: RedisConnection, words: string[]): Promise<string> => {
    // Holdfast cannot restore the payload of such a set.
    if (words[0] === 'DUMP') return '-ERR no payload\r\n';
    if (/^FT\._(ALIAS|DICT)LIST$/.test(words[0])) return '-ERR unknown command\r\n';
    const times = words.slice(4).map((name) => (name.startsWith('temporary') ? LATER_MS : -1));
    if (words[0] === 'SPEXPIRETIME') return `*${times.length}\r\n:${times.join('\r\n:')}\r\n`;
    const reply = await server.call(...words);
    if (words[0] !== 'INFO') return reply;
    const blessed = await server.call('EXISTS', 'blessed');
    const info = `${reply.slice(reply.indexOf('\n') + 1, -2)}blessed_keys${blessed}`.replace(
      /(?<=redis_version:).*/,
      '8.12.0',
    );
    return `$${info.length}\r\n${info}\r\n`;
  };
  const proxy = createServer((socket) => {
    const decoder = new RequestDecoder();
    let queue = RedisConnection.open(port);
    socket.on('error', () => undefined).on('close', () => void queue.then((one) => one.close()));
    socket.on('data', (bytes: Buffer) => {
      for (decoder.feed(bytes, 0, bytes.length); decoder.next() === 'command';) {
        const words = Array.from({ length: decoder.args.count }, (_, i) => decoder.args.latin1(i));
        queue = queue.then(async (server) => {
          socket.write(await respond(server, words), 'latin1');
          return server;
        });
      }
    });
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void proxy.close());
  return urlEndpoint(`redis://127.0.0.1:${(proxy.address() as AddressInfo).port}`);
}

test('a set with expiring members is neither copied nor reported as equal', async () => {
  const [source, target] = await Promise.all([redis(), redis()]);
  const endpoint = await asRedis812(source);
  const members = Array.from({ length: 3000 }, (_, i) => `m${i}`).join(' ');
  const fill = `SADD small a temporary; SADD large ${members} temporary; SADD plain a`;
  await run(source, fill);
  const onWarning = vi.fn<(message: string) => void>();
  expect(await copier({ endpoint }, target)({ onWarning })).toMatchObject({ missing: 2 });
  expect(onWarning).toHaveBeenCalledWith(expect.stringMatching(/key "large".*SPERSIST/));
  expect(await target.admin.keys('*')).toEqual(['plain']);

  await run(target, fill);
  for (const [a, b] of [
    [endpoint, target.endpoint],
    [target.endpoint, endpoint],
  ]) {
    const { examples } = await compareEndpoints(a, b);
    expect(examples.map(({ kind, subject }) => `${kind} ${subject}`).toSorted()).toEqual([
      'unknown key "large" in database 0',
      'unknown key "small" in database 0',
    ]);
  }
});

test('keys with BLESS are copied only to a target that cannot evict them', async () => {
  const [source, target] = await Promise.all([redis(), redis()]);
  const endpoint = await asRedis812(source);
  await run(source, 'SET blessed 1');
  await expect(copier({ endpoint }, target)({})).rejects.toThrow(/BLESS.*--allow-evictions/);
  await run(target, 'CONFIG SET maxmemory-policy noeviction');
  expect(await copier({ endpoint }, target)({})).toMatchObject({ isComplete: true });
  expect(await target.admin.get('blessed')).toBe('1');
});

test('a following cluster is refused as the source, and can be the target of a comparison', async () => {
  const source = await startTestSource({ server: 'redis-server' });
  const follower = await follow(source);
  const endpoint = urlEndpoint(`redis://127.0.0.1:${follower.cluster.endpoints[0].port}`);
  const other = await redis();
  await expect(copier({ endpoint }, other)()).rejects.toThrow('follows another database');
  await expect(compareEndpoints(endpoint, other.endpoint)).rejects.toThrow(RefusedError);
  expect(await compareEndpoints(other.endpoint, endpoint)).toMatchObject({ examples: [] });
});

test('expiry times count as equal only from 2^53 - 1 ms on', async () => {
  const [source, target] = await Promise.all([redis(), redis()]);
  await run(source, 'SET late 1 PXAT 9100000000000000; SET early 1 PXAT 9007199254740990');
  await run(target, 'SET late 1 PXAT 9007199254740991; SET early 1 PXAT 9007199254740991');
  expect((await compareEndpoints(source.endpoint, target.endpoint)).examples).toEqual([
    {
      kind: 'expiry',
      subject: 'key "early" in database 0',
      detail: expect.stringMatching(/^9007199254740990 ms .* source, 9007199254740991 ms/),
    },
  ]);
});

test('the command copies JSON values from several shards over TLS', async () => {
  const [from, to] = await Promise.all([holdfast('numShards: 2'), holdfast('numShards: 1')]);
  const folder = temporaryFolder();
  const [source, target] = [from, to].map(({ endpoints, ca }, i) => {
    writeFileSync(join(folder, `ca${i}`), ca ?? '');
    const client = new Cluster(endpoints, { redisOptions: { tls: { ca: ca ?? '' } } });
    onTestFinished(() => client.disconnect());
    return client;
  });
  const documents = Array.from({ length: 40 }, (_, i) => `{"id":${i},"tags":["é",null,1.5]}`);
  for (const [i, text] of documents.entries()) await source.call('JSON.SET', `doc:${i}`, '.', text);
  expect(await Promise.all(source.nodes('master').map((node) => node.dbsize()))).not.toContain(0);
  const urls = [from, to].map(({ endpoints: [{ host, port }] }) => `rediss://${host}:${port}`);
  const { stdout } = await promisify(execFile)(
    join(ROOT, 'bin/holdfast'),
    ['copy', ...urls, '--source-ca', 'ca0', '--target-ca', 'ca1', '--writes-stopped'],
    { cwd: folder },
  );
  expect(stdout).toContain('40 keys compared: 0 missing, 0 different');
  const copied = documents.map((_, i) => target.call('JSON.GET', `doc:${i}`));
  expect(await Promise.all(copied)).toEqual(documents);
});

test('values whose listpacks differ between servers are copied without RESTORE', async () => {
  const [source, target] = await Promise.all([redis(), redis()]);
  const value = 'x'.repeat(16_378);
  await source.admin.xadd('stream', '1-1', 'body', value);
  await source.admin.rpush('list', 'a', value, 'b');
  expect(await copier(source, target)({})).toMatchObject(COMPLETE);
  expect(await target.admin.info('commandstats')).not.toContain('cmdstat_restore');
  expect(await target.admin.xrange('stream', '-', '+')).toEqual([['1-1', ['body', value]]]);
});

test('the aliases of a source that cannot list them must be named, and are then copied', async () => {
  const [source, target] = await Promise.all([defaultHoldfast(), defaultHoldfast()]);
  await run(source, 'FT.CREATE docs SCHEMA t TEXT; FT.ALIASADD live docs');
  const endpoint = await asRedis812(source);
  const copy = (indexAliases?: string[]) => copier({ endpoint }, target)({ indexAliases });
  await expect(copy()).rejects.toThrow('--index-aliases');
  await expect(copy(['typo'])).rejects.toThrow('no index alias "typo"');
  expect(await copy(['live'])).toMatchObject(COMPLETE);
  expect(await target.admin.call('FT._ALIASLIST')).toEqual(['live', 'docs']);
});

test('a source that uses dictionaries but cannot list them is not reported as equal', async () => {
  const [source, target] = await Promise.all([defaultHoldfast(), redis()]);
  await run(source, 'FT.DICTADD slang yo');
  const copy = copier({ endpoint: await asRedis812(source) }, target);
  expect(await copy()).toMatchObject({ isComplete: false, examples: [{ kind: 'unknown' }] });
  expect(await copy({ skipsIndexes: true })).toMatchObject(COMPLETE);
});
