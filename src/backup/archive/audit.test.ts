import { readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { folderAt } from '#backup/job/testing/made-backup.ts';
import { openStore } from '#backup/store/open.ts';
import { ALL, RecordedCluster } from '#backup/replay/testing/recorded-cluster.ts';
import { rangeName } from '#backup/timeline/names.ts';
import { gapsOf, windowsOf } from '#backup/timeline/windows.ts';
import { Archive } from './archive.ts';
import { Audit } from './audit.ts';
import { lastRanges } from './listing.ts';
import { loadTimeline } from './load.ts';

/** Returns an archive with bases at 1 s and 5.5 s, and the files of its ranges, which end each second up to 9 s. */
async function archived(): Promise<{ cluster: RecordedCluster; paths: string[] }> {
  const cluster = await RecordedCluster.create();
  const shard = await cluster.addShard('0001', ALL);
  await cluster.takeBase(1000);
  for (let timeMs = 2000; timeMs <= 9000; timeMs += 1000) {
    if (timeMs === 6000) await cluster.takeBase(5500);
    await cluster.store(timeMs);
  }
  const { archive, folder } = cluster;
  const indexes = await lastRanges(archive, shard.chain, 100);
  return { cluster, paths: indexes.map((at) => join(folder, rangeName(archive, shard.chain, at))) };
}

function alter(path: string): void {
  const bytes = readFileSync(path);
  writeFileSync(path, bytes.with(bytes.length - 1, bytes[bytes.length - 1] ^ 1));
}

async function audited(
  { archive }: RecordedCluster,
  audit = new Audit(archive, () => false),
): Promise<string> {
  const loaded = await loadTimeline(archive);
  const timeline = { ...loaded, damage: (await audit.run(loaded)) ?? [] };
  const windows = windowsOf(timeline).map(({ fromMs, toMs }) => `${fromMs}-${toMs}`);
  return [...windows, ...gapsOf(timeline, timeline.chains).map(({ reason }) => reason)].join(' ');
}

test.each([
  [0, '5500-8999'],
  [2, '1000-2999 5500-8999 Damaged'],
  [4, '1000-4999 Damaged'],
  [6, '1000-6999 Damaged'],
])('the windows omit the times behind the altered or deleted range %i', async (at, expected) => {
  for (const damage of [alter, rmSync]) {
    const { cluster, paths } = await archived();
    const audit = new Audit(cluster.archive, () => false);
    expect(await audited(cluster, audit)).toBe('1000-8999');
    damage(paths[at]);
    expect(await audited(cluster, audit)).toBe(expected);
    expect(await audited(cluster)).toBe(expected);
    for (const timeMs of expected.match(/\d+/g) ?? []) await cluster.stringsAt(Number(timeMs));
  }
});

test('a later audit reads only the ranges that were modified since', async () => {
  const { cluster, paths } = await archived();
  const audit = new Audit(cluster.archive, () => false);
  await audited(cluster, audit);
  alter(paths[6]);
  utimesSync(paths[6], 1, 1);
  expect(await audited(cluster, audit)).toBe('1000-8999');
  expect(await audited(cluster)).toBe('1000-6999 Damaged');
});

test.each(['rare', 'usual'])(
  'an audit finds any old range whose key is missing and has the ID %s',
  async (id) => {
    const { cluster, paths } = await archived();
    const { archive, folder } = cluster;
    const plain = await Array.fromAsync(archive.store.list(''), ({ name }) => ({
      name,
      bytes: readFileSync(join(folder, name)),
    }));
    const storeWith = async (line: string) => {
      const encryptionKeyFile = join(folder, 'keys');
      writeFileSync(encryptionKeyFile, line);
      return await openStore({ ...folderAt(folder), encryptionKeyFile });
    };
    const usual = await storeWith(`usual ${'1'.repeat(64)}`);
    const rare = await storeWith(`${id} ${'2'.repeat(64)}`);
    for (const lost of ['', ...paths.slice(0, -1)]) {
      for (const { name, bytes } of plain) {
        const path = join(folder, name);
        rmSync(path);
        await (path === lost ? rare : usual).create(name, bytes.length, Readable.from([bytes]));
        utimesSync(path, 1, 1);
      }
      const encrypted = new Archive(usual, archive);
      const damage = await new Audit(encrypted, () => false).run(await loadTimeline(encrypted));
      expect(new Set(damage?.map(({ keyId }) => keyId))).toEqual(new Set(lost ? [id] : []));
    }
  },
);
