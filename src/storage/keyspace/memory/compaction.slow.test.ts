/** Tests that the memory of a full keyspace stays within its budget while the sizes of its values change. */
import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';

const KIB = 1024;
const MIB = 1024 * KIB;
const LIMIT_BYTES = 100 * MIB;
const VALUE = new Uint8Array(4 * MIB);

/** A cache that writes as a member does: it evicts first, and waits for urgent compaction. */
class Cache extends Driver {
  urgentSlices = 0;
  #keys = 0;

  constructor() {
    super('primary');
    this.keyspace.limitBytes = LIMIT_BYTES;
    const rules = { samples: 5, logFactor: 10, decayMinutes: 1 };
    this.keyspace.eviction.rules = { policy: 'allkeys-random', ...rules };
  }

  write(bytes: number): void {
    const { keyspace } = this;
    keyspace.evictSlice(LIMIT_BYTES - keyspace.strandedBytes, Infinity);
    const key = Buffer.from(`k${this.#keys++}`);
    keyspace.setString(key, 0, key.length, VALUE, 0, bytes, 0);
    keyspace.effects.clear();
    keyspace.committed(keyspace.openBatch++);
    while (keyspace.freeSlice(2000));
    for (; keyspace.needsCompaction; this.urgentSlices++) keyspace.compactSlice(2000);
  }
}

test('evicting small values for larger ones does not keep the memory of both', () => {
  const cache = new Cache();
  for (let count = 0; count < 60_000; count++) cache.write(2 * KIB);
  expect(cache.urgentSlices).toBe(0);
  let peakBytes = 0;
  for (let count = 0; count < 3000; count++) {
    cache.write(50_000);
    peakBytes = Math.max(peakBytes, cache.keyspace.residentBytes);
  }
  expect(peakBytes).toBeLessThan(LIMIT_BYTES + 48 * MIB);
  expect(cache.keyspace.memoryBytes).toBeGreaterThan(0.9 * LIMIT_BYTES);
});

test('large values of many sizes do not keep a chunk for each size', () => {
  const cache = new Cache();
  const random = new Prng(1);
  let peakBytes = 0;
  for (let phase = 0; phase < 30; phase++) {
    const bytes = Math.floor(270 * KIB * 1.09 ** random.below(31));
    for (let written = 0; written < 20 * MIB; written += bytes) cache.write(bytes);
    peakBytes = Math.max(peakBytes, cache.keyspace.residentBytes);
  }
  expect(peakBytes).toBeLessThan(LIMIT_BYTES + 56 * MIB);
  expect(cache.keyspace.memoryBytes).toBeGreaterThan(0.7 * LIMIT_BYTES);
});

test('deletions that outpace compaction do not lower the limit on keys', () => {
  const cache = new Cache();
  const { keyspace } = cache;
  const count = 48_000;
  for (let at = 0; at < count; at++) cache.write(2000);
  for (let round = 0; round < 16; round++) {
    for (let at = round; at < count; at += 20) cache.delete(`k${at}`);
    keyspace.committed(keyspace.openBatch++);
    while (keyspace.freeSlice(2000));
    keyspace.compactSlice(count);
    expect(keyspace.strandedBytes).toBe(0);
  }
});

test('uncommitted deletions that block compaction do not lower the limit on keys', () => {
  const cache = new Cache();
  const { keyspace } = cache;
  const count = 3600;
  keyspace.limitBytes = 0;
  keyspace.eviction.rules = { policy: 'noeviction', samples: 5, logFactor: 10, decayMinutes: 1 };
  for (let at = 0; at < count; at++) cache.write(50_000);
  for (let at = 0; at < count; at++) if (at % 8 !== 0) cache.delete(`k${at}`);
  keyspace.committed(keyspace.openBatch++);
  for (let at = 0; at < count; at += 8) cache.delete(`k${at}`);
  cache.set('kept', 'value');
  while (keyspace.freeSlice(2000));
  keyspace.limitBytes = LIMIT_BYTES;
  expect(keyspace.needsCompaction).toBe(true);
  while (keyspace.needsCompaction) keyspace.compactSlice(2000);
  expect(keyspace.residentBytes).toBeGreaterThan(1.5 * LIMIT_BYTES);
  expect(keyspace.strandedBytes).toBe(0);
});
