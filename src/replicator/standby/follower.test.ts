/** Tests that a standby gets exactly the source's data from its archive, or reports why it cannot. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ALL, LOWER, RecordedCluster, UPPER } from '#backup/replay/testing/recorded-cluster.ts';
import type { RecordedShard } from '#backup/replay/testing/recorded-shard.ts';
import { isSameChain } from '#backup/timeline/chain.ts';
import { rangeName } from '#backup/timeline/names.ts';
import { fromLatin1, latin1 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { SLOT_COUNT, slotOfKey, type SlotRange } from '#base/slot.ts';
import { SEED } from '#base/testing/seeds.ts';
import { encodeFrames, positionOf } from '#storage/feed/frames.ts';
import { FIRST_PART, KIND_CHECKPOINT } from '#storage/feed/payload.ts';
import { prefixOf } from '#storage/keyspace/databases.ts';
import type { Driver } from '#storage/keyspace/testing/driver.ts';
import { ownsAll } from '#protocol/slots/spans.ts';
import { findArchive, newestCoverage } from './locate.ts';
import { decodePositions } from './position.ts';
import { SimulatedStandby, SOON } from './testing/simulated-standby.ts';

const THIRDS: SlotRange[] = [
  [0, 5000],
  [5001, 11000],
  [11001, 16383],
];
const KEYS = 'abcdefghijklmnop'.split('');

/** Appends to every list that the shard owns, so that a lost, repeated or reordered unit changes the data. */
function append(shard: RecordedShard, parts = 1): void {
  const owns = (slot: number): boolean => ownsAll(shard.tracker.slots, slot, slot);
  const keys = KEYS.filter((key) => owns(slotOfKey(fromLatin1(key), 0, 1)));
  shard.write(
    1,
    (driver) => keys.map((key) => driver.push(key, false, `${shard.name}@${shard.tracker.index}`)),
    parts,
  );
}

async function seeded(
  from: readonly SlotRange[],
  to = THIRDS,
): Promise<[RecordedCluster, SimulatedStandby, ...RecordedShard[]]> {
  const source = await RecordedCluster.create();
  for (const [at, slots] of from.entries()) append(await source.addShard(`000${at + 1}`, slots));
  await source.takeBase(1);
  await source.store(2);
  return [source, await new SimulatedStandby(source, to).seed(), ...source.shards];
}

/** Stores one more range, and returns its path. */
async function storeRange(source: RecordedCluster, shard: RecordedShard): Promise<string> {
  const name = rangeName(source.archive, shard.chain, shard.tracker.index + 1);
  append(shard);
  await source.store(3);
  return join(source.folder, name);
}

/** Requests for the shard's ranges hang until the result is called. */
function delayRanges({ archive }: RecordedCluster, shard: RecordedShard): () => void {
  const response = Promise.withResolvers<void>();
  const readRange = archive.readRange.bind(archive);
  vi.spyOn(archive, 'readRange').mockImplementation(async (chain, index) => {
    if (isSameChain(chain, shard.chain)) await response.promise;
    return readRange(chain, index);
  });
  return () => response.resolve();
}

test('a flush drops only the slots that its shard owned at that point', async () => {
  const [source, standby, lower, upper] = await seeded([LOWER, UPPER]);
  Array.from(lower.migrate(upper, [0, 4000]));
  lower.write(3, ({ keyspace }) => keyspace.flushAll());
  await source.store(4);
  standby.follow();
  await standby.expectSameKeys();
});

test('a standalone standby gets the keys and flushes of all databases', async () => {
  const [source, standby, shard] = await seeded([ALL], [ALL]);
  const setIn = (database: number) => (driver: Driver) =>
    driver.set(`${latin1(prefixOf(database))}key`, 'value');
  shard.write(3, setIn(1));
  shard.write(3, ({ keyspace }) => keyspace.flushAll());
  shard.write(3, setIn(2));
  shard.write(3, setIn(3));
  shard.write(3, ({ keyspace }) => keyspace.flush(2));
  await source.store(4);
  standby.follow();
  await standby.expectSameKeys();
});

test("libraries and scripts come from the owner of a shard's lowest slot, and the catalog from any shard", async () => {
  const [source, standby, lower, upper] = await seeded([LOWER, UPPER]);
  const content = fromLatin1('content');
  lower.write(3, ({ keyspace }) => keyspace.libraries.put({ name: 'library', source: content }));
  upper.write(3, ({ keyspace }) => keyspace.scripts.put({ name: 'script', source: content }));
  upper.write(3, ({ keyspace }) => keyspace.indexCatalog.put({ name: '1', source: content }));
  await source.store(4);
  standby.follow();
  await standby.untilCaughtUp();
  const names = standby.drivers.map(({ keyspace: { libraries, scripts, indexCatalog } }) =>
    [libraries, scripts, indexCatalog].flatMap(({ all }) => [...all.keys()]).join(),
  );
  expect(names).toEqual(['library,1', 'library,1', 'script,1']);
});

test('a stream passes OWN only after the RELEASE is committed', async () => {
  const [source, standby, lower, upper] = await seeded([LOWER, UPPER]);
  append(lower);
  Array.from(lower.migrate(upper, LOWER));
  append(upper);
  await source.store(3, 100, [upper]);
  const { follower } = standby.follow();
  await vi.waitUntil(() => follower.problem?.code === 'AwaitingRelease', SOON);
  await source.store(3);
  await standby.expectSameKeys();
});

/** Lag and loss are computed from the open streams, so each slot must belong to one. */
function expectStreamForEachSlot(standby: SimulatedStandby): void {
  const covered = new Uint8Array(SLOT_COUNT);
  for (const { shard } of decodePositions(standby.positions)) {
    for (const { first, last } of [...shard.slots, ...shard.imports])
      covered.fill(1, first, last + 1);
  }
  expect(covered.indexOf(0)).toBe(-1);
}

test.each([
  ['new', '0003'],
  ['reused', '0002'],
])('the lag counts the writes of a %s shard whose archive does not respond', async (_, name) => {
  const [source, standby, lower, upper] = await seeded([LOWER, UPPER]);
  Array.from(upper.migrate(lower, UPPER));
  upper.logMigration({ op: 'retire' });
  const added = await source.addShard(name);
  Array.from(lower.migrate(added, UPPER));
  added.write(100, (driver) => driver.set('a', 'late'));
  await source.store(200);
  const respond = delayRanges(source, added);
  const { follower } = standby.follow();
  onTestFinished(respond);
  await vi.waitUntil(() => follower.problem?.message.includes(`shard ${name} imports`), SOON);
  expect(standby.positions['0001'].timeMs).toBeLessThan(100);
  expectStreamForEachSlot(standby);
  respond();
  await standby.expectSameKeys();
});

test('a stream passes RELEASE if the archive of the new owner ends before the import', async () => {
  const [source, standby, lower, upper] = await seeded([LOWER, UPPER]);
  Array.from(lower.migrate(upper, [0, 4000]));
  await source.store(3, 100, [lower]);
  standby.follow();
  await vi.waitUntil(() => standby.positions['0001'].timeMs === 3, SOON);
  expect(standby.positions['0002'].timeMs).toBe(2);
});

test(`new, retired and reused shards are followed across crashes (seed ${SEED})`, async () => {
  const random = new Prng(SEED);
  const [source, standby, first, second] = await seeded([LOWER, UPPER]);
  const move = (from: RecordedShard, to: RecordedShard, slots: SlotRange): void => {
    for (const aborts of random.below(3) === 0 ? [true, false] : [false]) {
      Array.from(from.migrate(to, slots, aborts));
      for (const shard of source.active) append(shard, 1 + random.below(3));
    }
  };
  for (let round = 0; round < 3; round++) {
    const added = await source.addShard('0003');
    const slots: SlotRange = [random.below(3000), 4000 + random.below(4000)];
    move(first, added, slots);
    move(added, second, slots);
    move(second, first, slots);
    added.logMigration({ op: 'retire' });
  }
  await source.store(3, 5 + random.below(10));
  for (let crash = 0; crash < 20; crash++) {
    standby.commitsLeft = 1 + random.below(5);
    expect(await standby.follow().ended).toEqual(new Error('crashed'));
    expectStreamForEachSlot(standby);
  }
  standby.commitsLeft = Infinity;
  standby.follow();
  await standby.expectSameKeys();
  await vi.waitUntil(() => standby.positions['0003-3'].hasEnded, SOON);
});

test('a standby starts at the newest base, and ignores the shards that were removed before it', async () => {
  const [source, , lower, upper] = await seeded([LOWER, UPPER]);
  Array.from(upper.migrate(lower, UPPER));
  upper.logMigration({ op: 'retire' });
  await source.takeBase(3);
  await source.store(4);
  const standby = await new SimulatedStandby(source, THIRDS).seed();
  standby.follow();
  const reused = await source.addShard('0002');
  Array.from(lower.migrate(reused, UPPER));
  append(reused);
  await source.store(5);
  await standby.expectSameKeys();
  expect(Object.keys(standby.positions)).toEqual(['0001', '0002-2']);
});

test('a unit that spans ranges is applied once, and an interrupted unit never', async () => {
  const [source, standby, shard] = await seeded([ALL]);
  append(shard, 5);
  shard.logEffects(3, FIRST_PART, Uint8Array.of(1, 2, 3));
  shard.log(KIND_CHECKPOINT);
  await source.store(3, 2);
  standby.follow();
  await standby.expectSameKeys();
});

test('polling lists nothing', async () => {
  const [source, standby, shard] = await seeded([ALL]);
  const { follower } = standby.follow(Infinity);
  await vi.waitUntil(() => follower.isAtTail, SOON);
  const list = vi.spyOn(source.archive.store, 'list');
  await storeRange(source, shard);
  await standby.expectSameKeys();
  await vi.waitUntil(() => follower.isAtTail, SOON);
  expect(list).not.toHaveBeenCalled();
});

test('a rename across target shards stops following', async () => {
  const [source, standby, shard] = await seeded([ALL]);
  shard.write(3, (driver) => driver.rename('a', 'b'));
  await source.store(4);
  expect(await standby.follow().ended).toMatchObject({ code: 'CrossShard' });
});

test.for([
  ['Compacted', 'ArchiveGap'],
  ['Recovered', 'ArchiveForked'],
] as const)(
  'a chain that ends as %s is applied, and then stops following',
  async ([reason, code]) => {
    const [source, standby, shard] = await seeded([ALL]);
    await storeRange(source, shard);
    await source.archive.createChain({ ...shard.chain, number: 2, reason });
    expect(await standby.follow().ended).toMatchObject({ code });
    await standby.expectSameKeys();
    await expect(newestCoverage(source.archive)).rejects.toMatchObject({ code: 'ArchiveGap' });
  },
);

test('a position from another history stops following', async () => {
  const [, standby] = await seeded([ALL]);
  const position = standby.positions['0001'];
  standby.positions['0001'] = {
    ...position,
    detail: position.detail.replace('"checksum":null', '"checksum":1'),
  };
  expect(await standby.follow().ended).toMatchObject({ code: 'ArchiveForked' });
});

test('a position before the retained ranges stops following', async () => {
  const [source, standby, shard] = await seeded([ALL]);
  await storeRange(source, shard);
  await source.archive.store.remove([rangeName(source.archive, shard.chain, 1)]);
  expect(await standby.follow().ended).toMatchObject({ code: 'ArchivePruned' });
});

test('a follower is connecting until the archive has responded', async () => {
  const [source, standby] = await seeded([ALL]);
  const response = Promise.withResolvers<never>();
  const read = vi.spyOn(source.archive, 'readRange').mockReturnValue(response.promise);
  const { follower } = standby.follow();
  await vi.waitUntil(() => read.mock.calls.length > 0, SOON);
  expect([follower.isConnecting, follower.problem]).toEqual([true, null]);
  response.reject(new Error('the store is unreachable'));
  await vi.waitUntil(() => !follower.isConnecting, SOON);
  expect(follower.problem?.message).toContain('unreachable');
});

test('a follower is connecting until the archive of every source shard has responded', async () => {
  const [source, standby, lower, upper] = await seeded([LOWER, UPPER]);
  await storeRange(source, lower);
  const respond = delayRanges(source, upper);
  const { follower } = standby.follow();
  onTestFinished(respond);
  const start = follower.positions;
  await vi.waitUntil(() => follower.positions.some((one) => !start.includes(one)), SOON);
  expect(follower.isConnecting).toBe(true);
  respond();
  await vi.waitUntil(() => !follower.isConnecting, SOON);
});

test('a missing or damaged range is reported and never skipped', async () => {
  const [source, standby, shard] = await seeded([ALL]);
  const path = await storeRange(source, shard);
  await storeRange(source, shard);
  const content = readFileSync(path);
  rmSync(path);
  const { follower } = standby.follow();
  await vi.waitUntil(() => follower.problem?.code === 'RangeMissing', SOON);
  writeFileSync(path, content.subarray(0, -1));
  await vi.waitUntil(() => follower.problem?.code === 'Damaged', SOON);
  writeFileSync(path, content);
  await standby.expectSameKeys();
  expect(follower.problem).toBeNull();
});

test('a stream waits before a format level that the target has not logged', async () => {
  const [source, standby, { chain, tracker }] = await seeded([ALL]);
  const { tail } = chain;
  if (tail === null) throw new Error('no range is stored');
  const entry = { index: tracker.index + 1, term: 1, kind: 0xe0, payload: new Uint8Array(0) };
  await source.archive.createRange({ ...tail, after: tail.last, last: positionOf(entry) }, [
    encodeFrames([entry]),
  ]);
  const { follower } = standby.follow();
  await vi.waitUntil(() => follower.problem?.code === 'FormatLevel', SOON);
  expect(standby.positions['0001'].offset).toBe(tracker.index);
});

test('the source is the only other cluster with its name', async () => {
  const [source] = await seeded([ALL]);
  const find = (targetId: string, clusterId = ''): Promise<unknown> =>
    findArchive(source.archive.store, { clusterName: 'shop', clusterId }, targetId);
  await expect(find('id')).rejects.toMatchObject({ code: 'NoArchive' });
  await (await RecordedCluster.create('other', source.folder)).addShard('0001', ALL);
  expect(await find('other')).toMatchObject({ clusterId: 'id' });
  await expect(find('third')).rejects.toMatchObject({ code: 'Ambiguous' });
  expect(await find('third', 'other')).toMatchObject({ clusterId: 'other' });
});
