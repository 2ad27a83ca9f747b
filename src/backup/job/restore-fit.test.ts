import { expect, test } from 'vitest';
import { TestHost } from '#node/session/testing/host.ts';
import { SnapshotReader } from '#storage/snapshot/reader.ts';
import { fileOf, HEAD } from '#storage/snapshot/testing/file.ts';
import { recordCounter, refuseUnfit } from './restore-fit.ts';
import type { Content } from './restore-source.ts';

const MIB = 2 ** 20;
const SHARDS = [{ name: '0001', slots: [[0, 16_383]] }] as const;

const contentOf = (kind: string, bytes: number) =>
  ({ kind, furtherKeys: 0, memoryFor: () => bytes, residentFor: () => 0 }) as unknown as Content;

/** Has 2 MiB of keys, and about 1 KiB for each event of the capture `orders`. */
function backupWith(events: number) {
  const host = new TestHost();
  const client = host.connect();
  for (let at = 0; at < 512; at++) client.send('SET', `{t}${at}`, 'x'.repeat(4000));
  const keyBytes = host.keyspace.memoryBytes;
  for (let at = 1; at <= events; at++)
    client.send('XADD', '__changes__:orders:0', `1-${at}`, 'value', 'x'.repeat(1000));
  const { memoryBytes } = host.keyspace;
  const file = fileOf(host.keyspace, { ...HEAD, formatLevel: 3 });
  const restore = (name: string, maxBytes: number, maxmemoryBytes: number) => () => {
    const limits = { maxmemoryBytes, reservations: [{ name, maxBytes }] };
    const counter = recordCounter(limits, SHARDS, contentOf('backup', memoryBytes));
    new SnapshotReader(null, counter?.visitor).push(file);
    counter?.finish();
  };
  return { keyBytes, memoryBytes, restore };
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
        expect(restore(name, maxBytes, (dataBytes + maxBytes) * 0.96)).toThrow('captures reserve');
      }
    }
  },
);

test('RDB files without room for the reservations are refused before any transfer', () => {
  const reservations = ['one', 'two'].map((name) => ({ name, maxBytes: 16 * MIB }));
  const task = { clusterMode: true, maxmemoryBytes: 192 * MIB, reservations };
  expect(() => refuseUnfit(task, SHARDS, contentOf('rdb', 160 * MIB))).not.toThrow();
  expect(() => refuseUnfit(task, SHARDS, contentOf('rdb', 170 * MIB))).toThrow(
    'reserve 32 MiB more',
  );
});
