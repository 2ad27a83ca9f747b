/** Copies and compares between Holdfast and real servers whose ACL forbids replication and CONFIG. */
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Cluster, Redis } from 'ioredis';
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { WebSocketServer } from 'ws';
import { CLUSTERS, Kubernetes } from '#cli/testing/kubernetes.ts';
import { type Endpoint, urlEndpoint } from '#clients/redis/endpoint.ts';
import { compareEndpoints } from '#copy/compare.ts';
import { copyEndpoints, type CopyOptions, type CopyResult } from '#copy/copy.ts';
import { LocalCluster } from '#local/cluster.ts';
import { defineClusters } from '#local/definition.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import { issue, makeCa, writeTls } from '#node/net/testing/certificates.ts';
import { lineOf } from '../docs/excerpts.ts';
import { ROOT } from '../docs/pages.ts';
import { hasServer, type ServerName } from './oracles.ts';
import { type RedisServer, startSentinel, startStandalone, startWithTls } from './redis-server.ts';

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
const COMPLETE = { isComplete: true, examples: [], disturbances: [] };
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
  await run({ admin }, `ACL SETUSER app ${rules}; ACL SETUSER reader ${rules} -@write -command`);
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
  return copyEndpoints(from, to, {
    stateFile,
    parallel: 64,
    existing: 'refuse',
    ...quiet,
    ...options,
  });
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
  expect(
    await shell(lineOf('docs/how-to/copy-keys.md', 'holdfast copy rediss://app@old.example shop$')),
  ).toEqual([0, expect.stringContaining('0 missing')]);
  expect(existsSync(stateFile)).toBe(false);
  await run(target, 'INCR a');
  const compare = lineOf('docs/how-to/copy-keys.md', 'holdfast compare');
  expect(await shell(compare)).toEqual([
    1,
    expect.stringContaining('key "a" in database 0 has a different value: byte 0 differs'),
  ]);
  await run(target, 'SET rehearsal 1');
  const mirror = lineOf('docs/how-to/copy-keys.md', '--mirror --writes-stopped');
  expect(await shell(mirror)).toEqual([0, expect.stringContaining('0 only in the target')]);
  expect(await target.admin.mget('a', 'rehearsal')).toEqual(['1', null]);
  writeFileSync(join(folder, 'wrong'), 'wrong\n');
  expect(await shell(`${compare.trim()} --target-password-file wrong`)).toEqual([
    3,
    expect.stringContaining('WRONGPASS'),
  ]);
});

test('every type travels through a sharded and a standalone Holdfast cluster and back', async () => {
  const [[cluster, sharded], [single, standalone]] = await Promise.all([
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
  for (const { host, port } of single.endpoints) {
    const member = urlEndpoint(`rediss://${host}:${port}`, { ca: single.ca ?? '' });
    expect(await compareEndpoints(sharded, member)).toMatchObject({ examples: [] });
  }
  await client.call('JSON.SET', 'json', '.a', '9007199254740992');
  expect(await compareEndpoints(sharded, standalone)).toMatchObject({
    examples: [{ detail: 'path "$.a" differs' }],
  });

  // Redis 7.0 has no JSON type.
  expect(await copy({}, standalone)).toMatchObject({ isComplete: false, missing: 1, different: 0 });
  expect(await target.admin.call('DEBUG', 'DIGEST')).toBe(
    await source.admin.call('DEBUG', 'DIGEST'),
  );
  rmSync(stateFile);
  await run(source, 'MOVE list 3');
  await expect(copy({ existing: 'replace' }, source.readOnly, sharded)).rejects.toThrow(
    'no database 3',
  );
  expect(await copy({ existing: 'replace' }, source.readOnly, standalone)).toMatchObject({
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

test('a list is copied although MEMORY USAGE reports a fraction of its size', async () => {
  await source.admin.rpush('uneven', ...Array(20_000).keys());
  await source.admin.rpush('uneven', ...Array.from({ length: 600 }, () => randomBytes(60_000)));
  expect(await source.admin.memory('USAGE', 'uneven')).toBeLessThan(8 << 20);
  expect(await copy()).toMatchObject(COMPLETE);
  expect(await target.admin.llen('uneven')).toBe(20_600);
});

test('a live copy through Sentinel survives lost connections, and keeps unrelated keys', async () => {
  const sentinel = await startSentinel('redis-server', source);
  onTestFinished(() => sentinel.stop());
  await run(source, SAMPLES);
  await run(target, 'SET unrelated 1');
  const untilWritesStop = async (): Promise<void> => {
    await run(target, 'CLIENT KILL USER app');
    await run(source, 'GET unrelated; RENAME string renamed');
    await expect.poll(() => target.admin.mget('string', 'renamed'), POLL).toEqual([null, 'v']);
    await run(
      source,
      'CLIENT KILL USER app; DEL renamed list set zset hash stream empty-stream; MSET a 1 b 2; MOVE b 5',
    );
  };
  const from = urlEndpoint(`redis://app@127.0.0.1:${sentinel.port}?master=shop`, { password });
  const warnings: string[] = [];
  const onWarning = (message: string) => void warnings.push(message);
  expect(await copy({ existing: 'replace', untilWritesStop, onWarning }, from)).toMatchObject({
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
  expect(await copy({ onProgress })).toMatchObject({
    isComplete: false,
    disturbances: [
      expect.stringContaining('the source received writes during the comparison (1 INCR)'),
    ],
  });
});

test('an unsafe copy is refused', async () => {
  await expect(copy({}, target.readOnly)).rejects.toThrow('the same server');
  await run(target, 'SET a 1');
  await expect(copy()).rejects.toThrow('already has 1 key: add --replace');
  await target.admin.function('LOAD', LIBRARY);
  await run(target, 'DEL a');
  await expect(copy()).rejects.toThrow('already has function library "lib": add');
  writeFileSync(stateFile, 'notes');
  await expect(copy({ existing: 'replace' })).rejects.toThrow('not the state of this copy');
  expect(readFileSync(stateFile, 'utf8')).toBe('notes');
  expect(() => urlEndpoint('redis://:secret@127.0.0.1')).toThrow('password in a URL');
  expect(() => urlEndpoint('redis://127.0.0.1/3')).toThrow('remove the database');
});

test.each([
  ['DEL list', 'missing', undefined],
  ['COPY list list DB 2', 'extra', undefined],
  ['SET list a', 'type', 'list in the source, string in the target'],
  ['PERSIST string', 'expiry', '2096-10-02T07:06:40.000Z in the source, never in the target'],
  ['APPEND string w', 'value', 'byte 1 exists only in the target'],
  ['LMOVE list list LEFT RIGHT', 'value', 'element 0 differs'],
  ['SADD set c', 'value', 'member "c" exists only in the target'],
  ['SREM set a; SADD set c', 'value', 'member "a" exists only in the source'],
  ['ZADD zset 0.2 a', 'value', 'rank 1 is "a" with score 0.1 in the source, "a" with score 0.2'],
  ['HSET hash f w', 'value', 'field "f" differs'],
  ['HSET hash g v', 'value', 'field "g" exists only in the target'],
  ['XDEL stream 1-1', 'value', 'entry 1-1 exists only in the source'],
  ['XSETID stream 9-9', 'value', 'the last ID is 2-1 in the source, 9-9 in the target'],
  ['XACK stream g 1-1', 'value', 'in group "g", pending entry 1-1 exists only in the source'],
  ['XCLAIM stream g c 0 1-1', 'value', 'delivery count of pending entry 1-1 is 1 in the source'],
  ['XGROUP SETID stream g $', 'value', 'the last delivered ID is 1-1 in the source, 2-1'],
  ['XGROUP CREATECONSUMER stream g d', 'value', 'consumer "d" exists only in the target'],
  ['XGROUP CREATE stream h 0', 'value', 'group "h" exists only in the target'],
])('a read-only comparison detects %s', async (change, kind, detail) => {
  await run(source, SAMPLES);
  await run(target, `${SAMPLES}; ${change}`);
  const result = await compareEndpoints(source.readOnly, target.readOnly);
  expect(result).toMatchObject({
    examples: [{ kind }],
  });
  expect(result.examples[0].detail ?? '').toContain(detail ?? '');
});

test('a comparison reads beyond the first piece of each value', async () => {
  await Promise.all([fill(source), fill(target)]);
  await run(
    target,
    `LSET long-list -1 x; SREM long-set 2099; SADD long-set x; ZINCRBY long-zset 1 2099; HSET long-hash 2099 x;
    XDEL long-stream 2099-1; DEL `,
  );
  expect(await compareEndpoints(source.readOnly, target.readOnly)).toMatchObject({
    different: 5,
    missing: 1,
  });
});

test('a comparison detects a changed function library', async () => {
  await source.admin.function('LOAD', LIBRARY);
  await target.admin.function('LOAD', LIBRARY.replace('1', '2'));
  expect(await compareEndpoints(source.readOnly, target.readOnly)).toMatchObject({ different: 1 });
});

test('a replica leads to its primary, and is refused while it is disconnected', async () => {
  const replica = await start('redis-server');
  onTestFinished(() => run(replica, 'REPLICAOF NO ONE'));
  await run(source, 'CONFIG SET repl-diskless-sync-delay 0; SET a old');
  await run(replica, `REPLICAOF 127.0.0.1 ${source.port}`);
  await expect.poll(() => replica.admin.info('replication'), POLL).toContain('link_status:up');
  expect(await copy({}, replica.readOnly)).toMatchObject({ ...COMPLETE, keys: 1 });
  expect(await replica.admin.info('commandstats')).not.toContain('cmdstat_scan');

  await run(replica, 'CONFIG SET masterauth wrong masteruser app; CLIENT KILL TYPE master');
  await expect(copy({ existing: 'mirror' }, replica.readOnly)).rejects.toThrow(
    `use its primary, 127.0.0.1:${source.port}`,
  );
});

test('a leftover state file does not overwrite what an application has written since', async () => {
  await run(source, 'MSET a old b old');
  const untilWritesStop = (): Promise<void> => Promise.reject(new Error('interrupted'));
  await expect(copy({ untilWritesStop })).rejects.toThrow('interrupted');
  await run(target, 'SET a new');
  await expect(copy()).rejects.toThrow('another client has written to the target (1 SET)');
  await run(target, 'CONFIG RESETSTAT');
  await expect(copy()).rejects.toThrow('1 keys of the target differ from the source');
  expect(await target.admin.get('a')).toBe('new');
  expect(await copy({ existing: 'mirror' })).toMatchObject(COMPLETE);
});

test('a copy that a full target has stopped resumes after the limit is raised', async () => {
  onTestFinished(() => run(target, 'CONFIG SET maxmemory 0'));
  await run(source, 'DEBUG POPULATE 3000 key 2000');
  await run(target, 'CONFIG SET maxmemory 5mb');
  await expect(copy()).rejects.toThrow('the target has no memory for key');
  // A restart with a higher limit also resets the statistics.
  await run(target, 'CONFIG SET maxmemory 0; CONFIG RESETSTAT');
  expect(await copy()).toMatchObject({ ...COMPLETE, keys: 3000 });
});

test('a mirror deletes extra keys and libraries, unless the source is empty', async () => {
  await run(target, 'MSET a 1 b 2; MOVE b 4');
  await target.admin.function('LOAD', LIBRARY.replace('name=lib', 'name=renamed'));
  await expect(copy({ existing: 'mirror' })).rejects.toThrow('the source has no keys');
  await source.admin.function('LOAD', LIBRARY);
  await expect(copy({ existing: 'mirror' })).rejects.toThrow('the source has no keys');
  await run(source, 'FUNCTION FLUSH');
  await fill(source);
  expect(await copy({ existing: 'mirror' })).toMatchObject(COMPLETE);
  expect(await target.admin.call('DEBUG', 'DIGEST')).toBe(
    await source.admin.call('DEBUG', 'DIGEST'),
  );
});

test('a value beyond the argument limit keeps the pending IDs of trimmed and deleted entries', async () => {
  const [cluster, holdfast] = await startHoldfast('large', 'numReplicasPerShard: 0');
  const client = new Redis({ ...cluster.endpoints[0], tls: { ca: cluster.ca ?? '' } });
  onTestFinished(() => client.disconnect());
  for (let i = 1; i <= 36; i++)
    await source.admin.xadd('stream', `${i}-0`, 'f', randomBytes(2 ** 20));
  await run(
    source,
    `XGROUP CREATE stream g 0; XREADGROUP GROUP g c STREAMS stream >; XTRIM stream MAXLEN 35; XDEL stream 10-0 36-0;
    SETRANGE huge 34000000 a`,
  );
  await source.admin.rpush('list', Buffer.alloc(34_000_000));
  const warnings: string[] = [];
  const onWarning = (message: string) => void warnings.push(message);
  expect(await copy({ onWarning }, source.readOnly, holdfast)).toMatchObject({
    missing: 2,
    different: 0,
  });
  expect(warnings).toContainEqual(expect.stringMatching(/key "list".*proto-max-bulk-len is/));
  expect(warnings).toContainEqual(
    expect.stringMatching(/key "huge".*34000001 bytes.*len is 33554432/),
  );
  await run(source, 'DEL huge list');
  expect(await copy({}, source.readOnly, holdfast)).toMatchObject(COMPLETE);
  expect(await client.xpending('stream', 'g')).toEqual([36, '1-0', '36-0', [['c', '36']]]);
  expect(await client.xlen('stream')).toBe(33);
});

test.runIf(hasServer('redis-8.8'))('expiring hash fields do not count as writes', async () => {
  const [redis, [, holdfast]] = await Promise.all([
    start('redis-8.8'),
    startHoldfast('fields', 'numReplicasPerShard: 0'),
  ]);
  await Promise.all(
    NUMBERS.flatMap((i) =>
      [`hash:${i}`, 'shared'].map((key) =>
        redis.admin.call('HSETEX', key, 'PX', 10 * Number(i) + 1, 'FIELDS', 1, i, 1),
      ),
    ),
  );
  expect(await copy({}, redis.readOnly, holdfast)).toMatchObject(COMPLETE);
});

test('indexes, aliases and the libraries of each primary are copied', async () => {
  const [[cluster, from], [other, to]] = await Promise.all([
    startHoldfast('from', 'numShards: 2, numReplicasPerShard: 0'),
    startHoldfast('to', 'numReplicasPerShard: 0'),
  ]);
  const [admin, copied] = [cluster, other].map(
    ({ endpoints, ca }) => new Redis({ ...endpoints.at(-1), tls: { ca: ca ?? '' } }),
  );
  onTestFinished(() => [admin, copied].forEach((one) => one.disconnect()));
  const schema =
    't AS title TEXT WEIGHT 2 NOSTEM g TAG SEPARATOR | SORTABLE v VECTOR HNSW 8 TYPE FLOAT32 DIM 2 DISTANCE_METRIC IP EF_RUNTIME 40';
  await run(
    { admin },
    `FT.CREATE docs PREFIX 2 a: b: STOPWORDS 0 SCHEMA ${schema}; FT.ALIASADD live docs`,
  );
  await admin.function('LOAD', LIBRARY);
  expect(await compareEndpoints(from, to)).toMatchObject({ missing: 2 });
  expect(await copy({}, from, to)).toMatchObject(COMPLETE);
  const [expected, actual] = await Promise.all(
    [admin, copied].map(async (one) =>
      ((await one.call('FT.INFO', 'live')) as unknown[]).slice(0, 8),
    ),
  );
  expect(actual).toEqual(expected);
  expect(await copied.call('FCALL', 'one', 0)).toBe(1);
  await run({ admin }, 'FT.ALTER docs SCHEMA ADD n NUMERIC');
  expect(await compareEndpoints(from, to)).toMatchObject({
    examples: [{ subject: 'index "docs"', detail: 'field "n" exists only in the source' }],
  });
  expect(await copy({ existing: 'replace' }, from, to)).toMatchObject(COMPLETE);
  await run(
    { admin },
    'FT.SYNUPDATE docs g boy kid; FT.DICTADD slang yo sup; FT.SUGADD {a}names ada 1',
  );
  expect((await compareEndpoints(from, to)).examples).toMatchObject([
    { subject: 'index "docs"', detail: 'synonym "boy" of group "g" exists only in the source' },
    { subject: 'dictionary "slang"', detail: 'word "sup" exists only in the source' },
    { kind: 'missing' },
  ]);
  expect(await copy({ existing: 'replace' }, from, to)).toMatchObject(COMPLETE);
  await run({ admin: copied }, 'FT.SYNUPDATE docs g goat; FT.DICTADD slang extra');
  expect(await compareEndpoints(from, to)).toMatchObject({ different: 2 });
  expect(await copy({ existing: 'replace' }, from, to)).toMatchObject(COMPLETE);
  expect(await copied.call('FT.SYNDUMP', 'live')).toEqual(['boy', ['g'], 'kid', ['g']]);
  expect(await copied.call('FT.DICTDUMP', 'slang')).toEqual(['sup', 'yo']);
  // Redis 7.0 has no search.
  expect((await copy({}, from)).examples).toMatchObject([
    { subject: 'index "docs"', kind: 'missing' },
    { subject: 'dictionary "slang"' },
    { subject: expect.stringContaining('{a}names'), kind: 'type' },
  ]);
  expect(await copy({ skipsIndexes: true }, from)).toMatchObject(COMPLETE);
});

test('a TLS node is accepted with a certificate for the name of the seed', async () => {
  const ca = await makeCa();
  const directory = writeTls(await issue(ca));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const server = await startWithTls(directory, {
    'tls-auth-clients': 'no',
    bind: '127.0.0.1 127.0.0.2',
  });
  onTestFinished(() => server.stop());
  const address = `127.0.0.2:${server.tlsPort}`;
  const open = (seed: string) =>
    urlEndpoint(`rediss://${seed}:${server.tlsPort}`, { ca: ca.pem }).open(address);
  (await open('127.0.0.1')).destroy();
  await expect(open('other.example')).rejects.toThrow("certificate's altnames");
});
