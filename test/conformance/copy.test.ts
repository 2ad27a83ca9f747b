/** Copies and compares between Holdfast and real servers whose ACL forbids replication and CONFIG. */
import { execFile } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Cluster, Redis } from 'ioredis';
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { WebSocketServer } from 'ws';
import { CLUSTERS, Kubernetes } from '#cli/testing/kubernetes.ts';
import { type Endpoint, urlEndpoint } from '#copy/client/endpoint.ts';
import { compareEndpoints } from '#copy/compare.ts';
import { copyEndpoints, type CopyOptions, type CopyResult } from '#copy/copy.ts';
import { LocalCluster } from '#local/cluster.ts';
import { defineClusters } from '#local/definition.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import { lineOf } from '../docs/excerpts.ts';
import { ROOT } from '../docs/pages.ts';
import { hasServer, type ServerName } from './oracles.ts';
import { type RedisServer, startSentinel, startStandalone } from './redis-server.ts';

vi.setConfig({ testTimeout: 120_000, hookTimeout: 120_000 });

interface Server extends RedisServer {
  readonly admin: Redis;
  readonly url: string;
  readonly endpoint: Endpoint;
  /** Logs in as a user that cannot write. */
  readonly readOnly: Endpoint;
}

const password = 'pässword';
const BINARY = Buffer.from([0, 0xff, 0x0d, 0x0a]);
const NUMBERS = Array.from({ length: 2100 }, (_, i) => String(i));
const LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";
const LATER_MS = 4_000_000_000_000;
const COMPLETE = { isComplete: true, examples: [] };
const POLL = { timeout: 60_000 };
const SAMPLES = `SET string v PXAT ${LATER_MS}; RPUSH list a b; SADD set a b; ZADD zset 0.1 a -inf b; HSET hash f v;
  XADD stream 1-1 f v; XADD stream 2-1 f v; XGROUP CREATE stream g 0; XREADGROUP GROUP g c COUNT 1 STREAMS stream >;
  XGROUP CREATE empty-stream g 0 MKSTREAM`;

const folder = mkdtempSync(join(tmpdir(), 'holdfast-copy-'));
const stateFile = join(folder, 'holdfast-copy.state');
const kubernetes = new Kubernetes();
const servers: Server[] = [];
let source: Server;
let target: Server;

async function start(name: ServerName): Promise<Server> {
  const server = await startStandalone(name, { 'notify-keyspace-events': 'KEAm' });
  const admin = new Redis(server.port, '127.0.0.1');
  const rules = `on >${password} ~* &* +@all -psync -sync -replconf -config -debug`;
  await run({ admin }, `ACL SETUSER app ${rules}; ACL SETUSER reader ${rules} -@write`);
  const url = `redis://app@127.0.0.1:${server.port}`;
  const readOnly = urlEndpoint(url, { user: 'reader', password });
  const started = { ...server, admin, url, readOnly, endpoint: urlEndpoint(url, { password }) };
  servers.push(started);
  return started;
}

async function run({ admin }: Pick<Server, 'admin'>, commands: string): Promise<void> {
  for (const line of commands.split(/;\s+/)) {
    const [name, ...args] = line.split(' ');
    await admin.call(name, ...args);
  }
}

async function fill({ admin }: Server): Promise<void> {
  await run({ admin }, SAMPLES);
  await admin.mset(BINARY, BINARY, '', '');
  await admin.rpush('long-list', ...NUMBERS);
  await admin.sadd('long-set', NUMBERS);
  await admin.zadd('long-zset', ...NUMBERS.flatMap((i) => [i, i]));
  await admin.hset('long-hash', ...NUMBERS.flatMap((i) => [i, i]));
  await Promise.all(NUMBERS.map((i) => admin.xadd('long-stream', `${i}-1`, 'f', i)));
  await admin.function('LOAD', LIBRARY);
}

function copy(
  options: Partial<CopyOptions> = {},
  from = source.readOnly,
  to = target.endpoint,
): Promise<CopyResult> {
  const quiet = { onProgress: () => {}, onWarning: () => {}, untilWritesStop: async () => {} };
  return copyEndpoints(from, to, { stateFile, parallel: 64, replace: false, ...quiet, ...options });
}

/** Returns the exit code and the output. */
function shell(line: string): Promise<[number | null, string]> {
  const command = `${line.trim().replace('rediss://app@old.example', source.url)} -n app --target-user app`;
  const env = {
    ...process.env,
    PATH: `${join(ROOT, 'bin')}:${process.env['PATH']}`,
    KUBECONFIG: kubernetes.kubeconfig,
    HOLDFAST_SOURCE_PASSWORD: password,
    HOLDFAST_TARGET_PASSWORD: password,
  };
  return new Promise((resolve) => {
    const child = execFile('sh', ['-c', command], { cwd: folder, env }, (_, stdout, stderr) =>
      resolve([child.exitCode, stdout + stderr]),
    );
    child.stdin?.write('stopped\n');
  });
}

async function startHoldfast(name: string, spec: string): Promise<[LocalCluster, Endpoint]> {
  const manifest = `{apiVersion: holdfast.dev/v1alpha1, kind: MemoryCluster, metadata: {name: ${name}},
    spec: {${spec}, engineVersion: "7.3", parameters: {notify-keyspace-events: EA}}}`;
  const [definition] = defineClusters(parseManifests('test', manifest));
  const cluster = new LocalCluster({ definition, directory: join(folder, name), basePort: 0 });
  onTestFinished(() => cluster.stop());
  await cluster.start();
  const [{ host, port }] = cluster.endpoints;
  return [cluster, urlEndpoint(`rediss://${host}:${port}`, { ca: cluster.ca ?? '' })];
}

/** Publishes a cluster `shop` whose port-forwards lead to `port`. */
function publishCluster(port: number): void {
  const spec = { tlsEnabled: false, aclName: 'open-access' };
  kubernetes.server.put(CLUSTERS, { ...kubernetes.putCluster(), spec });
  const server = new WebSocketServer({
    noServer: true,
    handleProtocols: () => 'v4.channel.k8s.io',
  });
  kubernetes.server.onUpgrade((request, stream, head) => {
    server.handleUpgrade(request, stream, head, (socket) => {
      // The data channel and the error channel start with the port number.
      for (const channel of [0, 1]) socket.send(Buffer.of(channel, 0xeb, 0x18));
      const member = connect(port, '127.0.0.1').on('error', () => socket.close());
      member.on('data', (bytes: Buffer) => socket.send(Buffer.concat([Buffer.of(0), bytes])));
      socket.on('message', (bytes: Buffer) => member.write(bytes.subarray(1)));
      socket.on('close', () => member.destroy());
    });
  });
}

beforeAll(async () => {
  await kubernetes.start();
  [source, target] = await Promise.all([start('redis-server'), start('redis-server')]);
});

beforeEach(async () => {
  rmSync(stateFile, { force: true });
  for (const server of servers) await run(server, 'FLUSHALL; FUNCTION FLUSH; CONFIG RESETSTAT');
});

afterAll(async () => {
  await kubernetes.stop();
  for (const server of servers) {
    server.admin.disconnect();
    await server.stop();
  }
  rmSync(folder, { recursive: true });
});

test('the commands of the manual report their result in the exit code', async () => {
  publishCluster(target.port);
  await run(source, 'SET a 1');
  expect(await shell(lineOf('docs/how-to/copy-keys.md', 'holdfast copy'))).toEqual([
    0,
    expect.stringContaining('0 missing'),
  ]);
  expect(existsSync(stateFile)).toBe(false);
  await run(target, 'INCR a');
  const compare = lineOf('docs/how-to/copy-keys.md', 'holdfast compare');
  expect(await shell(compare)).toEqual([
    1,
    expect.stringContaining('key "a" in database 0 has a different value'),
  ]);
  writeFileSync(join(folder, 'wrong'), 'wrong\n');
  expect(await shell(`${compare.trim()} --target-password-file wrong`)).toEqual([
    3,
    expect.stringContaining('WRONGPASS'),
  ]);
});

test('every type travels through a sharded and a standalone Holdfast cluster and back', async () => {
  const [[cluster, sharded], [, standalone]] = await Promise.all([
    startHoldfast('a', 'numShards: 2'),
    startHoldfast('b', 'clusterMode: false'),
  ]);
  const client = new Cluster(cluster.endpoints, {
    redisOptions: { tls: { ca: cluster.ca ?? '' } },
  });
  onTestFinished(() => client.disconnect());
  await fill(source);
  expect(await copy({}, source.readOnly, sharded)).toMatchObject(COMPLETE);

  const untilWritesStop = async (): Promise<void> => {
    await client.call('JSON.SET', 'json', '.', '{"a":9007199254740993,"b":1}');
    await expect
      .poll(() => compareEndpoints(sharded, standalone), POLL)
      .toMatchObject({ examples: [] });
  };
  expect(await copy({ untilWritesStop }, sharded, standalone)).toMatchObject(COMPLETE);
  await client.call('JSON.SET', 'json', '.', '{"b":1,"a":9007199254740993}');
  expect(await compareEndpoints(sharded, standalone)).toMatchObject({ examples: [] });
  await client.call('JSON.SET', 'json', '.a', '9007199254740992');
  expect(await compareEndpoints(sharded, standalone)).toMatchObject({ different: 1 });

  // Redis 7.0 has no JSON type.
  expect(await copy({}, standalone)).toMatchObject({ isComplete: false, missing: 1, different: 0 });
  expect(await target.admin.call('DEBUG', 'DIGEST')).toBe(
    await source.admin.call('DEBUG', 'DIGEST'),
  );
  rmSync(stateFile);
  await run(source, 'MOVE list 3');
  await expect(copy({ replace: true }, source.readOnly, sharded)).rejects.toThrow('no database 3');
  expect(await copy({ replace: true }, source.readOnly, standalone)).toMatchObject({
    isComplete: true,
  });
  expect(await compareEndpoints(source.readOnly, sharded)).toMatchObject({ missing: 1, extra: 2 });
});

test.runIf(hasServer('redis-8.8') && hasServer('valkey-9.1'))(
  'values are rebuilt if the payload versions differ',
  async () => {
    const [valkey, redis] = await Promise.all([start('valkey-9.1'), start('redis-8.8')]);
    await fill(valkey);
    await run(valkey, `HPEXPIREAT hash ${LATER_MS} FIELDS 1 f`);
    expect(await copy({}, valkey.readOnly, redis.endpoint)).toMatchObject(COMPLETE);
    await run(redis, 'HPERSIST hash FIELDS 1 f');
    expect(await compareEndpoints(valkey.readOnly, redis.readOnly)).toMatchObject({ different: 1 });
    expect(await copy({}, redis.readOnly)).toMatchObject(COMPLETE);
    await fill(source);
    expect(await target.admin.call('DEBUG', 'DIGEST')).toBe(
      await source.admin.call('DEBUG', 'DIGEST'),
    );
  },
);

test('a large value is copied and compared in pieces', async () => {
  await run(source, 'SETRANGE large 9000000 a');
  expect(await copy()).toMatchObject(COMPLETE);
  expect(await source.admin.info('commandstats')).not.toContain('cmdstat_dump');
  await run(target, 'SETRANGE large 9000000 b');
  expect(await compareEndpoints(source.readOnly, target.readOnly)).toMatchObject({ different: 1 });
});

test('a live copy through Sentinel survives lost connections and a flush, and keeps unrelated keys', async () => {
  const sentinel = await startSentinel('redis-server', source);
  onTestFinished(() => sentinel.stop());
  await run(source, SAMPLES);
  await run(target, 'SET unrelated 1');
  const untilWritesStop = async (): Promise<void> => {
    await run(target, 'CLIENT KILL USER app');
    await run(source, 'GET unrelated; RENAME string renamed');
    await expect.poll(() => target.admin.mget('string', 'renamed'), POLL).toEqual([null, 'v']);
    await run(source, 'CLIENT KILL USER app; FLUSHALL; MSET a 1 b 2; MOVE b 5');
  };
  const from = urlEndpoint(`redis://app@127.0.0.1:${sentinel.port}?master=shop`, { password });
  const warnings: string[] = [];
  const onWarning = (message: string) => void warnings.push(message);
  expect(await copy({ replace: true, untilWritesStop, onWarning }, from)).toMatchObject({
    isComplete: true,
    keys: 2,
    extra: 1,
  });
  expect((await target.admin.keys('*')).sort()).toEqual(['a', 'unrelated']);
  expect(warnings.at(-1)).toContain('keeps data that the source does not have');
});

test('an interrupted copy resumes its scan and catches up', async () => {
  await run(source, 'DEBUG POPULATE 2100');
  const onProgress = (): never => {
    throw new Error('interrupted');
  };
  await expect(copy({ onProgress })).rejects.toThrow('interrupted');
  writeFileSync(stateFile, '\n{"keys":[{"data', { flag: 'a' });
  const [deleted, changed] = await target.admin.keys('*');
  await run(source, `DEL ${deleted}; SET ${changed} new`);
  expect(await copy()).toMatchObject({ ...COMPLETE, keys: 2099 });
  expect(await target.admin.info('commandstats')).toContain('cmdstat_restore:calls=2101,');
});

test('a write during the final comparison fails the copy', async () => {
  await run(source, 'SET a 1');
  const onProgress = (line: string): void => {
    if (line.startsWith('compared')) void source.admin.incr('a');
  };
  expect(await copy({ onProgress })).toMatchObject({ isComplete: false, different: 0 });
});

test('an unsafe copy is refused', async () => {
  await expect(copy({}, target.readOnly)).rejects.toThrow('the same server');
  await run(target, 'SET a 1');
  await expect(copy()).rejects.toThrow('is not empty');
  writeFileSync(stateFile, 'notes');
  await expect(copy({ replace: true })).rejects.toThrow('not the state of this copy');
  expect(readFileSync(stateFile, 'utf8')).toBe('notes');
  expect(() => urlEndpoint('redis://:secret@127.0.0.1')).toThrow('password in a URL');
  expect(() => urlEndpoint('redis://127.0.0.1/3')).toThrow('remove the database');
});

test.each([
  ['DEL list', 'missing'],
  ['COPY list list DB 2', 'extra'],
  ['SET list a', 'type'],
  ['PERSIST string', 'expiry'],
  ['LMOVE list list LEFT RIGHT', 'value'],
  ['SADD set c', 'value'],
  ['SREM set a; SADD set c', 'value'],
  ['ZADD zset 0.2 a', 'value'],
  ['HSET hash f w', 'value'],
  ['HSET hash g v', 'value'],
  ['XDEL stream 2-1', 'value'],
  ['XSETID stream 9-9', 'value'],
  ['XACK stream g 1-1', 'value'],
  ['XCLAIM stream g c 0 1-1', 'value'],
  ['XGROUP SETID stream g $', 'value'],
  ['XGROUP CREATECONSUMER stream g d', 'value'],
])('a read-only comparison detects %s', async (change, kind) => {
  await run(source, SAMPLES);
  await run(target, `${SAMPLES}; ${change}`);
  expect(await compareEndpoints(source.readOnly, target.readOnly)).toMatchObject({
    examples: [{ kind }],
  });
});

test('a comparison detects a changed function library', async () => {
  await source.admin.function('LOAD', LIBRARY);
  await target.admin.function('LOAD', LIBRARY.replace('1', '2'));
  expect(await compareEndpoints(source.readOnly, target.readOnly)).toMatchObject({ different: 1 });
});
