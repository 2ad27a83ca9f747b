import { expect, test } from 'vitest';
import type { BootstrapRecord } from '#admin-client/wire.ts';
import { planShards, type ShardRecords } from './shards.ts';
import { equalSlotRanges, type SlotRange } from './slots.ts';

function record(shard: string, ...slots: readonly SlotRange[]): BootstrapRecord {
  return { clusterId: 'c', shard, createdAt: '', voters: [], slots };
}

const THREE = equalSlotRanges(3).map((range, at) => record(`000${at + 1}`, range));

/** Names, those that leave with a minus, those that are formed with slots with their first one. */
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

test('a cluster that is being formed is formed as it was begun', () => {
  expect(named(5, [THREE[1]])).toBe('0001:0 0002:5461 0003:10923');
});

test('further shards are formed without slots, under names that nobody had', () => {
  expect(named(5, THREE)).toBe('0001 0002 0003 0004 0005');
  // the second of the new ones was faster
  expect(named(5, [...THREE, record('0005')])).toBe('0001 0002 0003 0004 0005');
  expect(named(4, THREE, [record('0004'), record('0005')])).toBe('0001 0002 0003 0006');
});

test('the last ones go first, and those that went took no slots with them', () => {
  expect(named(1, THREE)).toBe('0001 -0002 -0003');
  expect(named(1, [THREE[0], THREE[1]], [THREE[2]])).toBe('0001 -0002');
  expect(named(1, [THREE[0]], [THREE[1], THREE[2]])).toBe('0001');
  expect(named(3, [THREE[0]], [THREE[1], THREE[2]])).toBe('0001 0004 0005');
});

test('who has been told to take no slots any more goes, also when the wish is taken back', () => {
  expect(named(3, THREE, [], { retiring: new Set(['0003']) })).toBe('0001 0002 -0003 0004');
});

test('a cluster that takes over volumes has the shards that they are of', () => {
  const held = ['0001', '0002', '0004'];
  expect(named(3, [], [], { held })).toBe('0001 0002 0004');
  expect(named(3, [THREE[0]], [], { held, isAdopted: true })).toBe('0001 0002 0004');
  // the record of a shard that was taken away is lost, which is not to be formed anew
  expect(named(2, [THREE[0], THREE[1]], [], { isAdopted: true })).toBe('0001 0002');
  // it is told so for ever
  expect(named(2, THREE, [record('0004')], { held, isAdopted: true })).toBe('0001 0002 -0003');
});
