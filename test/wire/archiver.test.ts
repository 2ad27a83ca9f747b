/** Runs archiver processes against real members and an encrypted folder. Each test continues from the previous one. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Cluster } from 'ioredis';
import { afterAll, expect, test, vi } from 'vitest';
import { Archive } from '#backup/archive/archive.ts';
import { lastRanges } from '#backup/archive/listing.ts';
import { loadTimeline } from '#backup/archive/load.ts';
import { RangeBuilder } from '#backup/archive/range-builder.ts';
import type { ArchiverConfig, ArchiverStatus } from '#protocol/backup/archiver.ts';
import { copyName } from '#protocol/backup/names.ts';
import { folderAt, lastReport } from '#backup/job/testing/made-backup.ts';
import { openStore } from '#backup/store/open.ts';
import { baseName, rangeName } from '#backup/timeline/names.ts';
import { historiesAt } from '#backup/timeline/windows.ts';
import { ARCHIVER_MAIN } from '#local/programs.ts';
import { encodeFrames } from '#storage/feed/frames.ts';
import { ENTRY_NOOP } from '#protocol/log/entry.ts';
import { clusterForTests } from './cluster.ts';

vi.setConfig({ testTimeout: 60_000 });

const DAY_MS = 86_400_000;
const OLD_KEY = `old ${'1'.repeat(64)}\n`;
const NEW_KEY = `new-key ${'2'.repeat(64)}\n`;
const folder = mkdtempSync(join(tmpdir(), 'holdfast-archiver-'));
const objects = mkdtempSync(join(folder, 'objects-'));
/** A symbolic link, so that a test can replace the folder atomically. */
const location = join(folder, 'store');
symlinkSync(objects, location);
const configFile = join(folder, 'config.json');
const access = { ...folderAt(location), encryptionKeyFile: join(folder, 'keys') };
const cluster = clusterForTests(
  `
apiVersion: holdfast.dev/v1alpha1
kind: MemoryCluster
metadata: {name: shop}
spec: {numShards: 2, numReplicasPerShard: 1, aclName: open-access, tlsEnabled: false}
`,
  { logRetentionBytes: 64 << 20 },
);

interface Archiver {
  readonly child: ChildProcess;
  readonly url: string;
}

const children: ChildProcess[] = [];
let archiver: Archiver;

afterAll(async () => {
  await Promise.all(
    children.filter(({ killed }) => !killed).map((child) => stop(child, 'SIGKILL')),
  );
  rmSync(folder, { recursive: true });
});

function replaceFile(path: string, content: string): void {
  writeFileSync(`${path}.new`, content);
  renameSync(`${path}.new`, path);
}

function configure(changes: Partial<ArchiverConfig> = {}): void {
  const times = { retentionMs: DAY_MS, baseIntervalMs: DAY_MS, intervalMs: 100 };
  const listen = { host: '127.0.0.1', port: 0 };
  replaceFile(
    configFile,
    JSON.stringify({ ...cluster.backupSource, ...access, ...times, listen, ...changes }),
  );
}

async function start(): Promise<Archiver> {
  const child = spawn(process.execPath, [ARCHIVER_MAIN, configFile], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  children.push(child);
  const [line] = (await once(createInterface(child.stdout), 'line')) as [string];
  return { child, url: `http://127.0.0.1:${(JSON.parse(line) as { port: number }).port}` };
}

async function stop(child: ChildProcess, signal: NodeJS.Signals): Promise<void> {
  if (child.kill(signal)) await once(child, 'exit');
}

function statusWhen(condition: (status: ArchiverStatus) => boolean): Promise<ArchiverStatus> {
  const poll = async (): Promise<ArchiverStatus> => {
    const status = (await (await fetch(`${archiver.url}/status`)).json()) as ArchiverStatus;
    if (condition(status)) return status;
    throw new Error(`unexpected status: ${JSON.stringify(status)}`);
  };
  return vi.waitFor(poll, { timeout: 30_000 });
}

/** Waits until the current time is restorable. */
function caughtUp(): Promise<ArchiverStatus> {
  const nowMs = Date.now();
  return statusWhen(
    ({ windows, error }) => error === null && windows.some(({ toMs }) => toMs >= nowMs),
  );
}

async function write(value: string): Promise<void> {
  const client = new Cluster(cluster.endpoints);
  await client.set('key', value).finally(() => client.disconnect());
}

async function openArchive(): Promise<Archive> {
  return new Archive(await openStore(access), { cluster: 'shop', clusterId: cluster.clusterId });
}

/** Verifies all chains, and counts how often their entries contain the text. */
async function occurrencesOf(text: string): Promise<number> {
  const archive = await openArchive();
  const bytes: Uint8Array[] = [];
  for (const chain of (await loadTimeline(archive)).chains) {
    for await (const { entries } of archive.ranges(chain, chain.after.index + 1))
      bytes.push(entries);
  }
  return Buffer.concat(bytes).toString('latin1').split(text).length - 1;
}

test('two archivers that start together share the chains, and one continues when the other is killed', async () => {
  replaceFile(access.encryptionKeyFile, OLD_KEY);
  configure();
  const [killed, survivor] = await Promise.all([start(), start()]);
  archiver = survivor;
  await caughtUp();
  await write('larger than a range'.padStart(6_000_000));
  await stop(killed.child, 'SIGKILL');
  const { base, gaps, pauseMigrations } = await caughtUp();
  expect([gaps, pauseMigrations]).toEqual([[], false]);
  expect((await loadTimeline(await openArchive())).chains).toHaveLength(2);
  expect(await occurrencesOf('larger than a range')).toBe(1);
  expect(await lastReport({ ...access, task: 'verify', manifest: base })).toMatchObject({
    type: 'verified',
  });
  expect(await lastReport({ ...access, task: 'list' })).toMatchObject({ unreadable: [] });
  const metrics = await (await fetch(`${archiver.url}/metrics`)).text();
  expect(metrics).toContain(
    'holdfast_archive_window_open{namespace="default",memorycluster="shop"} 1',
  );
});

test('an invalid configuration and an unusable store are reported, and cause no gap', async () => {
  configure({ retentionMs: 0 });
  await statusWhen(({ error }) => error?.code === 'InvalidConfig');
  configure();
  const pointAt = (target: string): void => {
    symlinkSync(target, `${location}.new`);
    renameSync(`${location}.new`, location);
  };
  pointAt(configFile);
  await write('during the outage');
  await statusWhen(({ error }) => error?.code === 'NoPlace');
  expect((await fetch(`${archiver.url}/healthz`)).status).toBe(200);
  pointAt(objects);
  expect((await caughtUp()).gaps).toEqual([]);
  expect(await occurrencesOf('during the outage')).toBe(1);
});

test('a new key is used without a restart, and SIGTERM makes the last write restorable', async () => {
  replaceFile(access.encryptionKeyFile, NEW_KEY + OLD_KEY);
  const archive = await openArchive();
  const chain = { shard: '0001', number: 1 };
  const lastRange = async (): Promise<string> => {
    const [first] = await lastRanges(archive, chain, 1);
    return readFileSync(join(location, rangeName(archive, chain, first)), 'latin1');
  };
  await expect.poll(lastRange, { timeout: 30_000 }).toContain('new-key');
  configure({ intervalMs: DAY_MS, memberStopWaitMs: 100 });
  await write('the last write');
  const nowMs = Date.now();
  await stop(archiver.child, 'SIGTERM');
  expect(archiver.child.exitCode).toBe(0);
  expect(historiesAt(await loadTimeline(archive), nowMs)).toHaveLength(1);
  expect(await occurrencesOf('the last write')).toBe(1);
  expect((await loadTimeline(archive)).isOutlived).toBe(true);
});

test('a diverged log and a deleted range each begin a new chain with a new base', async () => {
  const archive = await openArchive();
  const [diverged, damaged] = (await loadTimeline(archive)).chains;
  const fork = new RangeBuilder(diverged);
  fork.add(
    encodeFrames([
      { ...fork.last, index: fork.last.index + 1, kind: ENTRY_NOOP, payload: Uint8Array.of(1) },
    ]),
  );
  await archive.createRange(fork.header(), fork.pages);
  const [deleted] = await lastRanges(archive, damaged, 2);
  rmSync(join(location, rangeName(archive, damaged, deleted)));
  configure();
  archiver = await start();
  const { windows, gaps } = await caughtUp();
  expect(gaps).toMatchObject([{ fromMs: windows[0].toMs + 1, toMs: windows[1].fromMs - 1 }]);
  const { chains, bases, isOutlived } = await loadTimeline(archive);
  expect(isOutlived).toBe(false);
  expect(chains.map(({ reason }) => reason)).toEqual(['New', 'New', 'Diverged', 'Damaged']);
  expect(bases.at(-1)?.binding.chains).toEqual({ '0001': 2, '0002': 2 });
});

test('routine bases replace expired bases and chains, but not a copy of a base', async () => {
  const { base } = await statusWhen(() => true);
  await lastReport({ ...access, task: 'copy', from: access, manifest: base, backup: baseName(0) });
  configure({ retentionMs: 1, baseIntervalMs: 1 });
  const archive = await openArchive();
  const chainCount = async (): Promise<number> => (await loadTimeline(archive)).chainIds.length;
  await expect.poll(chainCount, { timeout: 30_000 }).toBe(2);
  expect((await statusWhen((status) => status.base !== base)).gaps).toEqual([]);
  const manifest = copyName(base, baseName(0));
  expect(await lastReport({ ...access, task: 'verify', manifest })).toMatchObject({
    type: 'verified',
  });
});

test('a key that the archive needs is reported until it is in the key file again', async () => {
  configure();
  for (const replacement of ['other-key', 'new-key']) {
    const line = `${replacement} ${'4'.repeat(64)}\n`;
    replaceFile(access.encryptionKeyFile, line);
    await statusWhen(({ missingKeys }) => missingKeys?.includes('new-key') === true);
    replaceFile(access.encryptionKeyFile, `${NEW_KEY}${OLD_KEY}renamed-${line}`);
    await statusWhen(({ missingKeys }) => missingKeys?.length === 0);
    await caughtUp();
  }
});

test('objects that the current keys cannot read are deleted when they expire', async () => {
  configure({ retentionMs: 1, baseIntervalMs: 1 });
  const { base } = await statusWhen(() => true);
  const before = (await loadTimeline(await openArchive())).chainIds;
  replaceFile(access.encryptionKeyFile, `third ${'3'.repeat(64)}\n`);
  const archive = await openArchive();
  const remains = async (): Promise<unknown[]> => [
    ...(await Promise.all(before.map((chain) => lastRanges(archive, chain, 1)))).flat(),
    ...(await Array.fromAsync(archive.store.list(base.replace('.json', '')))),
  ];
  await expect.poll(remains, { timeout: 45_000 }).toEqual([]);
  await caughtUp();
  await statusWhen(({ missingKeys }) => missingKeys?.length === 0);
});
