/**
 * Starts a new cluster of real processes from an initial snapshot. No member serves clients until every member has the
 * snapshot, and the data then survives kills and the loss of a disk.
 */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { afterAll, expect, test } from 'vitest';
import type { NodeClient } from '#clients/admin/client.ts';
import type { MemberStatus } from '#protocol/admin/wire.ts';
import { LocalCluster } from '#local/cluster.ts';
import { defineClusters } from '#local/definition.ts';
import { parseManifests } from '#local/manifest/manifest.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { fileOf, HEAD } from '#storage/snapshot/testing/file.ts';

const MANIFEST = `
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: again}
spec:
  numReplicasPerShard: 1
  aclName: open-access
  tlsEnabled: false
  clusterMode: false
`;
const KEYS = 3000;
const directory = mkdtempSync(join(tmpdir(), 'holdfast-seed-'));
const [definition] = defineClusters(parseManifests('test', MANIFEST));
const cluster = new LocalCluster({
  definition,
  directory,
  basePort: 0,
  beginsWithInitialSnapshot: true,
  readyWithinMs: 240_000,
});
afterAll(async () => {
  await cluster.stop();
  rmSync(directory, { recursive: true, force: true });
});

function initialSnapshotFor(clusterId: string, voters: readonly string[]): Uint8Array {
  const driver = new Driver('primary');
  for (let i = 0; i < KEYS; i++) driver.set(`key${i}`, `${i}`.repeat(200));
  const membership = { voters, learners: [] };
  const head = { index: 1, term: 1, configIndex: 0, membership, settings: new Uint8Array(0) };
  return fileOf(driver.keyspace, { ...HEAD, clusterId, shard: '0001', ...head });
}

async function statusOf(member: NodeClient): Promise<MemberStatus> {
  for (;;) {
    const status = await member.status().catch(() => null);
    if (status !== null) return status;
    await sleep(50);
  }
}

async function upload(member: NodeClient, seed: Uint8Array): Promise<string> {
  for (let offset = 0; offset < seed.length; offset += 300_001) {
    await member.putInitialSnapshot(offset, seed.subarray(offset, offset + 300_001));
  }
  for (;;) {
    const answer = await member.finishInitialSnapshot(seed.length);
    if ('digest' in answer) return answer.digest;
    await sleep(20);
  }
}

async function expectContent(): Promise<void> {
  for (const { host, port } of cluster.endpoints) {
    const redis = new Redis({ host, port });
    expect(await redis.dbsize()).toBe(KEYS);
    expect(await redis.get('key2999')).toBe('2999'.repeat(200));
    redis.disconnect();
  }
}

test('members start from the uploaded initial snapshot, and the data survives kills and a lost disk', async () => {
  const started = cluster.start();
  while (cluster.members().length < 3) await sleep(20);
  const names = cluster.members().map(({ name }) => name);
  const members = names.map((name) => cluster.clientOf(name));
  const seen = await Promise.all(members.map(statusOf));
  const voters = seen.map(({ memberId }) => memberId);
  const { clusterId } = cluster;
  const seed = initialSnapshotFor(clusterId, voters);

  // A snapshot for other voters or another cluster is refused immediately. Corruption is detected when the damaged
  // bytes arrive.
  const [first] = members;
  const refused = { code: 'BadSeed', status: 400 };
  await expect(
    first.putInitialSnapshot(0, initialSnapshotFor(clusterId, ['x'])),
  ).rejects.toMatchObject(refused);
  await expect(
    first.putInitialSnapshot(0, initialSnapshotFor('other', voters)),
  ).rejects.toMatchObject(refused);
  const damaged = seed.slice();
  damaged[400_000] ^= 1;
  await expect(first.putInitialSnapshot(0, damaged)).rejects.toMatchObject(refused);
  await first.putInitialSnapshot(0, seed.subarray(0, 500_000));
  await expect(first.putInitialSnapshot(7, seed)).rejects.toMatchObject({
    code: 'WrongOffset',
    details: { offset: 500_000 },
  });
  await expect(first.finishInitialSnapshot(500_000)).rejects.toMatchObject(refused);

  const digests = new Set([await upload(members[0], seed), await upload(members[1], seed)]);
  // A kill discards a partial upload but keeps a completed one.
  await members[2].putInitialSnapshot(0, seed.subarray(0, 500_000));
  for (const name of names.slice(1)) cluster.kill(name, 'SIGKILL');
  const missing = members[2].putInitialSnapshot(500_000, seed.subarray(500_000));
  await expect(missing.catch(() => 'gone')).resolves.toBe('gone');
  const held = await statusOf(members[1]);
  expect(held).toMatchObject({ formed: false, seed: { records: KEYS, voters } });
  expect((await statusOf(members[2])).seed).toBeNull();
  digests.add(await upload(members[2], seed));
  expect(digests.size).toBe(1);
  await started;

  await expectContent();
  const [digest] = digests;
  expect(await statusOf(first)).toMatchObject({ seed: null, record: { seed: { digest } } });
  await expect(first.putInitialSnapshot(0, seed)).rejects.toMatchObject({ code: 'AlreadyFormed' });
  for (const name of names) {
    expect(existsSync(join(directory, 'again', name, 'data', 'seed'))).toBe(false);
    cluster.kill(name, 'SIGKILL');
  }
  await cluster.ready();
  await expectContent();

  // A member with an empty disk has no initial snapshot, so it receives a regular snapshot from the leader. A partly
  // deleted data folder counts as an empty disk.
  const lost = names[1];
  rmSync(join(directory, 'again', lost, 'data', 'identity.json'));
  const { memberId } = seen[1];
  const isBack = async (): Promise<boolean> => {
    const status = await statusOf(members[1]);
    return status.memberId !== memberId && status.ready;
  };
  await expect.poll(isBack, { timeout: 120_000, interval: 100 }).toBe(true);
  await cluster.ready();
  await expectContent();
}, 300_000);
