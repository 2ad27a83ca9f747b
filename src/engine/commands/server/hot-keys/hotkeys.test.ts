import { expect, test } from 'vitest';
import { utf8, text } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { slotOfKey } from '#base/slot.ts';
import { SEED } from '#base/testing/seeds.ts';
import { CommandIndex } from '#engine/commands/command-index.ts';
import { admittedCommands } from '#engine/commands/table.ts';
import { OPEN_USER, type TestClient, TestHost } from '#node/session/testing/host.ts';
import { CAPACITY, MAX_NAME_BYTES, TopKeys } from './top-keys.ts';

const COMMANDS = new CommandIndex(admittedCommands(false, '7.3'));

function started(options: string, ...users: (typeof OPEN_USER)[]): [TestHost, TestClient] {
  const host = new TestHost([OPEN_USER, ...users], COMMANDS);
  const client = host.connect();
  expect(client.send('HOTKEYS', 'START', 'METRICS', ...options.split(' '))).toBe('+OK\r\n');
  return [host, client];
}

function ranking(client: TestClient, title = 'by-net-bytes'): [string, number][] {
  const list = client.send('HOTKEYS', 'GET').split(title)[1].split('by-net-bytes')[0];
  return Array.from(list.matchAll(/\$\d+\r\n(.*)\r\n:(\d+)/g), ([, name, value]) => [
    name,
    Number(value),
  ]);
}

const names = (client: TestClient): string[] => ranking(client).map(([name]) => name);

test('the true top keys of a skewed workload are found among far more keys than counters', () => {
  const random = new Prng(SEED);
  const top = new TopKeys();
  const truth = new Map<string, number>();
  let total = 0;
  for (let i = 0; i < 40_000; i++) {
    // The ranks follow Zipf's law over a million keys.
    const name = `key:${Math.floor(1e6 ** (random.uint32() / 2 ** 32))}`;
    const weight = 1 + random.below(100);
    top.add(utf8(name), 0, name.length, weight);
    truth.set(name, (truth.get(name) ?? 0) + weight);
    total += weight;
  }
  const found = top.ranked().map(({ name, weight }) => [text(name), weight] as const);
  const expected = [...truth].sort((a, b) => b[1] - a[1]);
  expect(truth.size).toBeGreaterThan(10 * CAPACITY);
  expect(found).toHaveLength(CAPACITY);
  expect(new Map(found.slice(0, 10)), `seed ${SEED}`).toEqual(new Map(expected.slice(0, 10)));
  const errors = found.map(([name, weight]) => (truth.get(name) ?? 0) - weight);
  expect(Math.min(...errors), `seed ${SEED}`).toBe(0);
  expect(Math.max(...errors), `seed ${SEED}`).toBeLessThanOrEqual(total / CAPACITY);
});

test('a key that becomes hot after all counters are in use is found, also with sampling', () => {
  const [, client] = started('1 NET COUNT 1 SAMPLE 2');
  for (let i = 0; i < 3 * CAPACITY; i++) client.send('GET', `cold:${i}`);
  for (let i = 0; i < 600; i++) client.send('GET', i % 3 === 0 ? 'late' : `other:${i}`);
  const [[name, bytes], ...rest] = ranking(client);
  expect([name, rest]).toEqual(['late', []]);
  expect(bytes / 28).toBeGreaterThan(70);
  expect(bytes / 28).toBeLessThan(130);
});

test('the keys of a command share its time, in transactions too', () => {
  const [host, client] = started('2 CPU NET');
  host.clock.monotonicMs = () => (host.nowMs += 0.25);
  for (const line of ['MULTI', 'GET {a}1', 'MGET {a}1 {a}2', 'EXEC', 'SPUBLISH {a}news x'])
    client.send(...line.split(' '));
  expect(ranking(client, 'by-cpu-time-us')).toEqual([
    ['{a}1', 375],
    ['{a}2', 125],
  ]);
});

test('the keys of a script are ranked, but a CLUSTERSCAN cursor is not', () => {
  const [, client] = started('1 NET');
  client.send('CLUSTERSCAN', '0-{a}-0');
  client.send('EVALSHA', '0'.repeat(40), 1, 'declared');
  expect(names(client)).toEqual(['declared']);
});

test('a user sees only the keys that it may read', () => {
  const long = 'x'.repeat(MAX_NAME_BYTES);
  const accessString = '~app:* %W~drop:* ~*x (%R~shared:*) +@all';
  const [host, client] = started('1 NET COUNT 3', { ...OPEN_USER, name: 'app', accessString });
  for (const key of [
    `${long}-secret`,
    `app:${long}`,
    'secret:long-name',
    'drop:long',
    'shared:1',
    'app:1',
  ])
    client.send('GET', key);
  const app = host.connect();
  app.send('AUTH', 'app', 'any');
  const truncated = `app:${long.slice(4)}... (4 more bytes)`;
  expect(names(app)).toEqual([truncated, 'shared:1', 'app:1']);
  expect(names(client)).toEqual([`${long}... (7 more bytes)`, truncated, 'secret:long-name']);
});

test('long names with the same start are counted separately', () => {
  const [, client] = started('1 NET');
  for (const end of 'aab') client.send('GET', 'k'.repeat(5000) + end);
  expect(ranking(client).map(([, bytes]) => bytes)).toEqual([2 * 5028, 5028]);
});

test('SLOTS selects keys, and DURATION ends the measurement without a further command', () => {
  const [host, client] = started(`1 NET DURATION 2 SLOTS 1 ${slotOfKey(utf8('a'), 0, 1)}`);
  for (const key of 'ab') client.send('GET', key);
  host.nowMs += 2000;
  host.runner.ticked();
  host.nowMs += 5000;
  client.send('GET', '{a}late');
  expect(ranking(client)).toEqual([['a', 25]]);
  expect(client.send('HOTKEYS', 'GET')).toMatch(/active\r\n:0\r.*duration-ms\r\n:2000\r/s);
  expect(client.send('HOTKEYS', 'RESET')).toBe('+OK\r\n');
  expect(host.node.hotKeys.collection).toBeNull();
});
