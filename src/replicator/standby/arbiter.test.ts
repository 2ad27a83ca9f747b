/** Tests the promotions of a demoted cluster, east, and of its standby, west, over real folders. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { beforeEach, describe, expect, test } from 'vitest';
import { Archive } from '#backup/archive/archive.ts';
import { FolderStore } from '#backup/store/folder.ts';
import { type Store, StoreError } from '#backup/store/store.ts';
import { SwitchoverRecord } from '#backup/switchover/record.ts';
import { chainName } from '#backup/timeline/names.ts';
import { Arbiter, type ArbiterOptions, type ForcedCluster } from './arbiter.ts';
import { originOf } from './locate.ts';
import type { ArchivePosition } from './position.ts';

const TOKEN = 'east/1';
const SWITCHOVER = { token: TOKEN, successorId: 'west', successorEpoch: 1, digest: '' };
const FORCED = { result: 'ready', token: '' };
const CHAIN = { shard: '0001', number: 1 };
const WEST_CHAIN = chainName({ cluster: 'shop', clusterId: 'west' }, CHAIN);

let stores: { readonly east: Store; readonly west: Store };

function at(fields: Partial<ArchivePosition> = {}): ForcedCluster {
  const archive = new Archive(stores.east, { cluster: 'shop', clusterId: 'other' });
  return { positions: [{ ...originOf(archive, 1, CHAIN, 0), ...fields }], isDemoting: false };
}

function arbiter(clusterId: 'east' | 'west', options: Partial<ArbiterOptions> = {}): Arbiter {
  const peer = stores[clusterId === 'east' ? 'west' : 'east'];
  return new Arbiter({
    withStores: (use) => use({ own: stores[clusterId], peer }),
    own: { cluster: 'shop', clusterId, epoch: 1 },
    progress: () => ({ ...at(), isAtTail: true }),
    silenceMs: 200,
    ...options,
  });
}

function growing(isAtTail: boolean): Partial<ArbiterOptions> {
  let index = 0;
  const silenceMs = isAtTail ? 60_000 : 200;
  return { silenceMs, progress: () => ({ ...at({ index: index++ }), isAtTail }) };
}

describe.each(['one location', 'separate locations'])('with %s', (layout) => {
  beforeEach(async () => {
    const path = mkdtempSync(join(tmpdir(), 'holdfast-arbiter-'));
    const west = new FolderStore(join(path, 'west'));
    stores = { west, east: layout === 'one location' ? west : new FolderStore(join(path, 'east')) };
    for (const store of new Set(Object.values(stores)))
      await store.create('other', 0, Readable.from([]));
    await west.create(WEST_CHAIN, 0, Readable.from([]));
    return () => rmSync(path, { recursive: true });
  });

  test('a promotion needs no time, can be repeated, and prevents the cancellation', async () => {
    for (let attempt = 0; attempt < 2; attempt++)
      expect(await arbiter('west').claim(TOKEN)).toEqual({ result: 'ready', token: 'east/1' });
    expect(await arbiter('east').force(at({ awaited: SWITCHOVER }))).toMatchObject({
      code: 'StandbyPromoted',
    });
  });

  test('a forced promotion of the standby also prevents the cancellation', async () => {
    expect(await arbiter('west').force(at({ offered: SWITCHOVER }))).toEqual(FORCED);
    expect((await arbiter('east').force(at({ awaited: SWITCHOVER }))).result).toBe('refused');
  });

  test('after a cancellation, the standby is promoted only by force and if the source is silent', async () => {
    expect(await arbiter('east').force(at({ awaited: SWITCHOVER }))).toEqual(FORCED);
    expect(await arbiter('west').claim(TOKEN)).toMatchObject({ code: 'SwitchoverCanceled' });
    const offered = at({ offered: SWITCHOVER });
    expect((await arbiter('west', growing(true)).force(offered)).result).toBe('refused');
    expect(await arbiter('west').force(offered)).toEqual(FORCED);
  });

  test('after a switchover, the old source is forced only if its successor is silent', async () => {
    await arbiter('west').claim(TOKEN);
    expect(await arbiter('east', growing(true)).force(at())).toMatchObject({
      code: 'SourceWritable',
    });
    expect(await arbiter('east', growing(false)).force(at())).toEqual(FORCED);
    expect(await arbiter('east').force(at())).toEqual(FORCED);
  });

  test('a standby that was forced before it saw the token prevents the cancellation', async () => {
    expect(await arbiter('west').force(at())).toEqual(FORCED);
    await new SwitchoverRecord({ own: stores.west, peer: stores.east }, 'west/1').findSplit(
      'canceled',
    );
    expect(await arbiter('east').force(at({ awaited: SWITCHOVER }))).toMatchObject({
      code: 'StandbyPromoted',
    });
  });

  test('a cancellation consults the record before the demotion has positions', async () => {
    const demoting = { positions: [], isDemoting: true };
    expect(await arbiter('east').force(demoting)).toEqual(FORCED);
    expect(await arbiter('west').claim(TOKEN)).toMatchObject({ code: 'SwitchoverCanceled' });
    await arbiter('west').claim('east/2');
    const own = { cluster: 'shop', clusterId: 'east', epoch: 2 };
    expect(await arbiter('east', { own }).force(demoting)).toMatchObject({
      code: 'StandbyPromoted',
    });
  });

  test.each<ArbiterOptions['withStores']>([
    () => Promise.reject(new StoreError('Unreachable', 'no route')),
    () => new Promise(() => {}),
  ])('forcing stays possible without the store, but is unverified (%#)', async (withStores) => {
    await arbiter('west').claim(TOKEN);
    const east = arbiter('east', { withStores, storeTimeoutMs: 10 });
    expect(await east.force(at({ awaited: SWITCHOVER }))).toEqual({
      ...FORCED,
      isUnverified: true,
    });
  });

  test('a standby is refused if the source would not find its record', async () => {
    await stores.west.remove([WEST_CHAIN]);
    expect(await arbiter('west').claim(TOKEN)).toMatchObject({ code: 'NoOwnArchive' });
    expect(await Array.fromAsync(stores.west.list('_switchovers/'))).toEqual([]);
  });
});
