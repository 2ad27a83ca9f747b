import { expect, test } from 'vitest';
import { parseSchema } from '#engine/search/schema/parse.ts';
import { VectorStore } from '#engine/vectors/store.ts';
import { testPlatform } from '#engine/vectors/testing/platform.ts';
import { Tiered } from '#storage/keyspace/testing/tiered.ts';
import { Indexes } from './indexes.ts';

test('a step of a backfill ends after one document that it had to read from disk', () => {
  const driver = new Tiered('eager');
  for (let i = 0; i < 100; i++) driver.hashSet(`k${i}`, 'n', `${i}`);
  driver.commit();
  driver.spillAll();
  const limits = { residentLimitBytes: 0, resultBytes: 1 << 20 };
  const indexes = new Indexes(driver.keyspace, new VectorStore(testPlatform), limits);
  indexes.define([{ id: 1, schema: parseSchema(['SCHEMA', 'n', 'NUMERIC']) }]);
  const loads = [];
  while (indexes.isBuilding) {
    const before = driver.tier.blockingLoads;
    indexes.work();
    loads.push(driver.tier.blockingLoads - before);
  }
  expect(Math.max(...loads)).toBe(1);
  expect(indexes.get(1)?.statistics().documents).toBe(100);
});
