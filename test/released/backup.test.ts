/**
 * Tests that a backup written by a released version verifies and restores completely, here from two shards into one.
 */
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import type { Access, Report } from '#protocol/backup/task.ts';
import { run } from '#backup/job/run-task.ts';
import { LocalCluster } from '#local/cluster.ts';
import { defineClusters } from '#local/definition.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import { temporaryFolder, unpack } from './unpack.ts';

const MANIFEST = 'old/3feb4569-5f96-4ee8-82f7-b2b1529a39eb/released.json';
const CLUSTER = `
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: restored}
spec: {numShards: 1, numReplicasPerShard: 0, aclName: open-access, tlsEnabled: false}
`;

test('a backup written by d464de7 verifies and restores', { timeout: 180_000 }, async () => {
  const path = unpack('d464de7-backup');
  const access: Access = { store: { kind: 'folder', path }, encryptionKeyFile: '' };
  const reports: Report[] = [];
  const report = (one: Report): void => void reports.push(one);
  await run({ ...access, task: 'verify', manifest: MANIFEST }, report);
  expect(reports.at(-1)).toMatchObject({ type: 'verified', records: 25 });

  const target = {
    clusterMode: true,
    maxmemoryBytes: 1 << 26,
    expiry: 'keep',
    nowMs: Date.now(),
  } as const;
  const cluster = new LocalCluster({
    definition: defineClusters(parseManifests('test', CLUSTER))[0],
    directory: temporaryFolder(),
    basePort: 0,
    bringContent: (cluster) =>
      run({ ...access, ...target, task: 'restore', manifest: MANIFEST, cluster }, report),
  });
  onTestFinished(() => cluster.stop());
  await cluster.start();
  const [{ host, port }] = cluster.endpoints;
  const redis = new Redis({ host, port });
  onTestFinished(() => redis.disconnect());
  expect(await redis.dbsize()).toBe(25);
  for (let i = 1; i <= 20; i++) expect(await redis.get(`string:${i}`)).toBe(`v${i}`);
  expect(await redis.pexpiretime('string:1')).toBe(4_102_444_800_000);
  expect(await redis.hgetall('hash')).toEqual({ one: '1', two: '2' });
  expect(await redis.lrange('list', 0, -1)).toEqual(['a', 'b', 'c']);
  expect(await redis.smembers('set')).toEqual(['x']);
  expect(await redis.zscore('sorted', 'high')).toBe('2.5');
  expect(await redis.xreadgroup('GROUP', 'group', 'c', 'STREAMS', 'stream', '>')).toEqual([
    ['stream', [['1-1', ['f', 'v']]]],
  ]);
});
