import { expect, test } from 'vitest';
import type { BootstrapRecord } from '#protocol/admin/wire.ts';
import { planShards, type ShardRecords } from './shards.ts';
import { equalSlotRanges, type SlotRange } from './slots.ts';

function record(shard: string, ...slots: readonly SlotRange[]): BootstrapRecord {
  return { clusterId: 'c', shard, createdAt: '', voters: [], slots };
}

const THREE = equalSlotRanges(3).map((range, at) => record(`000${at + 1}`, range));

/** Formats the planned shards: a minus marks a leaving shard, and `:N` is the first initial slot. */
function named(
  wanted: number,
  formed: readonly BootstrapRecord[],
  retired: readonly BootstrapRecord[] = [],
  more: Partial<ShardRecords> = {},
): string {
  const none = { retiring: new Set<string>(), held: [], isAdopted: false };
  return planShards(wanted, { ...none, formed, retired, ...more })
    .map(({ name, slots, leaving }) => `${leaving ? '-' : ''}${name}${slots ? `:${slots[0]}` : ''}`)
    .join(' ');
}

test('a new cluster divides the slots', () => {
  expect(named(2, [])).toBe('0001:0 0002:8192');
});

test('a partially formed cluster is completed with its original shard count', () => {
  expect(named(5, [THREE[1]])).toBe('0001:0 0002:5461 0003:10923');
});

test('added shards are formed without slots and get unused names', () => {
  expect(named(5, THREE)).toBe('0001 0002 0003 0004 0005');
  // The second new shard was formed first.
  expect(named(5, [...THREE, record('0005')])).toBe('0001 0002 0003 0004 0005');
  expect(named(4, THREE, [record('0004'), record('0005')])).toBe('0001 0002 0003 0006');
});

test('the last shards are removed first, and the remaining ones are not formed again', () => {
  expect(named(1, THREE)).toBe('0001 -0002 -0003');
  expect(named(1, [THREE[0], THREE[1]], [THREE[2]])).toBe('0001 -0002');
  expect(named(1, [THREE[0]], [THREE[1], THREE[2]])).toBe('0001');
  expect(named(3, [THREE[0]], [THREE[1], THREE[2]])).toBe('0001 0004 0005');
});

test('a retiring shard is removed even if the scale-in is reverted', () => {
  expect(named(3, THREE, [], { retiring: new Set(['0003']) })).toBe('0001 0002 -0003 0004');
});

test('a cluster that adopts volumes has the shards that they belong to', () => {
  const held = ['0001', '0002', '0004'];
  expect(named(3, [], [], { held })).toBe('0001 0002 0004');
  expect(named(3, [THREE[0]], [], { held, isAdopted: true })).toBe('0001 0002 0004');
  // The record of a removed shard is lost, but the shard must not be formed again.
  expect(named(2, [THREE[0], THREE[1]], [], { isAdopted: true })).toBe('0001 0002');
  // The adoption setting stays in the spec permanently.
  expect(named(2, THREE, [record('0004')], { held, isAdopted: true })).toBe('0001 0002 -0003');
});
