import { expect, test } from 'vitest';
import { COMMANDS } from '#engine/commands/table.ts';
import { request, TestHost } from '#node/session/testing/host.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { maxHeldBytes } from '#storage/keyspace/memory/memory-use.ts';
import { eagerTier, MemoryTierFile } from '#storage/keyspace/testing/memory-file.ts';
import type { Tier } from '#storage/keyspace/tier/tier.ts';
import { MAX_TRANSACTION_KEYS } from './cold-keys.ts';

const VALUE = 'v'.repeat(1000);
const BULK = `$1000\r\n${VALUE}\r\n`;

/** Returns a host whose keys `{k}0` to `{k}19` are cold, and whose reads finish only on `finishReads`. */
function coldHost(clusterMode = true) {
  const file = new MemoryTierFile();
  const host = new TestHost(undefined, undefined, eagerTier(file));
  host.clusterMode = clusterMode;
  const client = host.connect();
  const tier = host.keyspace.tier as Tier;
  const spillAll = (): void => {
    tier.setFrozen(false);
    for (let i = 0; i < 16; i++) tier.relieve();
    file.settle();
    tier.setFrozen(true);
  };
  for (let n = 0; n < 20; n++) client.send('SET', `{k}${n}`, VALUE);
  spillAll();
  host.settledFile = null;
  const before = { ...file.counts };
  const finishReads = (): string => {
    file.settle();
    host.turn();
    return client.connection.take();
  };
  const reads = () => [
    file.counts.reads - before.reads,
    file.counts.blockingReads - before.blockingReads,
  ];
  return { host, client, tier, file, finishReads, reads, spillAll };
}

test('a command on a cold key parks, and other clients continue meanwhile', () => {
  const { host, client, finishReads, reads } = coldHost();
  expect(client.send('MGET', '{k}0', '{k}1')).toBe('');
  expect(host.connect().send('SET', '{k}1', 'new')).toBe('+OK\r\n');
  expect(finishReads()).toBe(`*2\r\n${BULK}$3\r\nnew\r\n`);
  expect(reads()).toEqual([2, 0]);
});

test('a parked session loads the keys of its next commands, except those that they overwrite', () => {
  const { client, finishReads, reads } = coldHost();
  const commands = [0, 1, 2].map((n) => request('GET', `{k}${n}`));
  client.raw(Buffer.concat([...commands, request('SET', '{k}3', 'x'), request('TTL', '{k}4')]));
  expect(finishReads()).toBe(`${BULK.repeat(3)}+OK\r\n:-1\r\n`);
  expect(reads()).toEqual([3, 0]);
});

test('EXEC loads the keys of its whole queue, and a script its declared keys, in any database', () => {
  const { client, finishReads, reads, spillAll } = coldHost(false);
  client.send('SELECT', 3);
  for (const key of ['a', 'b', 'c', 'undeclared']) client.send('SET', key, VALUE);
  spillAll();
  client.send('MULTI');
  expect([client.send('STRLEN', 'a'), client.send('APPEND', 'b', 'x')]).toEqual([
    '+QUEUED\r\n',
    '+QUEUED\r\n',
  ]);
  expect(client.send('EXEC')).toBe('');
  expect(finishReads()).toBe('*2\r\n:1000\r\n:1001\r\n');
  const script = 'return #redis.call("GET", KEYS[1]) + #redis.call("GET", "undeclared")';
  expect(client.send('EVAL', script, 1, 'c')).toBe('');
  expect(finishReads()).toBe(':2000\r\n');
  expect(reads()).toEqual([3, 1]);
});

test('a command parks only once, and then loads synchronously', () => {
  const { client, file, finishReads, reads, spillAll } = coldHost();
  client.send('GET', '{k}0');
  client.session.resume();
  expect(client.session.parked).toBe(true);
  file.settle();
  spillAll();
  expect(finishReads()).toBe(BULK);
  expect(reads()[1]).toBeGreaterThan(0);
});

test.each([
  [['SET', '{k}0', 'x'], '+OK'],
  [['SET', '{k}0', 'x', 'XX', 'KEEPTTL'], '+OK'],
  [['SET', '{k}0', 'x', 'NX'], '$-1'],
  [['SETEX', '{k}0', 100, 'x'], '+OK'],
  [['SETNX', '{k}0', 'x'], ':0'],
  [['MSET', '{k}0', 'x', '{k}1', 'y'], '+OK'],
  [['MSETNX', '{k}0', 'x'], ':0'],
  [['DEL', '{k}0', '{k}1'], ':2'],
  [['UNLINK', '{k}0'], ':1'],
  [['EXISTS', '{k}0', '{k}1'], ':2'],
  [['TOUCH', '{k}0'], ':1'],
  [['TYPE', '{k}0'], '+string'],
  [['PTTL', '{k}0'], ':-1'],
  [['OBJECT', 'IDLETIME', '{k}0'], ':0'],
  [['OBJECT', 'FREQ', '{k}0'], `-${ERRORS.noLfuPolicy}`],
  [['WATCH', '{k}0'], '+OK'],
  [['SCAN', 0, 'TYPE', 'hash', 'COUNT', 100], '*2'],
  [['SUNIONSTORE', '{k}0', '{k}none'], ':0'],
  [['FLUSHALL'], '+OK'],
])('%j loads nothing', (words, reply) => {
  const { client, tier } = coldHost();
  const { loads } = tier.statistics;
  expect(client.send(...words).split('\r\n')[0]).toBe(reply);
  expect(tier.statistics.loads).toBe(loads);
});

test('a command that needs too many cold values is refused before it changes anything', () => {
  const { host, client, finishReads } = coldHost(false);
  host.limits = { ...host.limits, overshootBytes: 5000 };
  const keys = Array.from({ length: 10 }, (_, n) => `{k}${n}`);
  const refusal = /^-OOM command not allowed: it needs more than 5000 bytes of cold values/;
  expect(client.send('BITOP', 'OR', 'out', ...keys)).toMatch(refusal);
  const script = `redis.call("SET", "out", 1) return redis.pcall("MGET", unpack(ARGV))`;
  expect(client.send('EVAL', script, 0, ...keys)).toMatch(/^-/);
  client.send('RPUSH', 'ids', ...keys.keys());
  expect(client.send('SORT', 'ids', 'GET', '{k}*', 'STORE', 'out')).toMatch(refusal);
  expect(client.send('EXISTS', 'out')).toBe(':0\r\n');
  const lengths =
    'local n = 0 for _, key in ipairs(KEYS) do n = n + #redis.call("GET", key) end return n';
  const others = keys.map((_, n) => `{k}${10 + n}`);
  expect(client.send('EVAL', lengths, 10, ...others) + finishReads()).toBe(':10000\r\n');
});

const TEN_KEYS = Array.from({ length: 10 }, (_, n) => `{k}${n}`);
const TOO_MANY = /^-EXECABORT .*: OOM .* needs more than 20000 cold values or \d+ bytes of them/;

test.each([
  ['commands', 0, TEN_KEYS.map((key) => ['STRLEN', key])],
  ['the declared keys of a script', 0, [['EVAL', 'return 1', 10, ...TEN_KEYS]]],
  [
    'commands after SELECT',
    3,
    [['SELECT', 0], ['SELECT', 99], ...TEN_KEYS.map((key) => ['GET', key])],
  ],
])(
  'a transaction with too many cold bytes in %s reads and changes nothing',
  (_, database, queue) => {
    const { host, client, reads } = coldHost(false);
    host.limits = { ...host.limits, overshootBytes: 5000 };
    client.send('SELECT', database);
    client.send('MULTI');
    client.send('SET', 'out', 1);
    for (const words of queue) client.send(...words);
    expect(client.send('EXEC')).toMatch(TOO_MANY);
    expect(client.send('EXISTS', 'out')).toBe(':0\r\n');
    expect(reads()).toEqual([0, 0]);
  },
);

test('a repeated key counts once toward the limits, and a deleted key does not count', () => {
  const { host, client, finishReads } = coldHost();
  host.limits = { ...host.limits, overshootBytes: 5000 };
  const repeated = TEN_KEYS.map(() => '{k}10');
  expect(client.send('MGET', ...repeated) + finishReads()).toBe(`*10\r\n${BULK.repeat(10)}`);
  client.send('MULTI');
  for (let n = 0; n < 30; n++) client.send('STRLEN', `{k}${11 + (n % 3)}`);
  client.send('DEL', ...TEN_KEYS);
  expect(client.send('EXEC') + finishReads()).toBe(`*31\r\n${':1000\r\n'.repeat(30)}:10\r\n`);
});

test('the number of cold keys in a transaction is limited, however small their values are', () => {
  const { client, finishReads, spillAll, tier } = coldHost();
  const keys = Array.from({ length: MAX_TRANSACTION_KEYS + 1 }, (_, n) => `{k}small${n}`);
  client.send('MSET', ...keys.flatMap((key) => [key, 'x']));
  while (tier.statistics.coldKeys < 20 + keys.length) spillAll();
  const exec = (count: number): string => {
    client.send('MULTI');
    client.send('MGET', ...keys.slice(0, count));
    return client.send('EXEC') + finishReads();
  };
  expect(exec(keys.length)).toMatch(TOO_MANY);
  expect(exec(MAX_TRANSACTION_KEYS)).toMatch(/^\*1\r\n\*20000\r\n/);
});

test('commands with many cold keys take turns, and the read of one key does not wait for all of them', () => {
  const file = new MemoryTierFile(1 << 20);
  const host = new TestHost(undefined, undefined, { file, residentBytes: 8 << 20 });
  const tier = host.keyspace.tier as Tier;
  const writer = host.connect();
  const keys = Array.from({ length: 400 }, (_, n) => `{k}${n}`);
  for (const key of keys) {
    writer.send('SETRANGE', key, 49_999, 'x');
    do file.settle();
    while (tier.work());
  }
  host.settledFile = null;
  const cold = keys.filter((key) => tier.coldBytesOf(Buffer.from(key), 0, key.length) > 0);
  const readsBefore = file.counts.reads;
  const bulk = Array.from({ length: 10 }, () => host.connect());
  bulk.forEach((client, n) => client.send('MGET', ...cold.slice(10 * n, 10 * n + 10)));
  const single = host.connect();
  expect(single.send('STRLEN', cold[100])).toBe('');
  const turn = (): void => {
    do file.settle();
    while (tier.work());
    host.turn();
  };
  expect(file.counts.reads - readsBefore).toBe(11);
  turn();
  expect(single.connection.take()).toBe(':50000\r\n');
  for (let n = 1; n < bulk.length; n++) turn();
  for (const { connection } of bulk) expect(connection.take()).toHaveLength(5 + 10 * 50_010);
});

test('a transaction that reads and deletes cold values keeps only a limited amount of them in memory', () => {
  const residentBytes = 8 << 20;
  const overshootBytes = 1 << 20;
  const file = new MemoryTierFile(1 << 20);
  const host = new TestHost(undefined, undefined, { file, residentBytes });
  host.node.settings.residentLimitBytes = residentBytes;
  host.limits = { ...host.limits, overshootBytes };
  host.clusterMode = false;
  const client = host.connect();
  const tier = host.keyspace.tier as Tier;
  const keys = Array.from({ length: 200 }, (_, n) => `{k}${n}`);
  for (const key of keys) {
    client.send('SETRANGE', key, 199_999, 'x');
    do file.settle();
    while (tier.work());
  }
  host.durable = true;
  client.send('MULTI');
  for (const key of keys) {
    // EXEC would be refused if the keys were declared.
    client.send('EVAL', 'return redis.pcall("STRLEN", ARGV[1])', 0, key);
    client.send('DEL', key);
  }
  client.send('EXEC');
  expect(host.keyspace.heldBytes).toBeLessThan(maxHeldBytes(residentBytes) + 2 * overshootBytes);
  host.commit();
  expect(client.connection.take()).toMatch(/^-EXECABORT .* OOM/);
  host.durable = false;
  expect(client.send('DEL', ...keys)).toBe(`:${keys.length}\r\n`);
});

test('if memory and the tier are full, cold reads get an error, and hot reads and deletes work', () => {
  const file = new MemoryTierFile(64 * 1024, 16);
  const host = new TestHost(undefined, undefined, { file, residentBytes: 1 << 20 });
  const client = host.connect();
  const tier = host.keyspace.tier as Tier;
  let count = 0;
  while (!tier.refusesLoads) {
    client.send('SET', `k${count++}`, VALUE);
    do file.settle();
    while (tier.work());
  }
  const replies = new Set(Array.from({ length: count }, (_, n) => client.send('GET', `k${n}`)));
  expect(replies).toEqual(new Set([BULK, `-${ERRORS.tierFull}\r\n`]));
  for (let n = 1; n < count; n++) expect(client.send('DEL', `k${n}`)).toBe(':1\r\n');
  expect(client.send('GET', 'k0')).toBe(BULK);
});

test('every key spec starts with the flag that tells whether its value is needed', () => {
  const specs = COMMANDS.flatMap((spec) => [spec, ...(spec.subcommands ?? [])]);
  const firstFlags = new Set(specs.flatMap(({ keys }) => keys.map(({ flags }) => flags[0])));
  expect(firstFlags).toEqual(new Set(['RO', 'RW', 'OW', 'RM', 'not_key']));
});
