/** Tests backups that read a snapshot while a member creates it, and restarts that verify it while loading. */
import { closeSync, mkdtempSync, openSync, readdirSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { Redis } from 'ioredis';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { Access, BackupTask, Report, ShardAccess } from '#protocol/backup/task.ts';
import { backUp } from '#backup/job/backup.ts';
import { clientsOf } from '#backup/job/members.ts';
import type { SourceClient } from '#backup/job/shard-source.ts';
import { lastReport } from '#backup/job/testing/made-backup.ts';
import { openStore } from '#backup/store/open.ts';
import { clusterForTests } from '../wire/cluster.ts';

const KEYS = 3000;
const VALUE_BYTES = 16_000;
const POLLING = { timeout: 60_000, interval: 100 };

const folder = mkdtempSync(join(tmpdir(), 'holdfast-streaming-'));
const access: Access = { store: { kind: 'folder', path: folder }, encryptionKeyFile: '' };
afterAll(() => rmSync(folder, { recursive: true }));

const cluster = clusterForTests(`
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: shop}
spec: {numReplicasPerShard: 1, aclName: open-access, tlsEnabled: false, clusterMode: false}
`);

async function dataMember(role: 'primary' | 'replica') {
  await cluster.ready();
  const primary = await cluster.primaryOf('0001');
  const found = cluster
    .members()
    .find(({ name, kind }) => kind === 'data' && (name === primary) === (role === 'primary'));
  if (found === undefined) throw new Error(`there is no ${role}`);
  return found;
}

beforeAll(async () => {
  const client = new Redis({ port: (await dataMember('primary')).ports.client });
  const value = (i: number) => String(i).padEnd(VALUE_BYTES, '.');
  await Promise.all(Array.from({ length: KEYS }, (_, i) => client.set(`key${i}`, value(i))));
  client.disconnect();
}, 120_000);

/**
 * Takes a backup, and calls `interfere` when the job first reads from a member that is creating its snapshot. Returns
 * the roles of the members that served whole chunks, and whether it was called.
 */
async function backupOnce(name: string, interfere: () => void) {
  const source = cluster.backupSource;
  if (source === null) throw new Error('the cluster is not formed');
  const task: BackupTask = { ...access, ...source, task: 'backup', backup: name, source: 'manual' };
  const { digest } = await cluster.clientOf((await dataMember('primary')).name).digest();
  const roles = new Set<string>();
  let hasInterfered = false;
  const watched = (client: SourceClient): SourceClient => {
    const seen = { role: '', isRunning: false };
    return {
      status: async () => {
        const status = await client.status();
        seen.role = status.role;
        return status;
      },
      snapshots: async (index) => {
        const list = await client.snapshots(index);
        seen.isRunning = list.running !== undefined;
        return list;
      },
      snapshotPiece: (index, offset, maxBytes, into) => {
        if (maxBytes === 1 << 20) roles.add(seen.role);
        if (maxBytes === 1 << 20 && seen.isRunning && !hasInterfered) {
          hasInterfered = true;
          interfere();
        }
        return client.snapshotPiece(index, offset, maxBytes, into);
      },
      checkpoint: () => client.checkpoint(),
      close: () => client.close(),
    };
  };
  const open = (shard: ShardAccess) => clientsOf(task.cluster, shard).map(watched);
  const reports: Report[] = [];
  await backUp(task, await openStore(access), (report) => reports.push(report), open);
  const report = reports.at(-1);
  if (report?.type !== 'backup') throw new Error(`it ended with ${JSON.stringify(report)}`);
  expect(report.manifest.parts).toMatchObject([{ digest, records: KEYS }]);
  const verified = await lastReport({ ...access, task: 'verify', manifest: report.object });
  expect(verified).toMatchObject({ type: 'verified', records: KEYS });
  return { roles: [...roles], hasInterfered };
}

/** On a busy machine, a scan can end before the job's first read. */
async function backup(name: string, interfere: () => void) {
  for (let attempt = 1; ; attempt++) {
    const result = await backupOnce(`${name}-${attempt}`, interfere);
    if (result.hasInterfered || attempt === 5) return result;
  }
}

/** Keeps the primary's scan slow, so that the replica's file stays unconfirmed for a while. */
function keepBusy(port: number): void {
  const client = new Redis({ port }).on('error', () => {});
  const timer = setInterval(() => void client.ping().catch(() => undefined), 5);
  onTestFinished(() => {
    clearInterval(timer);
    client.disconnect();
  });
}

test('a backup reads from the replica before the snapshot is complete', async () => {
  keepBusy((await dataMember('primary')).ports.client);
  expect(await backup('plain', () => {})).toEqual({ roles: ['replica'], hasInterfered: true });
}, 120_000);

test.each(['replica', 'primary'] as const)(
  'a backup is complete although the %s is killed during the scan',
  async (role) => {
    keepBusy((await dataMember('primary')).ports.client);
    const { name } = await dataMember(role);
    const { hasInterfered } = await backup(role, () => cluster.kill(name, 'SIGKILL'));
    expect(hasInterfered).toBe(true);
  },
  120_000,
);

test.each(['replica', 'primary'] as const)(
  'a backup is complete although the %s stays frozen from the scan on',
  async (role) => {
    keepBusy((await dataMember('primary')).ports.client);
    const { name } = await dataMember(role);
    onTestFinished(() => void cluster.kill(name, 'SIGCONT'));
    const { hasInterfered } = await backup(`frozen-${role}`, () => cluster.kill(name, 'SIGSTOP'));
    expect(hasInterfered).toBe(true);
  },
  180_000,
);

test('a member that finds damage while it loads its snapshot restarts from the older one', async () => {
  const { name, logFile } = await dataMember('replica');
  const admin = cluster.clientOf(name);
  const primary = cluster.clientOf((await dataMember('primary')).name);
  for (let count = 0; count < 2; count++) {
    const { index } = await primary.checkpoint();
    const newest = async () => (await admin.snapshots()).files.at(-1)?.index;
    await expect.poll(newest, POLLING).toBeGreaterThanOrEqual(index);
  }
  const { memberId } = await admin.status();
  const [older] = (await admin.snapshots()).files.slice(-2);
  const snapshots = join(dirname(logFile), 'data', 'snapshots');
  const names = readdirSync(snapshots).filter((file) => /^snapshot-[\d-]+$/.test(file));
  const file = openSync(join(snapshots, names.toSorted().at(-1) ?? ''), 'r+');
  writeSync(file, 'damaged', 30_000_000);
  closeSync(file);
  const restarts = cluster.restartsOf(name);
  cluster.kill(name, 'SIGKILL');
  await expect.poll(() => cluster.restartsOf(name), POLLING).toBe(restarts + 2);
  await expect
    .poll(() => admin.status().catch(() => null), POLLING)
    .toMatchObject({ memberId, ready: true, keys: KEYS });
  expect((await admin.snapshots()).files.at(-1)).toEqual(older);
  expect((await admin.digest()).digest).toBe((await primary.digest()).digest);
}, 120_000);
