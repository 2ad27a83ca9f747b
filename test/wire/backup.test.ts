/**
 * Tests the admin API that backups use, on real processes: request a checkpoint, then download the snapshot from each
 * member.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { expect, test } from 'vitest';
import type { NodeClient } from '#clients/admin/client.ts';
import { SnapshotReader } from '#storage/snapshot/reader.ts';
import { clusterForTests } from './cluster.ts';

const cluster = clusterForTests(`
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: kept}
spec:
  numReplicasPerShard: 0
  aclName: open-access
  tlsEnabled: false
  clusterMode: false
`);

async function fileThatCovers(member: NodeClient, index: number): Promise<number> {
  for (;;) {
    const found = (await member.snapshots()).files.find((file) => file.index >= index);
    if (found !== undefined) return found.index;
    await sleep(20);
  }
}

test('each member creates a snapshot with all writes that were acknowledged before the checkpoint request', async () => {
  const [{ host, port }] = cluster.endpoints;
  const client = new Redis({ host, port });
  const value = 'x'.repeat(100_000);
  for (let i = 0; i < 100; i++) await client.set(`key${i}`, `${i}${value}`);
  const primary = await cluster.primaryOf('0001');
  const { index } = await cluster.clientOf(primary ?? '').checkpoint();
  const digests = new Set<string>();
  for (const { name } of cluster.members()) {
    const member = cluster.clientOf(name);
    const covering = await fileThatCovers(member, index);
    const file = (await member.snapshots()).files.find((candidate) => candidate.index === covering);
    const sizeBytes = file?.sizeBytes ?? 0;
    const reader = new SnapshotReader(null);
    for (let offset = 0; offset < sizeBytes;) {
      const piece = await member.snapshotPiece(covering, offset, 3_000_001);
      expect(piece.length).toBe(Math.min(3_000_001, sizeBytes - offset));
      reader.push(piece);
      offset += piece.length;
    }
    const { records, digest } = reader.end();
    expect(records).toBe(100);
    digests.add(digest);
    expect((await member.snapshotPiece(covering, sizeBytes, 10)).length).toBe(0);
    await expect(member.snapshotPiece(1, 0, 10)).rejects.toMatchObject({ code: 'SnapshotGone' });
  }
  for (const { name } of cluster.members().filter((member) => member.name !== primary)) {
    const refused = { code: 'NotPrimary', status: 409 };
    await expect(cluster.clientOf(name).checkpoint()).rejects.toMatchObject(refused);
  }
  expect(digests.size).toBe(1);
  client.disconnect();
}, 60_000);
