import { expect, test } from 'vitest';
import { fromLatin1 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { MAX_CHUNKS } from '#storage/data/address.ts';
import { Arena, LARGEST_ORDINARY_BYTES } from '#storage/data/arena.ts';
import { Store } from '#storage/keyspace/store.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { RandomChanges } from '#storage/keyspace/testing/random-changes.ts';
import { Watches } from '#storage/keyspace/watches.ts';

/** Commits all changes so far. */
function commit({ keyspace }: Driver): void {
  const batch = keyspace.openBatch;
  keyspace.effects.clear();
  keyspace.openBatch = batch + 1;
  keyspace.committed(batch);
}

test.for([false, true])('compaction waits after an export unless the arena grows: %s', (grows) => {
  const driver = new Driver('primary');
  const { keyspace } = driver;
  const text = 'v'.repeat(8000);
  for (let i = 0; i < 12_000; i++) {
    driver.set(`k${i}`, text);
    commit(driver);
  }
  const fullBytes = keyspace.reservedBytes;
  keyspace.dropSlots(0, 12_000);
  while (keyspace.freeSlice(100_000));
  if (grows) driver.set('large', 'v'.repeat(LARGEST_ORDINARY_BYTES));
  commit(driver);
  for (let slice = 0; slice < 20; slice++) keyspace.compactSlice(100_000);
  expect(keyspace.reservedBytes < fullBytes).toBe(grows);
  while (keyspace.compactSlice(100_000));
  expect(keyspace.reservedBytes).toBeLessThan(fullBytes);
});

test('compaction releases fragmented memory and changes no data', () => {
  const seed = 5;
  const random = new Prng(seed);
  const driver = new Driver('primary');
  const { keyspace } = driver;
  const text = 'v'.repeat(2000);
  for (let i = 0; i < 80_000; i++) {
    driver.set(`k${i}`, text.slice(0, 800 + random.below(1000)), i % 3 === 0 ? 2_000_000 + i : 0);
    if (i % 1000 === 0) commit(driver);
  }
  for (let i = 0; i < 20_000; i++) {
    driver.hashSet('h', `f${i}`, text.slice(0, random.below(100)));
    driver.push('l', false, text.slice(0, random.below(100)));
    driver.sortedSetAdd('z', i, `member ${i}`);
  }
  for (let i = 0; i < 80_000; i++) if (random.chance(0.85)) driver.delete(`k${i}`);
  commit(driver);
  const digest = keyspace.digest();
  const { memoryBytes } = keyspace;
  expect(keyspace.reservedBytes).toBeGreaterThan(memoryBytes * 2.5);
  for (let changes = 0; keyspace.compactSlice(500); changes++) {
    // Commands run between the slices.
    driver.set(`new ${changes % 10}`, text);
    driver.delete(`new ${(changes + 5) % 10}`);
    commit(driver);
    keyspace.freeSlice(100);
  }
  for (let i = 0; i < 10; i++) driver.delete(`new ${i}`);
  commit(driver);
  keyspace.digest();
  expect(keyspace.reservedBytes).toBeLessThan(memoryBytes * 1.5 + 40_000_000);
  expect(keyspace.digest()).toBe(digest);
  keyspace.nowMs = 2_030_000;
  while (keyspace.expireSlice(100) > 0);
  expect(keyspace.size).toBe([...driver.describeAll()].length);
});

/** A set, a hash, a sorted set and a list of 10 000 elements each. */
function addLarge(driver: Driver): void {
  for (let i = 0; i < 10_000; i++) {
    driver.setAdd('set', `m${i}`);
    driver.hashSet('hash', `f${i}`, 'v');
    driver.sortedSetAdd('zset', i, `m${i}`);
    driver.push('list', true, `e${i}`);
  }
}

test('a large collection that is deleted counts as free at once and is freed in slices', () => {
  const driver = new Driver('replica');
  const { keyspace } = driver;
  for (let i = 0; i < 50; i++) driver.setAdd('small', `m${i}`);
  const small = keyspace.memoryBytes;
  expect(small).toBeGreaterThan(0);
  driver.delete('small');
  expect(keyspace.memoryBytes).toBe(0);
  addLarge(driver);
  const large = keyspace.memoryBytes;
  for (const key of ['set', 'hash', 'zset', 'list']) driver.delete(key);
  expect(keyspace.size).toBe(0);
  driver.set('k', 'v');
  let slices = 0;
  do expect(keyspace.memoryBytes).toBeLessThan(large / 20);
  while (keyspace.freeSlice(500) && ++slices);
  expect(slices).toBeGreaterThan(40);
  driver.delete('k');
  expect(keyspace.memoryBytes).toBe(0);
});

test('deleted or replaced data counts as free before it is committed', () => {
  const driver = new Driver('primary');
  const { keyspace } = driver;
  const value = 'v'.repeat(100_000);
  driver.set('kept', value);
  const one = keyspace.memoryBytes;
  addLarge(driver);
  for (let i = 0; i < 20; i++) driver.set(`k${i}`, value);
  commit(driver);
  for (let i = 0; i < 10; i++) driver.set(`k${i}`, 'small');
  for (let i = 10; i < 20; i++) driver.delete(`k${i}`);
  for (const key of ['set', 'hash', 'zset', 'list']) driver.delete(key);
  expect(keyspace.memoryBytes).toBeLessThan(one * 2);
  expect(keyspace.undo(keyspace.openBatch - 1)).toBe(true);
  expect(keyspace.memoryBytes).toBeGreaterThan(one * 20);
});

test('at the limit, writers free deleted data themselves', () => {
  const driver = new Driver('primary');
  const { keyspace } = driver;
  driver.set('kept', 'v');
  addLarge(driver);
  const limit = keyspace.memoryBytes;
  for (const round of [1, 2, 3]) {
    for (const key of ['set', 'hash', 'zset', 'list']) driver.delete(key);
    commit(driver);
    expect(keyspace.isWithin(limit)).toBe(true);
    // Only `isWithin` frees memory here.
    for (let i = 0; i < 1000; i++) {
      driver.set(`${round}:${i}`, 'v'.repeat(500));
      commit(driver);
      expect(keyspace.isWithin(limit)).toBe(true);
    }
    for (let i = 0; i < 1000; i++) driver.delete(`${round}:${i}`);
    addLarge(driver);
    commit(driver);
  }
  driver.set('more', 'v'.repeat(100_000));
  expect(keyspace.isWithin(limit)).toBe(false);
});

test('writes are allowed immediately, however much deleted data is not freed yet', () => {
  const driver = new Driver('primary', [1, 2], null);
  const { keyspace } = driver;
  driver.set('kept', 'v');
  addLarge(driver);
  const limit = keyspace.memoryBytes;
  for (let round = 0; round < 3; round++) {
    for (const key of ['set', 'hash', 'zset', 'list']) driver.delete(key);
    commit(driver);
    addLarge(driver);
  }
  expect(keyspace.heldBytes).toBeGreaterThan(limit * 3);
  expect(keyspace.isWithin(limit * 1.1)).toBe(true);
  expect(keyspace.heldBytes).toBeLessThan(limit * 1.5);
});

test('flushed keys count as free immediately, and all their memory is eventually freed', () => {
  const driver = new Driver('primary');
  const { keyspace } = driver;
  const changes = new RandomChanges(driver, new Prng(9), {
    keys: 2000,
    elements: 500,
    drops: false,
  });
  for (let i = 0; i < 20_000; i++) changes.change();
  commit(driver);
  const held = keyspace.memoryBytes;
  keyspace.flushAll();
  expect(keyspace.memoryBytes).toBeLessThan(held / 10);
  driver.set('k', 'v');
  commit(driver);
  let slices = 0;
  while (keyspace.freeSlice(100)) slices++;
  expect(slices).toBeGreaterThan(10);
  expect(driver.get('k')).toBe('v');
  driver.delete('k');
  commit(driver);
  expect(keyspace.memoryBytes).toBe(0);
});

test('a string that grows piece by piece is copied a bounded number of times', () => {
  const driver = new Driver('replica');
  const { keyspace } = driver;
  const piece = 'x'.repeat(100);
  let moves = 0;
  let found = 0;
  for (let i = 0; i < 60_000; i++) {
    driver.overwrite('k', i * 100, piece);
    keyspace.peek(fromLatin1('k'), 0, 1);
    if (keyspace.found !== found) moves++;
    found = keyspace.found;
  }
  expect(moves).toBeLessThan(40);
  expect(driver.get('k')).toBe('x'.repeat(6_000_000));
  driver.delete('k');
  expect(keyspace.memoryBytes).toBe(0);
});

test('encoding names match Redis 7.2, and only lists return to a smaller encoding', () => {
  const driver = new Driver('primary');
  const { keyspace } = driver;
  const names: string[] = [];
  const note = (key: string): number => names.push(driver.encodingOf(key));
  for (const value of ['12', '-0', '9223372036854775807', '9223372036854775808', 'x'.repeat(44)]) {
    driver.set('s', value);
    note('s');
  }
  driver.overwrite('s', 1, 'y');
  note('s');
  expect(names.splice(0)).toEqual(['int', 'embstr', 'int', 'embstr', 'embstr', 'raw']);
  for (let i = 0; i < 512; i++) driver.setAdd('ints', String(i));
  note('ints');
  driver.setAdd('ints', '512');
  note('ints');
  driver.setRemove('ints', '512');
  note('ints');
  for (let i = 0; i < 127; i++) driver.setAdd('mixed', String(i));
  driver.setAdd('mixed', 'a');
  note('mixed');
  driver.setAdd('mixed', 'b');
  note('mixed');
  expect(names.splice(0)).toEqual(['intset', 'hashtable', 'hashtable', 'listpack', 'hashtable']);
  for (let i = 0; i < 128; i++) driver.sortedSetAdd('z', i, `m${i}`);
  note('z');
  driver.sortedSetAdd('z', 1, 'x'.repeat(65));
  note('z');
  driver.push('l', true, 'x'.repeat(4000));
  note('l');
  driver.push('l', true, 'x'.repeat(4190));
  note('l');
  driver.pop('l', true);
  note('l');
  keyspace.limits.listMaxListpackSize = 3;
  for (let i = 0; i < 3; i++) driver.push('l', true, 'x');
  note('l');
  expect(names).toEqual(['listpack', 'skiplist', 'listpack', 'quicklist', 'listpack', 'quicklist']);
});

test('writes are refused before the arena runs out of addresses, regardless of maxmemory', () => {
  const { arena, memory } = new Store([1, 2], new Watches(), new Arena(MAX_CHUNKS - 2047));
  const blocks: number[] = [];
  // The system does not back memory that is never touched.
  while (memory.isWithin(Infinity)) blocks.push(arena.alloc(LARGEST_ORDINARY_BYTES + 1));
  expect(blocks.length).toBeGreaterThan(1700);
  for (let more = 0; more < 256; more++) blocks.push(arena.alloc(LARGEST_ORDINARY_BYTES + 1));
  for (const block of blocks) arena.free(block);
  expect(memory.isWithin(Infinity)).toBe(true);
});

test('a limit of 1 refuses writes even in an empty keyspace', () => {
  const { keyspace } = new Driver('primary', [1, 2], null);
  expect([keyspace.isWithin(1), keyspace.isWithin(100_000)]).toEqual([false, true]);
});
