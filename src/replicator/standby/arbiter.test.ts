/** Tests the promotions of a demoted cluster, east, and of its standby, west, over a real folder. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { beforeEach, expect, test } from 'vitest';
import { Archive } from '#backup/archive/archive.ts';
import { type Store, StoreError } from '#backup/store/store.ts';
import { openRecordStore } from '#backup/switchover/record.ts';
import { chainName } from '#backup/timeline/names.ts';
import { Arbiter, type ArbiterOptions } from './arbiter.ts';
import { originOf } from './locate.ts';
import type { ArchivePosition } from './position.ts';

const SWITCHOVER = { token: 'east/1', successorId: 'west', successorEpoch: 1, digest: '' };
const READY = { result: 'ready', token: 'east/1', demotedUntilMs: 1 } as const;
const CHAIN = { shard: '0001', number: 1 };
const WEST_CHAIN = chainName({ cluster: 'shop', clusterId: 'west' }, CHAIN);

let store: Store;

beforeEach(async () => {
  const path = mkdtempSync(join(tmpdir(), 'holdfast-arbiter-'));
  store = await openRecordStore({ store: { kind: 'folder', path }, encryptionKeyFile: '' });
  await store.create(WEST_CHAIN, 0, Readable.from([]));
  return () => rmSync(path, { recursive: true });
});

function at(fields: Partial<ArchivePosition> = {}): ArchivePosition[] {
  const archive = new Archive(store, { cluster: 'shop', clusterId: 'other' });
  return [{ ...originOf(archive, 1, CHAIN, 0), ...fields }];
}

function arbiter(clusterId: string, options: Partial<ArbiterOptions> = {}): Arbiter {
  return new Arbiter({
    openStore: () => Promise.resolve(store),
    own: { cluster: 'shop', clusterId, epoch: 1 },
    progress: () => ({ positions: at(), isAtTail: true }),
    silenceMs: 200,
    ...options,
  });
}

function growing(isAtTail: boolean): Partial<ArbiterOptions> {
  let index = 0;
  const silenceMs = isAtTail ? 60_000 : 200;
  return { silenceMs, progress: () => ({ positions: at({ index: index++ }), isAtTail }) };
}

test('a promotion needs no time, can be repeated, and prevents the cancellation', async () => {
  for (let attempt = 0; attempt < 2; attempt++)
    expect(await arbiter('west').claim(READY)).toEqual({ result: 'ready', token: 'east/1' });
  expect(await arbiter('east').force(at({ awaited: SWITCHOVER }))).toMatchObject({
    code: 'StandbyPromoted',
  });
});

test('a forced promotion of the standby also prevents the cancellation', async () => {
  expect((await arbiter('west').force(at({ offered: SWITCHOVER }))).result).toBe('ready');
  expect((await arbiter('east').force(at({ awaited: SWITCHOVER }))).result).toBe('refused');
});

test('after a cancellation, the standby is promoted only by force and if the source is silent', async () => {
  expect((await arbiter('east').force(at({ awaited: SWITCHOVER }))).result).toBe('ready');
  expect(await arbiter('west').claim(READY)).toMatchObject({ code: 'SwitchoverCanceled' });
  const offered = at({ offered: SWITCHOVER });
  expect((await arbiter('west', growing(true)).force(offered)).result).toBe('refused');
  expect((await arbiter('west').force(offered)).result).toBe('ready');
});

test('after a switchover, the old source is forced only if its successor is silent', async () => {
  await arbiter('west').claim(READY);
  expect(await arbiter('east', growing(true)).force(at())).toMatchObject({
    code: 'SourceWritable',
  });
  expect((await arbiter('east', growing(false)).force(at())).result).toBe('ready');
  expect((await arbiter('east').force(at())).result).toBe('ready');
});

test.each<() => Promise<Store>>([
  () => Promise.reject(new StoreError('Unreachable', 'no route')),
  () => new Promise(() => {}),
])('forcing stays possible without the store (%#)', async (openStore) => {
  await arbiter('west').claim(READY);
  const east = arbiter('east', { openStore, storeTimeoutMs: 10 });
  expect((await east.force(at({ awaited: SWITCHOVER }))).result).toBe('ready');
});

test('a standby that archives elsewhere creates no record, and keeps the time of the check', async () => {
  await store.remove([WEST_CHAIN]);
  expect(await arbiter('west').claim(READY)).toEqual(READY);
  expect(await Array.fromAsync(store.list(''))).toEqual([]);
});
