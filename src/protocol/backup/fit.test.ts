import { expect, test } from 'vitest';
import { ADDRESS_UNITS } from '#protocol/config/address-unit.ts';
import { memoryFor } from './fit.ts';
import { GROUP_SLOTS, type Manifest, type PartMemory } from './manifest.ts';

const GIB = 2 ** 30;

/** Returns the GiB that one shard needs with each unit for a backup whose shards had these sizes. */
function mergedGib(...shardGib: number[]): number[] {
  return neededGib(shardGib.map((gib) => ({ memoryBytes: gib * GIB })));
}

function neededGib(parts: readonly PartMemory[]): number[] {
  const groupBytes = Array.from({ length: 16_384 / GROUP_SLOTS }, () => 1);
  const manifest = {
    parts: parts.map((part, at) => ({ ...part, slots: [[at, at]] })),
    groupBytes,
  } as unknown as Manifest;
  return ADDRESS_UNITS.map((unit) => Math.round(memoryFor(manifest, [[0, 16_383]], unit) / GIB));
}

test('the estimate grows if the new members have a wider address unit than the source needed', () => {
  expect(mergedGib(25, 25, 25, 25)).toEqual([100, 122, 155]);
  expect(mergedGib(50, 50)).toEqual([100, 100, 155]);
  expect(mergedGib(100)).toEqual([100, 100, 100]);
});

test('a recorded unit counts instead of the size, which data tiering makes larger than the memory', () => {
  expect(neededGib([{ memoryBytes: 100 * GIB, addressUnit: 8 }])).toEqual([100, 122, 155]);
  expect(neededGib([{ memoryBytes: 10 * GIB, addressUnit: 32 }])).toEqual([10, 10, 10]);
});

test('a shard that takes whole parts needs their recorded memory, whatever the size of their files', () => {
  const parts = [
    {
      slots: [
        [0, 4095],
        [8192, 12_287],
      ],
      memoryBytes: 1000,
    },
    { slots: [[4096, 8191]], memoryBytes: 200 },
    { slots: [[12_288, 16_383]], memoryBytes: 40 },
  ];
  const groupBytes = Array.from({ length: 16_384 / GROUP_SLOTS }, () => 1);
  const needed = (first: number, last: number) =>
    memoryFor({ parts, groupBytes } as unknown as Manifest, [[first, last]], 8);
  expect([needed(4096, 8191), needed(0, 12_287), needed(12_288, 16_383)]).toEqual([200, 1200, 40]);
  expect([needed(0, 4095), needed(0, 8191)]).toEqual([310, 620]);
});
