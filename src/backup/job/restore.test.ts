import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { encodeManifest } from '#protocol/backup/manifest.ts';
import { RdbFile } from '#backup/convert/testing/rdb-file.ts';
import { loadableBytes } from '#protocol/config/budget.ts';
import { Resharder } from '#backup/convert/reshard.ts';
import { ByteWriter } from '#base/bytes.ts';
import { ITEM, writeModuleType } from '#storage/rdb/modules/framing.ts';
import { RDB_TYPE } from '#storage/rdb/value-types.ts';
import { readVersion } from '#storage/snapshot/format.ts';
import { storedCatalog } from '#engine/search/catalog/catalog.ts';
import { folderAt, lastReport, makeBackup } from './testing/made-backup.ts';

const MAXMEMORY_BYTES = 192 << 20;

function restoreInto(
  path: string,
  object: string,
  maxmemoryBytes: number,
  maxResidentBytes = 0,
  omit: string[] = [],
) {
  // The shard has no members, so these files are read but never used.
  for (const name of ['tls.crt', 'tls.key', 'ca.crt']) writeFileSync(join(path, name), '');
  const shards = [{ name: '0001', slots: [[0, 16383]], members: [] }] as const;
  return lastReport({
    ...folderAt(path),
    task: 'restore',
    manifest: object,
    cluster: { name: 'shop', namespace: 'app', clusterId: 'new', shards, tlsDir: path },
    clusterMode: true,
    maxmemoryBytes,
    maxResidentBytes,
    omit,
    expiry: 'keep',
    nowMs: Date.now(),
  });
}

test.each([
  [0, { type: 'restored' }],
  [2, { type: 'failed', code: 'DoesNotFit' }],
])('a backup of %i bytes more than a full member holds ends as %o', async (extraBytes, end) => {
  const path = mkdtempSync(join(tmpdir(), 'holdfast-restore-'));
  onTestFinished(() => rmSync(path, { recursive: true }));
  const { object, manifest } = makeBackup(path, 'monday');
  const memoryBytes = (loadableBytes(MAXMEMORY_BYTES) + extraBytes) / manifest.parts.length;
  const parts = manifest.parts.map((part) => ({ ...part, memoryBytes }));
  writeFileSync(join(path, object), encodeManifest({ ...manifest, parts }));
  expect(await restoreInto(path, object, MAXMEMORY_BYTES)).toMatchObject(end);
});

test.each([
  [104, 1, { type: 'restored' }],
  [110, 1, { code: 'DoesNotFit', message: expect.stringContaining('search indexes') }],
  [110, 0, { type: 'restored' }],
])(
  'a backup of %i percent of maxmemory with %i indexes ends as %o',
  async (percent, count, end) => {
    const path = mkdtempSync(join(tmpdir(), 'holdfast-restore-'));
    onTestFinished(() => rmSync(path, { recursive: true }));
    const indexes = [{ id: 1, name: 'i', aliases: [], args: ['SCHEMA', 't', 'TEXT'] }].slice(
      0,
      count,
    );
    const catalog = storedCatalog(1, { indexes, changeIds: [] });
    const { object, manifest } = makeBackup(path, 'monday', 3, undefined, 0, catalog);
    const memoryBytes = Math.floor((MAXMEMORY_BYTES * percent) / 100 / manifest.parts.length);
    const parts = manifest.parts.map((part) => ({ ...part, memoryBytes }));
    writeFileSync(join(path, object), encodeManifest({ ...manifest, parts }));
    expect(await restoreInto(path, object, MAXMEMORY_BYTES)).toMatchObject(end);
  },
);

test('a catalog from a shard of format level 7 makes every new file unreadable at level 6', () => {
  const files = [new ByteWriter(), new ByteWriter()];
  const shards = files.map((file, at) => ({
    clusterId: 'id',
    name: `000${at + 1}`,
    slots: [[8192 * at, 8192 * at + 8191] as const],
    voters: ['member'],
    emit: (bytes: Uint8Array) => file.raw(bytes),
  }));
  const indexes = [{ id: 1, name: 'places', aliases: [], args: ['SCHEMA', 'g', 'GEO'] }];
  const indexCatalog = storedCatalog(1, { indexes, changeIds: [] });
  new Resharder(shards, [
    { shardTimeMs: 1, libraries: new Map(), formatLevel: 6 },
    { shardTimeMs: 1, libraries: new Map(), formatLevel: 7, indexCatalog },
  ]).finish();
  // Members of level 6 refuse a version above 7.
  expect(files.map(({ written }) => readVersion(written))).toEqual([8, 8]);
});

test('a backup that needed less memory than its files, as streams do, fits the same memory', async () => {
  const path = mkdtempSync(join(tmpdir(), 'holdfast-restore-'));
  onTestFinished(() => rmSync(path, { recursive: true }));
  const { object } = makeBackup(path, 'monday', 2, undefined, loadableBytes(1 << 20) / 3);
  expect(await restoreInto(path, object, 1 << 20)).toMatchObject({ type: 'restored' });
});

test.each([
  ['7.2', { type: 'checked' }],
  ['7.3', { type: 'failed', code: 'DoesNotFit' }],
])('a %s backup with a library that uses os ends as %o on 7.2', async (engineVersion, end) => {
  const path = mkdtempSync(join(tmpdir(), 'holdfast-restore-'));
  onTestFinished(() => rmSync(path, { recursive: true }));
  const code = "#!lua name=lib\nredis.register_function('f', function() return os.clock() end)";
  const libraries = new Map([['lib', { name: 'lib', source: Buffer.from(code) }]]);
  const { object, manifest } = makeBackup(path, 'monday', 1, libraries);
  const cluster = { ...manifest.cluster, engineVersion };
  writeFileSync(join(path, object), encodeManifest({ ...manifest, cluster }));
  const report = await lastReport({
    ...folderAt(path),
    task: 'check',
    manifest: object,
    shards: [{ name: '0001', slots: [[0, 16383]] }],
    engineVersion: '7.2',
    clusterMode: true,
    maxmemoryBytes: MAXMEMORY_BYTES,
    expiry: 'keep',
    nowMs: Date.now(),
  });
  expect(report).toMatchObject(end);
});

test.each([
  [1, { type: 'failed', code: 'DoesNotFit', message: expect.stringContaining('shard 0002') }],
  [2, { type: 'checked' }],
])('an RDB file whose only set needs 1.3 MiB, for two shards of %i MiB', async (mebibytes, end) => {
  const path = mkdtempSync(join(tmpdir(), 'holdfast-restore-'));
  onTestFinished(() => rmSync(path, { recursive: true }));
  const members = 50_000;
  // A set (type 2) with the one-byte name "a". The file has a quarter of its size in memory.
  const file = new RdbFile().bytes(2, 1).op('a'.charCodeAt(0), members);
  for (let at = 0; at < members; at++) file.string(`m${at}`);
  writeFileSync(join(path, 'dump.rdb'), file.end());
  const report = await lastReport({
    ...folderAt(path),
    task: 'check',
    manifest: 'dump.rdb',
    shards: [
      { name: '0001', slots: [[0, 8191]] },
      { name: '0002', slots: [[8192, 16383]] },
    ],
    engineVersion: '7.2',
    clusterMode: true,
    maxmemoryBytes: mebibytes << 20,
    expiry: 'keep',
    nowMs: Date.now(),
  });
  expect(report).toMatchObject(end);
});

const ABOVE_RESIDENT = { code: 'DoesNotFit', message: expect.stringContaining('resident limit') };

test.each([
  [1000, {}, { type: 'restored' }],
  [120, {}, ABOVE_RESIDENT],
  [1000, { searchIndexBytes: 50_000 }, ABOVE_RESIDENT],
  [1000, { memoryBytes: 2 ** 30 }, { message: expect.stringContaining('dataTiering.capacity') }],
])(
  'with data tiering, values of %i bytes and parts with %o end as %o',
  async (bytes, more, end) => {
    const path = mkdtempSync(join(tmpdir(), 'holdfast-restore-'));
    onTestFinished(() => rmSync(path, { recursive: true }));
    const { object, manifest } = makeBackup(path, 'monday', 1000, undefined, bytes);
    const parts = manifest.parts.map((part) => ({ ...part, ...more }));
    writeFileSync(join(path, object), encodeManifest({ ...manifest, parts }));
    expect(await restoreInto(path, object, 2_000_000, 200_000)).toMatchObject(end);
  },
);

test.each([
  [30_000, { type: 'restored' }],
  [70_000, ABOVE_RESIDENT],
])(
  'with data tiering, an RDB file whose only set has %i members ends as %o',
  async (members, end) => {
    const path = mkdtempSync(join(tmpdir(), 'holdfast-restore-'));
    onTestFinished(() => rmSync(path, { recursive: true }));
    const file = new RdbFile().bytes(2, 1).op('a'.charCodeAt(0), members);
    for (let at = 0; at < members; at++) file.string(`m${at}`);
    writeFileSync(join(path, 'dump.rdb'), file.end());
    expect(await restoreInto(path, 'dump.rdb', 5_000_000, 500_000)).toMatchObject(end);
  },
);

test.each([
  [{ maxResidentBytes: 200_000 }, ABOVE_RESIDENT],
  [{ maxResidentBytes: 1_000_000 }, { type: 'checked' }],
  [{ reservations: [{ name: 'orders', maxBytes: 2_100_000 }] }, { code: 'DoesNotFit' }],
  [{ reservations: [{ name: 'orders', maxBytes: 1_000_000 }] }, { type: 'checked' }],
])('a dry run with %o makes the checks of the upload', async (limits, end) => {
  const path = mkdtempSync(join(tmpdir(), 'holdfast-restore-'));
  onTestFinished(() => rmSync(path, { recursive: true }));
  const report = await lastReport({
    ...folderAt(path),
    ...limits,
    task: 'check',
    isDryRun: true,
    manifest: makeBackup(path, 'monday', 1000, undefined, 120).object,
    shards: [{ name: '0001', slots: [[0, 16383]] }],
    engineVersion: '7.2',
    clusterMode: true,
    maxmemoryBytes: 2_000_000,
    expiry: 'keep',
    nowMs: Date.now(),
  });
  expect(report).toMatchObject(end);
});

test('a dry run lists the data that the restore would omit', async () => {
  const path = mkdtempSync(join(tmpdir(), 'holdfast-restore-'));
  onTestFinished(() => rmSync(path, { recursive: true }));
  writeFileSync(
    join(path, 'dump.rdb'),
    Buffer.concat([new RdbFile().end(), Buffer.from('Done.\n')]),
  );
  const report = await lastReport({
    ...folderAt(path),
    task: 'check',
    isDryRun: true,
    omit: ['trailing-bytes'],
    manifest: 'dump.rdb',
    shards: [{ name: '0001', slots: [[0, 16383]] }],
    engineVersion: '7.2',
    clusterMode: true,
    maxmemoryBytes: MAXMEMORY_BYTES,
    expiry: 'keep',
    nowMs: Date.now(),
  });
  expect(report).toEqual({ type: 'checked', leftOut: ['6 bytes after the end of the RDB data'] });
});

test('keys of unsupported modules fail the restore unless it names each type', async () => {
  const path = mkdtempSync(join(tmpdir(), 'holdfast-restore-'));
  onTestFinished(() => rmSync(path, { recursive: true }));
  const file = new RdbFile().set('a', 'b');
  for (const name of ['TSDB-TYPE', 'vectorset']) {
    const type = new ByteWriter();
    writeModuleType(type, { name, version: 1 });
    file
      .bytes(RDB_TYPE.module)
      .string(name)
      .bytes(...type.written, ITEM.end);
  }
  writeFileSync(join(path, 'dump.rdb'), file.end());
  const restore = (...omit: string[]) => restoreInto(path, 'dump.rdb', MAXMEMORY_BYTES, 0, omit);
  for (const omit of [[], ['TSDB-TYPE']]) {
    expect(await restore(...omit)).toMatchObject({
      type: 'failed',
      message: expect.stringMatching(/1 keys of the module type vectorset.* TSDB-TYPE,vectorset,/),
    });
  }
  expect(await restore('TSDB-TYPE', 'vectorset')).toMatchObject({
    type: 'restored',
    seeds: [{ records: 1 }],
    leftOut: ['1 keys of the module type TSDB-TYPE', '1 keys of the module type vectorset'],
  });
});
