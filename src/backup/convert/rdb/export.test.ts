/** Tests RDB export of snapshots whose data is out of order, and of backups with several parts. */
import { expect, test } from 'vitest';
import { loadRdb, rdbOf } from '#backup/convert/testing/rdb-file.ts';
import { fromLatin1 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { NO_LIBRARIES } from '#storage/keyspace/libraries.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { RandomChanges } from '#storage/keyspace/testing/random-changes.ts';
import { addEntry, idAt } from '#storage/keyspace/testing/stream-model.ts';
import { FileMaker, fileOf, HEAD } from '#storage/snapshot/testing/file.ts';

const NEW_HEAD = { ...HEAD, formatLevel: 3, libraries: NO_LIBRARIES };

for (const [seed, keys, elements] of [
  [1, 5, 2000],
  [2, 40, 300],
]) {
  test(`values that changed while the snapshot was written are exported intact (seed ${seed})`, async () => {
    const random = new Prng(seed);
    const driver = new Driver('primary');
    const changes = new RandomChanges(driver, random, { keys, elements, drops: false });
    for (let i = 0; i < 3 * elements + 20 * keys; i++) changes.change();
    const expected = driver.describeAll();
    const maker = new FileMaker({ ...NEW_HEAD, shardTimeMs: driver.keyspace.nowMs });
    maker.writer.begin(driver.keyspace);
    while (!maker.writer.step(1 + random.below(20))) {
      for (let i = random.below(10); i > 0; i--) changes.change();
    }
    const back = loadRdb(await rdbOf([maker.bytes], 12));
    expect(back.driver.describeAll()).toEqual(expected);
  });
}

test('stream entries are exported in ID order despite deletions during the snapshot', async () => {
  const driver = new Driver('primary');
  const { keyspace } = driver;
  const name = fromLatin1('s');
  const changes = new Prng(3);
  for (let i = 1; i <= 2000; i++) addEntry(keyspace, 's', i, `text ${i}`);
  const expected = driver.describeAll();
  const maker = new FileMaker(NEW_HEAD);
  maker.writer.begin(keyspace);
  while (!maker.writer.step(20)) keyspace.streams.delete(name, 0, 1, idAt(1 + changes.below(2000)));
  expect(driver.describeAll()).not.toEqual(expected);
  expect(loadRdb(await rdbOf([maker.bytes], 11)).driver.describeAll()).toEqual(expected);
});

test('swapped databases are exported under the numbers that clients see', async () => {
  const driver = new Driver('primary');
  const { keyspace } = driver;
  driver.set('k', 'was in 0');
  keyspace.databaseMap.swap(0, 5);
  driver.set('l', 'is in 5', 9_000_000);
  const { content } = loadRdb(await rdbOf([fileOf(keyspace, NEW_HEAD)], 10));
  expect(content.databases).toEqual([{ number: 5, keys: 2, expiring: 1 }]);
});

test('all parts of a backup are exported to one file', async () => {
  const parts = ['a', 'b', 'c'].map((key) => {
    const driver = new Driver('primary');
    driver.set(key, `value of ${key}`);
    return fileOf(driver.keyspace, NEW_HEAD);
  });
  const { driver } = loadRdb(await rdbOf(parts, 10));
  expect([...driver.describeAll().keys()].sort()).toEqual(['a', 'b', 'c']);
});
