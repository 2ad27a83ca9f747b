import { expect, test } from 'vitest';
import { parseSchema } from '#engine/search/schema/parse.ts';
import { TestHost } from '#node/session/testing/host.ts';
import { VectorStore } from '#engine/vectors/store.ts';
import { testPlatform } from '#engine/vectors/testing/platform.ts';
import { Indexes } from './indexes.ts';

test('if only one of two indexes fits after a restart, the older one is complete', () => {
  const host = new TestHost();
  const client = host.connect();
  for (let i = 0; i < 3000; i++) client.send('HSET', `k${i}`, 't', `a${i} b${i} c${i}`);
  const limits = { residentLimitBytes: 0, resultBytes: 1 << 20 };
  const indexes = new Indexes(host.keyspace, new VectorStore(testPlatform), limits);
  const schema = parseSchema(['SCHEMA', 't', 'TEXT']);
  const build = (...ids: number[]) => {
    indexes.define(ids.map((id) => ({ id, schema })));
    for (let step = 0; step < 5000; step++) indexes.work();
    return ids.map((id) => indexes.get(id)?.statistics().documents === 3000);
  };
  expect(build(1)).toEqual([true]);
  limits.residentLimitBytes = host.keyspace.memoryBytes + indexes.memoryBytes / 2;
  expect(build(2, 3)).toEqual([true, false]);
});
