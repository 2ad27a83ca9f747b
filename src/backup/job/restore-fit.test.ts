import { expect, test } from 'vitest';
import { TestHost } from '#node/session/testing/host.ts';
import { restoreLimits } from '#protocol/backup/fit.ts';
import type { CaptureDefinition } from '#protocol/capture/definition.ts';
import { SnapshotReader } from '#storage/snapshot/reader.ts';
import { fileOf, HEAD } from '#storage/snapshot/testing/file.ts';
import { recordCounter, refuseUnfit } from './restore-fit.ts';
import type { Content } from './restore-source.ts';

const MIB = 2 ** 20;
const SHARDS = [{ name: '0001', slots: [[0, 16_383]] }] as const;

const contentOf = (kind: string, bytes: number, isApportioned = false) =>
  ({
    kind,
    furtherKeys: 0,
    memoryFor: () => bytes,
    residentFor: () => 0,
    isApportioned: () => isApportioned,
  }) as unknown as Content;

/** Has 2 MiB of keys, and these events of the capture `orders`. */
function backupWith(events: number, valueBytes = 1000) {
  const host = new TestHost();
  const client = host.connect();
  for (let at = 0; at < 512; at++) client.send('SET', `{t}${at}`, 'x'.repeat(4000));
  const keyBytes = host.keyspace.memoryBytes;
  for (let at = 1; at <= events; at++)
    client.send('XADD', '__changes__:orders:0', `1-${at}`, 'value', 'x'.repeat(valueBytes));
  const { memoryBytes } = host.keyspace;
  const file = fileOf(host.keyspace, { ...HEAD, formatLevel: 3 });
  const restore =
    (name: string, maxBytes: number, maxmemoryBytes: number, more = {}) =>
    () => {
      const limits = { maxmemoryBytes, reservations: [{ name, maxBytes }], ...more };
      const counter = recordCounter(limits, SHARDS, contentOf('backup', memoryBytes));
      new SnapshotReader(null, counter?.visitor).push(file);
      counter?.finish();
    };
  return { file, keyBytes, memoryBytes, restore };
}

test.each([0, 300, 700])(
  'a backup with %i events needs room for its keys and a reservation',
  (events) => {
    const { keyBytes, memoryBytes, restore } = backupWith(events);
    expect(memoryBytes - keyBytes).toBeGreaterThanOrEqual(events * 1000);
    for (const maxBytes of [MIB, 2 * MIB]) {
      // The events of another capture are ordinary data.
      for (const [name, dataBytes] of Object.entries({ orders: keyBytes, order: memoryBytes })) {
        expect(restore(name, maxBytes, dataBytes + maxBytes)).not.toThrow();
        expect(restore(name, maxBytes, (dataBytes + maxBytes) * 0.96)).toThrow(
          'for change captures',
        );
      }
    }
  },
);

test('RDB files without room for the reservations are refused before any transfer', () => {
  const reservations = ['one', 'two'].map((name) => ({ name, maxBytes: 16 * MIB }));
  const task = { clusterMode: true, maxmemoryBytes: 192 * MIB, reservations };
  expect(() => refuseUnfit(task, SHARDS, contentOf('rdb', 160 * MIB))).not.toThrow();
  expect(() => refuseUnfit(task, SHARDS, contentOf('rdb', 170 * MIB))).toThrow(
    '32 MiB for change captures',
  );
});

test.each([
  ['backup', false],
  ['backup', true],
  ['rdb', false],
])('a restore (%s, apportioned: %s) never evicts keys', (kind, isApportioned) => {
  const { file } = backupWith(0);
  const isMeasured = kind === 'backup' && !isApportioned;
  for (const reserved of [0, 16 * MIB]) {
    const restore = (excess: number, policy: string) => {
      const captures = reserved === 0 ? [] : [{ name: 'orders', maxBytes: reserved }];
      const limits = restoreLimits({ maxmemoryBytes: 192 * MIB }, captures as CaptureDefinition[], {
        'maxmemory-policy': policy,
      });
      const content = contentOf(kind, 192 * MIB - reserved + excess, isApportioned);
      refuseUnfit({ ...limits, clusterMode: true }, SHARDS, content);
      const counter = recordCounter(limits, SHARDS, content);
      new SnapshotReader(null, counter?.visitor).push(file);
      counter?.finish();
    };
    for (const policy of ['allkeys-lru', 'volatile-ttl']) {
      for (const excess of isMeasured ? [-MIB, 0, 1, MIB / 4] : [-18 * MIB])
        expect(() => restore(excess, policy)).not.toThrow();
      for (const excess of isMeasured ? [MIB / 4 + 1, 3 * MIB] : [-15 * MIB, 0])
        expect(() => restore(excess, policy)).toThrow('would evict keys');
    }
    expect(() => restore(kind === 'rdb' ? 0 : 3 * MIB, 'noeviction')).not.toThrow();
  }
});

test.each([300, 2100, 5000, 70_000])(
  'events of %i bytes hide no excess from an eviction policy',
  (bytes) => {
    const { keyBytes, restore } = backupWith(Math.floor((4 * MIB) / bytes), bytes);
    const withRoom = (spareBytes: number) =>
      restore('orders', 32 * MIB, keyBytes + 32 * MIB + spareBytes, { evicts: true });
    expect(withRoom(-300_000)).toThrow('would evict keys');
    expect(withRoom(MIB)).not.toThrow();
  },
);
