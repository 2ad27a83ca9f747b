/** Tests the change feed on real processes. */
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { FeedReader } from '#clients/admin/feed-reader.ts';
import { FrameCursor } from '#storage/feed/frames.ts';
import { KIND_SETTINGS } from '#storage/feed/payload.ts';
import { ORIGIN } from '#storage/feed/position.ts';
import { ShardTracker } from '#storage/feed/shard-tracker.ts';
import { Keyspace } from '#storage/keyspace/keyspace.ts';
import { clusterForTests } from './cluster.ts';

const cluster = clusterForTests(
  `
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: feed}
spec:
  numReplicasPerShard: 0
  aclName: open-access
  tlsEnabled: false
  clusterMode: false
  parameters: {log-retention-bytes: '100000000'}
`,
  { segmentBytes: 10 << 20 },
);

/** Applies the feed up to `lastIndex` to an empty keyspace, and returns its digest. */
async function replay(reader: FeedReader, lastIndex: number): Promise<string> {
  const keyspace = new Keyspace({ hashSeed: [1, 2] });
  keyspace.role = 'replica';
  keyspace.recording = false;
  const tracker = new ShardTracker({
    sink: {
      effects: (...range) => keyspace.apply(...range),
      skipped: (reason) => expect.fail(reason),
    },
  });
  for (let after = ORIGIN; after.index < lastIndex;) {
    const result = await reader.read(after);
    if (result.kind !== 'entries') throw new Error(result.message);
    for (const cursor = new FrameCursor(result.frames); cursor.next();) {
      expect(cursor.kind === KIND_SETTINGS && cursor.payload.length > 0).toBe(false);
      tracker.apply(cursor);
    }
    after = result.last;
  }
  return keyspace.digest();
}

test('a reader rebuilds the keyspace from compacted log, with entries larger than a page', async () => {
  const [{ host, port }] = cluster.endpoints;
  const client = new Redis({ host, port });
  onTestFinished(() => client.disconnect());
  const primary = cluster.clientOf((await cluster.primaryOf('0001')) ?? '');
  for (let round = 0; round < 3; round++) {
    await client.set('large', String(round).repeat(5 << 20));
    for (let i = 0; i < 20; i++) await client.rpush('list', i);
    const { index } = await primary.checkpoint();
    await expect
      .poll(async () => (await primary.snapshots(index)).files.at(-1)?.index)
      .toBeGreaterThan(index);
  }
  const { index, digest } = await primary.digest();
  const all = cluster.members().map(({ name }) => cluster.clientOf(name));
  for (const members of [all, [primary]]) {
    const reader = new FeedReader({ shard: '0001', members: () => members });
    expect(await replay(reader, index)).toBe(digest);
  }
  expect(await primary.readLog(2 ** 40, 1)).toMatchObject({ previous: null });
  await expect(primary.readLog(-1, 1)).rejects.toMatchObject({ code: 'BadRequest' });
});
