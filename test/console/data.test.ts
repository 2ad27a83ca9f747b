/** Tests the data operations of the console against real local clusters. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, beforeEach, expect, test, vi } from 'vitest';
import { API_VERSION, type Kind } from '#api/kinds.ts';
import { LocalControlPlane } from '#local/control-plane/control-plane.ts';
import { LocalPlatform } from '#local/control-plane/platform.ts';
import type { DataClient } from '#management/data/client.ts';
import { measureHotKeys } from '#management/data/hot-keys.ts';
import { listIndexes } from '#management/data/indexes.ts';
import { readKey } from '#management/data/key.ts';
import { findLargeKeys } from '#management/data/large-keys.ts';
import { runCommand } from '#management/data/prompt.ts';
import { scanKeys } from '#management/data/scan.ts';
import { DataSessions } from '#management/data/sessions.ts';
import { readSlowLog } from '#management/data/slow-log.ts';
import type { Excerpt, KeyQuery, KeyView, Cursor } from '#management/model/data/views.ts';
import { failOver } from '#management/operations.ts';
import { objectsIn } from '#management/platform.ts';

const PATIENTLY = { timeout: 90_000 };
const PASSWORD = 'correct-horse-battery';
const SHOP = { namespace: 'default', name: 'shop' };
const SOLO = { namespace: 'default', name: 'solo', user: 'default', database: 0 };

let plane: LocalControlPlane;
let sessions: DataSessions;
let client: DataClient;

beforeAll(async () => {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-data-'));
  plane = await LocalControlPlane.open({ directory, basePort: 0 });
  sessions = new DataSessions(new LocalPlatform(plane));
  return async () => {
    sessions.close();
    await plane.stop();
    rmSync(directory, { recursive: true });
  };
}, PATIENTLY.timeout);

beforeAll(async () => {
  const create = (kind: Kind, name: string, spec: object) =>
    plane.store.create({ apiVersion: API_VERSION, kind, metadata: { name }, spec });
  const data = { password: btoa(PASSWORD) };
  await plane.store.create({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'admin' }, data });
  await create('User', 'admin', {
    accessString: 'on ~* &* +@all',
    authenticationMode: { type: 'password', passwords: [{ name: 'admin', key: 'password' }] },
  });
  await create('User', 'reader', {
    accessString: 'on ~public:* +get +hscan',
    authenticationMode: { type: 'no-password' },
  });
  await create('ACL', 'staff', { userNames: ['admin', 'reader'] });
  const common = { engineVersion: '7.3', parameters: { 'slowlog-log-slower-than': '0' } };
  await create('MemoryCluster', 'shop', { ...common, aclName: 'staff', numShards: 2 });
  await create('MemoryCluster', 'solo', { ...common, aclName: 'open-access', clusterMode: false });
  await vi.waitUntil(
    () =>
      plane.store.resources('MemoryCluster').every(({ status }) => status?.phase === 'available'),
    PATIENTLY,
  );
}, PATIENTLY.timeout);

beforeEach(() => logIn('admin'));

async function logIn(user: string): Promise<void> {
  await sessions.logIn(SHOP, user, '');
  client = await sessions.client({ ...SHOP, user, database: 0 });
}

const run = (line: string, confirmation = '') =>
  runCommand(client, { line, shard: '0001', confirmation });
const output = async (line: string) => (await run(line)).output;
const open = (key: string, path = '', cursor: Cursor | null = null) =>
  readKey(client, { key, path, cursor });

async function repeat(count: number, key: string, call: string): Promise<void> {
  expect(await output(`EVAL "for i=1,${count} do redis.call(${call}) end" 1 ${key}`)).toBe('(nil)');
}

async function allNames(
  pattern: string,
  { type = null, cursor = null }: Partial<KeyQuery> = {},
): Promise<string[]> {
  const { keys, next } = await scanKeys(client, { pattern, type, cursor });
  const rest = next === null ? [] : await allNames(pattern, { type, cursor: next });
  return [...keys.map(({ name }) => name.text), ...rest];
}

async function allPages(key: string, cursor: Cursor | null = null): Promise<KeyView[]> {
  const view = await open(key, '', cursor);
  if (view === null) return [];
  return view.next === null ? [view] : [view, ...(await allPages(key, view.next))];
}

async function allRows(key: string): Promise<(readonly Excerpt[])[]> {
  return (await allPages(key)).flatMap(({ content }) => ('rows' in content ? content.rows : []));
}

test('a wrong password keeps the previous login, and logging out ends it', async () => {
  await expect(sessions.logIn(SHOP, 'admin', 'wrong')).rejects.toThrow('refused the login');
  await expect(sessions.logIn(SHOP, 'unknown', '')).rejects.toThrow('enter the password');
  expect(await output('ACL WHOAMI')).toBe('"admin"');
  await expect(sessions.client({ ...SHOP, user: 'reader', database: 0 })).rejects.toThrow(
    'not logged in',
  );
  expect(await sessions.logOut(SHOP)).toMatchObject({ user: null });
  expect(await output('PING')).toContain('logged out');
  expect(await sessions.logIn(SHOP, 'admin', PASSWORD)).toMatchObject({ user: 'admin' });
});

test('a scan covers all shards and applies its filters', async () => {
  for (const tag of ['{a}', '{b}']) await repeat(300, tag, `'SET','scan:${tag}'..i,i`);
  await run('SADD scan:[set] x');
  expect(new Set(await allNames('scan:*')).size).toBe(601);
  expect(await allNames('scan:*', { type: 'set' })).toEqual(['scan:[set]']);
  expect(await allNames('scan:[set]')).toEqual(['scan:[set]']);
  expect(await allNames('nothing*')).toEqual([]);
});

test('binary names and values round-trip', async () => {
  const text = String.raw`\xff\x00\\é\n\xe2\x80\xae`;
  const line = `SET "${text}" "${text}" EX 1000`;
  expect(await run(line)).toMatchObject({ echo: line, output: 'OK' });
  expect(await allNames(String.raw`\xff*`)).toEqual([text]);
  expect(await open(text)).toMatchObject({ length: 9, content: { value: { text } } });
});

test.each([
  ['hash', "'HSET',KEYS[1],i,i"],
  ['list', "'RPUSH',KEYS[1],i"],
  ['set', "'SADD',KEYS[1],'m'..i"],
  ['zset', "'ZADD',KEYS[1],i,i"],
  ['stream', "'XADD',KEYS[1],'*','n',i"],
])('the pages of a %s contain each element once', async (type, call) => {
  await repeat(600, type, call);
  expect(await open(type)).toMatchObject({ type, length: 600, ttlMs: -1, next: {} });
  const names = (await allRows(type)).map(([{ text }]) => text);
  expect([names.length, new Set(names).size]).toEqual([600, 600]);
});

test('large strings are paged, and large elements, documents and replies are truncated', async () => {
  await run('SETRANGE long 99999 x');
  expect(await allPages('long')).toHaveLength(7);
  expect(await output('GET long')).toContain('34,464 more bytes');
  await repeat(3, 'wide', "'RPUSH',KEYS[1],string.rep('x',5000)");
  expect((await allRows('wide')).map((row) => row[1].omittedBytes)).toEqual([904, 904, 904]);
  await run(`JSON.SET doc $ '["${'x'.repeat(70_000)}",7]'`);
  expect(await open('doc')).toMatchObject({ content: { value: { omittedBytes: 4470 } } });
  expect(await open('doc', '$[1]')).toMatchObject({ content: { value: { text: '[\n  7\n]' } } });
});

test('a limited user reads what its ACL permits', async () => {
  await run('SET public:text hello');
  await run('HSET public:hash a b');
  await logIn('reader');
  await expect(allNames('*')).rejects.toThrow('Enter the exact name');
  expect(await allNames('public:text')).toEqual(['public:text']);
  expect(await open('public:text')).toMatchObject({
    ttlMs: null,
    content: { value: { text: 'hello' } },
  });
  expect(await allRows('public:hash')).toHaveLength(1);
  expect(await open('public:missing')).toBeNull();
  await expect(open('private')).rejects.toThrow('Switch to a user');
  await expect(readSlowLog(client, '')).rejects.toThrow('Switch to a user');
});

test('an index reports its fields, documents and failures', async () => {
  expect(await output('FT.CREATE items PREFIX 1 item: SCHEMA price NUMERIC')).toBe('OK');
  await run('HSET item:1 price 1');
  await run('HSET item:2 price free');
  await expect
    .poll(() => listIndexes(client), PATIENTLY)
    .toMatchObject([
      { name: 'items', documents: 1, lastErrorKey: 'item:2', fields: [{ type: 'NUMERIC' }] },
    ]);
});

test('the prompt follows redirects, and refuses commands that need their own connection', async () => {
  expect(await run('GET a')).toMatchObject({ output: '(nil)', source: { shard: '0002' } });
  for (const line of ['subscribe x', String.raw`"\x4dONITOR"`, 'multi', 'client reply off']) {
    expect(await output(line)).toContain('holdfast connect');
  }
  await expect(run('GET "a')).rejects.toThrow('unbalanced');
});

test('the prompt shows no password or hash', async () => {
  const prefixes = ['auth ', 'HELLO 2 AUTH admin ', 'acl setuser a >', 'CONFIG SET requirepass '];
  const reads = ['ACL LIST', 'ACL GETUSER admin', 'ACL GENPASS', 'SLOWLOG GET 20'];
  for (const line of [...prefixes.map((prefix) => prefix + PASSWORD), ...reads]) {
    expect(JSON.stringify(await run(line))).not.toMatch(new RegExp(`${PASSWORD}|[0-9a-f]{64}`));
  }
});

test('a script that returns a redirect after a write runs once', async () => {
  await run(`EVAL "redis.call('INCR',KEYS[1]) return {err='MOVED 1 nowhere'}" 1 once`);
  expect(await output('GET once')).toBe('"1"');
});

test('a blocking command times out and is not sent again', async ({ onTestFinished }) => {
  const impatient = new DataSessions(new LocalPlatform(plane), 100);
  onTestFinished(() => impatient.close());
  client = await impatient.client(SOLO);
  expect(await output('BLPOP queue 0')).toContain('was not sent again');
});

test('databases are separate, and FLUSHDB needs the name of the cluster', async () => {
  client = await sessions.client({ ...SOLO, database: 3 });
  await run('SET third 3');
  expect(await output('INFO keyspace')).toContain('\ndb3:keys=1');
  expect(await run('flushdb', 'shop')).toMatchObject({ outcome: 'needs-confirmation' });
  expect(await allNames('')).toEqual(['third']);
  await run('flushdb', 'solo');
  expect(await allNames('')).toEqual([]);
});

test('the slow log contains the entries of each member once', async () => {
  client = await sessions.client(SOLO);
  const { members } = client.shards[0];
  for (const member of members) await client.inspect(member, ['ECHO', member]);
  const { commands } = await readSlowLog(client, '');
  const markers = commands.filter(({ command, member }) => command === `ECHO ${member}`);
  expect(markers.map(({ member }) => member).sort()).toEqual(members.toSorted());
});

test('the hottest and the largest keys of all shards are found', async () => {
  await run(String.raw`SETRANGE "{a}\x1bhuge" 9000000 x`);
  await run('SETRANGE {b}big 8000000 x');
  const measuring = measureHotKeys(client, 2);
  await expect.poll(() => output('HOTKEYS GET'), PATIENTLY).toContain('tracking-active');
  const state = { isMeasuring: true };
  void measuring.finally(() => (state.isMeasuring = false));
  while (state.isMeasuring) {
    await run(String.raw`GETRANGE "{a}\x1bhuge" 0 10`);
    await run('GETRANGE {b}big 0 5000');
  }
  const [huge, big] = [
    { name: { text: String.raw`{a}\x1bhuge` }, shard: '0002' },
    { name: { text: '{b}big' }, shard: '0001' },
  ];
  expect(await measuring).toMatchObject({ byNetwork: [big, huge], byCpu: [{}, {}], unread: [] });
  const { keys, isComplete } = await findLargeKeys(client);
  expect(keys.filter(({ name }) => /huge$|}big$/.test(name.text))).toMatchObject([huge, big]);
  expect(keys.map(({ amount }) => amount)).toEqual(
    keys.map(({ amount }) => amount).sort((a, b) => b - a),
  );
  expect(isComplete).toBe(true);
  await repeat(1000, '{b}', "'SET','many:{b}'..i,i");
  expect(await findLargeKeys(client, 0)).toMatchObject({ isComplete: false });

  await logIn('reader');
  await expect(measureHotKeys(client, 1)).rejects.toThrow('no permissions');
  await expect(findLargeKeys(client)).rejects.toThrow('no permissions');
});

test('writes and scans continue after a failover', async ({ signal }) => {
  await repeat(500, '{b}', "'SET','kept:{b}'..i,i");
  const first = await scanKeys(client, { pattern: 'kept:*', type: null, cursor: null });
  const [, replica] = client.shards[0].members;
  const objects = objectsIn(new LocalPlatform(plane), 'default');
  await failOver(objects, client.cluster, replica, signal);
  expect(await run('INCR b')).toMatchObject({ output: '(integer) 1', source: { member: replica } });
  const rest = await allNames('kept:*', { cursor: first.next });
  expect(new Set([...first.keys.map(({ name }) => name.text), ...rest]).size).toBe(500);
});
