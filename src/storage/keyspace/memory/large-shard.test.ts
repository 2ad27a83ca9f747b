/** Tests the limits that only a very large keyspace reaches, without the memory for one. */
import { expect, test } from 'vitest';
import { MAX_CHUNKS } from '#storage/data/address.ts';
import { Arena } from '#storage/data/arena.ts';
import { Keyspace } from '#storage/keyspace/keyspace.ts';
import { MAX_KEYS } from './memory-use.ts';

const MIB = 2 ** 20;
const GIB = 2 ** 30;

class InflatedKeyspace extends Keyspace {
  /** Counts keys that do not exist. */
  inflateTo(size: number): void {
    this.store.index.size = size;
  }
}

function set(keyspace: Keyspace, name: number, value: Uint8Array): void {
  keyspace.beginCommand();
  keyspace.setString(Uint8Array.of(name), 0, 1, value, 0, value.length, 0);
}

function replicaWith(maxmemoryBytes: number, arena = new Arena()): Keyspace {
  const keyspace = new Keyspace({ hashSeed: [1, 2], maxmemoryBytes, arena });
  keyspace.role = 'replica';
  keyspace.recording = false;
  return keyspace;
}

test('a shard with 2^30 keys refuses writes until a key is deleted or evicted', () => {
  const keyspace = new InflatedKeyspace({ hashSeed: [1, 2] });
  for (let name = 0; name < 10; name++) set(keyspace, name, Uint8Array.of(1));
  keyspace.inflateTo(MAX_KEYS - 1);
  expect(keyspace.isWithin(Infinity)).toBe(true);
  set(keyspace, 10, Uint8Array.of(1));
  expect([keyspace.isWithin(Infinity), keyspace.evictFor(Infinity)]).toEqual([false, false]);
  keyspace.delete(Uint8Array.of(10), 0, 1);
  expect(keyspace.isWithin(Infinity)).toBe(true);

  set(keyspace, 10, Uint8Array.of(1));
  keyspace.eviction.rules = { policy: 'allkeys-lru', samples: 5, logFactor: 10, decayMinutes: 1 };
  expect([keyspace.evictFor(Infinity), keyspace.isWithin(Infinity)]).toEqual([true, true]);
  expect(keyspace.statistics.evicted).toBe(1);
});

test('above 6 GiB, a large value uses up no more addresses than its size', () => {
  const value = new Uint8Array(4 * MIB);
  const acceptedWith = (maxmemoryBytes: number): number => {
    // The keyspace keeps 288 chunks in reserve.
    const keyspace = replicaWith(maxmemoryBytes, new Arena(MAX_CHUNKS - 288 - 4));
    let count = 0;
    while (keyspace.isWithin(Infinity)) set(keyspace, count++, value);
    return count;
  };
  expect([6 * GIB, 7 * GIB, 0].map(acceptedWith)).toEqual([3, 9, 9]);
});

test('compaction moves one large value in each slice, and returns the memory', () => {
  const keyspace = replicaWith(7 * GIB);
  const value = new Uint8Array(4 * MIB);
  for (let name = 0; name < 24; name++) set(keyspace, name, value.fill(name, -100));
  for (let name = 0; name < 24; name++)
    if (name % 4 !== 3) keyspace.delete(Uint8Array.of(name), 0, 1);
  const { reservedBytes } = keyspace;
  for (let moves = 0; keyspace.compactSlice(100_000); moves = keyspace.compactionMoves) {
    expect(keyspace.compactionMoves - moves).toBeLessThanOrEqual(1);
  }
  expect(keyspace.reservedBytes).toBeLessThanOrEqual(reservedBytes - 64 * MIB);
  const expected = replicaWith(GIB);
  for (let name = 3; name < 24; name += 4) set(expected, name, value.fill(name, -100));
  expect(keyspace.digest()).toBe(expected.digest());
});

test('a cache evicts keys if fragmentation uses up the addresses before maxmemory', () => {
  const arena = new Arena(MAX_CHUNKS - 288 - 6);
  const keyspace = new Keyspace({ hashSeed: [1, 2], arena });
  keyspace.recording = false;
  keyspace.eviction.rules = { policy: 'allkeys-lru', samples: 5, logFactor: 10, decayMinutes: 1 };
  // Four of these fill only 13 MiB of a chunk.
  const value = new Uint8Array(3 * MIB);
  const chunksLeft = Array.from({ length: 60 }, (_, name) => {
    expect(keyspace.isWithin(Infinity) || keyspace.evictFor(Infinity)).toBe(true);
    set(keyspace, name, value);
    return arena.chunksLeft;
  });
  expect(keyspace.statistics.evicted).toBeGreaterThan(20);
  expect(chunksLeft[59]).toBe(chunksLeft[40]);
});

test('compaction tolerates less unused memory when addresses are short', () => {
  const compactsWith = (chunks: number): boolean => {
    const arena = new Arena(MAX_CHUNKS - chunks);
    const keyspace = replicaWith(7 * GIB, arena);
    const blocks = Array.from({ length: 200 }, () => arena.alloc(MIB));
    for (const block of blocks.filter((_, i) => i % 5 === 0)) arena.free(block);
    return keyspace.compactSlice(1);
  };
  expect([1000, 300].map(compactsWith)).toEqual([false, true]);
});
