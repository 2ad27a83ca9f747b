/** Tests the restore of a backup that was taken while its cluster followed another database. */
import { expect, test } from 'vitest';
import { ByteWriter } from '#base/bytes.ts';
import { initialRecords } from '#storage/following/records.ts';
import { FOLLOWING_LEVEL } from '#storage/following/state.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { SnapshotReader } from '#storage/snapshot/reader.ts';
import { fileOf, HEAD } from '#storage/snapshot/testing/file.ts';
import { Resharder } from './reshard.ts';

test('an ordinary restore drops the following state', () => {
  const head = { ...HEAD, formatLevel: FOLLOWING_LEVEL, following: initialRecords(1, {}) };
  const { keyspace } = new Driver('replica');
  keyspace.following.load(head.following);
  const output = new ByteWriter();
  const shard = { clusterId: 'new', name: '0001', slots: [[0, 16_383]], voters: [] } as const;
  const resharder = new Resharder([{ ...shard, emit: (bytes) => output.raw(bytes) }], [head]);
  const part = resharder.reader();
  part.push(fileOf(keyspace, head));
  part.end();
  resharder.finish();
  const restored = new SnapshotReader(null);
  restored.push(output.written);
  restored.end();
  expect(part.head?.following?.size).toBe(1);
  expect(restored.head).not.toHaveProperty('following');
});
