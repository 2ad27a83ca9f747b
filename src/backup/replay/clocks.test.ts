/** Tests replays of archives whose shard time was ahead of the clocks. */
import { expect, test } from 'vitest';
import { encodeRewind, KIND_REWIND } from '#storage/feed/payload.ts';
import { ALL, failureOf, LOWER, RecordedCluster, UPPER } from './testing/recorded-cluster.ts';
import type { RecordedShard } from './testing/recorded-shard.ts';

const DAY_MS = 86_400_000;

function set(shard: RecordedShard, timeMs: number, key: string): number {
  return shard.write(timeMs, (driver) => driver.set(key, '1'));
}

test('latest includes the entries that share the last time', async () => {
  const cluster = await RecordedCluster.create();
  const shard = await cluster.addShard('0001', ALL);
  await cluster.takeBase(1000);
  set(shard, Date.now() + DAY_MS, 'a');
  set(shard, 3000, 'b');
  await cluster.store(4000);
  expect(await failureOf(cluster.plan(3500))).toMatch(/^NotRestorable: .*were ahead/);
  expect(await cluster.stringsAt('latest')).toEqual(['0001 a=1', '0001 b=1']);
});

test('latest includes the entries of a shard whose archive ends later than the others', async () => {
  const cluster = await RecordedCluster.create();
  const lower = await cluster.addShard('0001', LOWER);
  await cluster.addShard('0002', UPPER);
  await cluster.takeBase(1000);
  set(lower, DAY_MS, 'b');
  await cluster.store(4000);
  expect(await cluster.stringsAt('latest')).toEqual(['0001 b=1']);
});

test.each([1, 100])('times after a rewind are restorable, with %i entries per range', async (n) => {
  const cluster = await RecordedCluster.create();
  const shard = await cluster.addShard('0001', ALL);
  await cluster.takeBase(1000);
  set(shard, 2000, 'a');
  const index = set(shard, DAY_MS, 'b');
  const ahead = await cluster.takeBase(DAY_MS + 1000);
  shard.log(KIND_REWIND, encodeRewind(5000));
  set(shard, 6000, 'c');
  set(shard, 7000, 'd');
  await cluster.store(8000, n);
  const keysAt = async (...args: Parameters<typeof cluster.stringsAt>): Promise<string> =>
    (await cluster.stringsAt(...args)).map((line) => line[5]).join('');
  expect(await keysAt(2000)).toBe('a');
  expect(await failureOf(cluster.plan(3000))).toMatch(
    /^NotRestorable: .*clocks of shard 0001 were ahead.*:02.000Z and .*:05.000Z$/,
  );
  expect(await keysAt(3000, { indexes: { '0001': index } })).toBe('ab');
  expect(await keysAt(6500)).toBe('abc');
  expect(await keysAt('latest')).toBe('abcd');
  expect(await cluster.plan('latest')).toMatchObject({ timeMs: 7999, base: ahead.backup });
});
