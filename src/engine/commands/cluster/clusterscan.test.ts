import { expect, test } from 'vitest';
import { fromLatin1 } from '#base/bytes.ts';
import { CommandIndex } from '#engine/commands/command-index.ts';
import { admittedCommands } from '#engine/commands/table.ts';
import { Keyspace } from '#storage/keyspace/keyspace.ts';
import { OPEN_USER, slotOfText, type TestClient, TestHost } from '#node/session/testing/host.ts';

const COMMANDS = new CommandIndex(admittedCommands(false, '7.3'));
/** The slots are 3300, 7365 and 15495. */
const TAGS = ['b', 'c', 'a'];
const KEYS = TAGS.flatMap((tag) => Array.from({ length: 50 }, (_, i) => `{${tag}}${i}`));

function memberWith(keys: readonly string[]): { host: TestHost; client: TestClient } {
  const host = new TestHost([OPEN_USER], COMMANDS);
  const client = host.connect();
  for (const key of keys) client.send('SET', key, 'v');
  return { host, client };
}

function step(client: TestClient, cursor: string, count = 10): string[] {
  const lines = client.send('CLUSTERSCAN', fromLatin1(cursor), 'COUNT', count).split('\r\n');
  return lines.filter((line) => /^[^*$]/.test(line));
}

/** Scans `first` for a number of calls, and then `second` to the end. */
function scanBoth(first: TestClient, calls: number, second: TestClient): string[] {
  const found: string[] = [];
  let cursor = '0';
  for (let call = 0; call === 0 || cursor !== '0'; call++) {
    const [next, ...keys] = step(call < calls ? first : second, cursor);
    cursor = next;
    found.push(...keys);
  }
  return found.sort();
}

test('CLUSTERSCAN returns each key once through a failover', () => {
  const [primary, replica] = [memberWith(KEYS), memberWith(KEYS.toReversed())];
  expect(scanBoth(primary.client, 4, replica.client)).toEqual(KEYS.toSorted());
});

test('CLUSTERSCAN restarts a slot that has moved from a shard with another hash order', () => {
  const { host, client } = memberWith(KEYS);
  expect(new Keyspace({ hashSeed: [3, 4] }).scanOrder).not.toBe(host.keyspace.scanOrder);
  const [cursor] = step(client, '0-{c}-0', 30);
  expect(step(client, cursor, 1000).length).toBeLessThan(90);
  const [, ...keys] = step(client, `other${cursor}`, 1000);
  expect(keys.toSorted()).toEqual(KEYS.slice(50).toSorted());
});

test('CLUSTERSCAN stops at a slot of another shard, even if some of its keys were imported', () => {
  const { host, client } = memberWith(KEYS);
  const slot = slotOfText('c');
  host.refusals.set(slot, { kind: 'park' });
  const [cursor, ...keys] = step(client, step(client, '0')[0], 1000);
  expect(slotOfText(cursor)).toBe(slot);
  expect(keys.toSorted()).toEqual(KEYS.slice(0, 50).toSorted());
});
