/** Tests how local mode runs a following cluster: the control plane, restarts, and requests from the CLI. */
import { existsSync, globSync } from 'node:fs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { parseManifest } from '#api/schema/parse.ts';
import type { LocalCluster } from '#local/cluster.ts';
import { LocalControlPlane } from '#local/control-plane/control-plane.ts';
import { clusterFiles, readText, writeFile } from '#local/files.ts';
import { readFollowRecord } from '#local/following/record.ts';
import { startSource } from '../conformance/redis-sources.ts';
import {
  call,
  clusterObject,
  dataFolder,
  holdfast,
  IS_FULL,
  localCluster,
  PASSWORD,
  PATIENTLY,
  SECRET,
} from './follow-redis/target.ts';

const SLOW = { timeout: 300_000 };

async function redisWithCounter() {
  const source = await startSource({ password: PASSWORD });
  onTestFinished(() => source.stop());
  const [redis] = source.primaries;
  await redis.client.call('INCR', 'n');
  const follow = { redis: { host: '127.0.0.1', port: redis.port, secretName: 'source' } };
  return { redis, spec: { clusterMode: false, follow, storage: { reclaimPolicy: 'Delete' } } };
}

function increment({ endpoints }: LocalCluster): Promise<string> {
  return call(endpoints[0].port, 'INCR', 'n');
}

test('a manifest without the Secret of its source is refused', () => {
  const follow = { redis: { host: '127.0.0.1', secretName: 'absent' } };
  expect(() => localCluster(dataFolder(), 'shop', { follow })).toThrow(
    'follow.redis.secretName: Secret absent is not in the manifests',
  );
});

test(
  'the control plane reports the preflight check, applies a corrected Secret, and cleans up',
  SLOW,
  async () => {
    const { redis, spec } = await redisWithCounter();
    const directory = dataFolder();
    const files = clusterFiles(directory, 'shop');
    const plane = await LocalControlPlane.open({ directory, basePort: 0 });
    onTestFinished(() => plane.stop(), PATIENTLY.timeout);
    const shop = () => plane.store.find('MemoryCluster', 'shop');
    const untilStatus = (status: object): Promise<void> =>
      vi.waitFor(
        () => expect(parseManifest('MemoryCluster', shop())).toMatchObject({ value: { status } }),
        PATIENTLY,
      );

    await plane.store.create({ ...SECRET, stringData: { password: 'wrong' } });
    await plane.store.create(clusterObject('shop', spec));
    await untilStatus({ follow: { phase: 'checking', findings: [{ severity: 'error' }] } });
    await plane.store.merge('Secret', 'default', 'source', { stringData: SECRET.stringData });
    await untilStatus({ phase: 'available', follow: { phase: 'following' } });
    // The phase changes when the shards serve. The replicator may still be retrying then, and `status` exits with 1.
    await expect
      .poll(() => holdfast(directory, 'status', 'shop'), PATIENTLY)
      .toContain('following, read-only');

    await redis.stop();
    expect(await holdfast(directory, 'promote', 'shop', '--force', '--yes')).toMatch(
      /since .* may be missing/,
    );
    await untilStatus({ follow: { phase: 'promoted', promotion: { forced: true } } });
    expect(await call(shop()?.status?.endpoint?.port ?? 0, 'INCR', 'n')).toBe(':2\r\n');
    const { spool, secret, log, config, record } = files.replicator;
    await vi.waitUntil(() => !existsSync(spool) && !existsSync(secret), PATIENTLY);
    expect([log, config, record].map(readText).join()).not.toContain(PASSWORD);

    await plane.store.delete('MemoryCluster', 'default', 'shop');
    await vi.waitUntil(() => shop() === undefined, PATIENTLY);
    expect(globSync(`${files.root}/**`)).toEqual([]);
  },
);

test(
  'a cluster that restarts without its source is never reported as replicating',
  SLOW,
  async () => {
    const { redis, spec } = await redisWithCounter();
    const directory = dataFolder();
    const first = localCluster(directory, 'shop', spec);
    await first.start();
    await vi.waitUntil(() => first.following.condition?.reason === 'Replicating', PATIENTLY);
    await first.stop();
    await redis.stop();
    const second = localCluster(directory, 'shop', spec);
    await second.start();
    // The control plane writes this file, and without it `status` would fail for another reason.
    do {
      writeFile(clusterFiles(directory, 'shop').problems, '[]');
      await expect(holdfast(directory, 'status', 'shop')).rejects.toMatchObject({
        cause: { code: 1 },
      });
    } while (second.following.condition?.reason === 'Replicating');
  },
);

test.runIf(IS_FULL)('a migration continues after a restart in each phase', SLOW, async () => {
  const { redis, spec } = await redisWithCounter();
  const directory = dataFolder();
  const files = clusterFiles(directory, 'shop');
  const runUntil = async (
    phase: string,
    check?: (shop: LocalCluster) => Promise<void>,
  ): Promise<void> => {
    const shop = localCluster(directory, 'shop', spec);
    const starting = shop.start();
    if (check !== undefined) await starting;
    await vi.waitUntil(
      () => shop.following.condition !== null && shop.following.status?.phase === phase,
      PATIENTLY,
    );
    await check?.(shop);
    await shop.stop();
    await starting;
  };
  for (const phase of ['checking', 'copying', 'following']) await runUntil(phase);
  await expect(holdfast(directory, 'promote', 'shop', '--yes')).rejects.toThrow(
    'shop is not running',
  );

  await redis.client.call('INCR', 'n');
  writeFile(
    files.replicator.request,
    JSON.stringify({ name: 'promote', argument: 'force', token: 'old', standby: null }),
  );
  await runUntil('following', async (shop) => {
    await expect
      .poll(() => call(shop.endpoints[0].port, 'GET', 'n'), PATIENTLY)
      .toBe('$1\r\n2\r\n');
    expect(await increment(shop)).toMatch(/^-READONLY/);
  });

  const record = readFollowRecord(files);
  writeFile(
    files.replicator.record,
    JSON.stringify({ ...record, status: { ...record.status, phase: 'promoting' } }),
  );
  for (const reply of [':3\r\n', ':4\r\n']) {
    await runUntil('promoted', async (shop) => {
      expect(await increment(shop)).toBe(reply);
      expect(shop.following.pid).toBeNull();
    });
  }
});

test.runIf(IS_FULL)(
  'a switchover survives a restart of the demoted cluster, and can be reversed',
  SLOW,
  async () => {
    const directory = dataFolder();
    const start = async (name: string, spec = {}): Promise<LocalCluster> => {
      const cluster = localCluster(directory, name, {
        ...spec,
        pointInTimeRecovery: { retentionDays: 1, intervalSeconds: 1 },
      });
      await cluster.start();
      await vi.waitUntil(() => cluster.archiving.health()?.condition.status === 'True', PATIENTLY);
      return cluster;
    };
    const first = await start('east');
    const west = await start('west', { follow: { archive: { clusterName: 'east' } } });
    expect(await increment(first)).toBe(':1\r\n');
    await expect(holdfast(directory, 'demote', 'east', '--to', '../west', '--yes')).rejects.toThrow(
      'clusterName',
    );
    await holdfast(directory, 'demote', 'east', '--to', 'west', '--yes');
    await first.stop();
    const east = await start('east');
    expect(await increment(east)).toMatch(/^-READONLY/);
    await holdfast(directory, 'promote', 'west', '--yes');
    expect(await increment(west)).toBe(':2\r\n');

    await vi.waitUntil(() => east.following.status?.phase === 'following', PATIENTLY);
    await holdfast(directory, 'demote', 'west', '--yes');
    await holdfast(directory, 'promote', 'east', '--yes');
    expect(await increment(east)).toBe(':3\r\n');
  },
);
