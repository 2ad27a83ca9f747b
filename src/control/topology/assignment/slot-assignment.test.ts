import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { SEED } from '#base/testing/seeds.ts';
import { countSlots, type Owner, slotsToMigrate } from './balance.ts';
import { type SlotAssignment, divide, transfersTowards, isFor } from './slot-assignment.ts';
import { equalSlotRanges } from '#control/topology/slots.ts';

const MIB = 2 ** 20;

function formed(count: number): Owner[] {
  return equalSlotRanges(count).map((range, at) => ({
    name: `s${at + 1}`,
    slots: [range],
    leaving: false,
  }));
}

function empty(name: string): Owner {
  return { name, slots: [], leaving: false };
}

/** Returns slot sizes of 1 MiB each, except for `others`. */
function sizes(others: Readonly<Record<number, number>> = {}): Float64Array {
  const bytes = new Float64Array(SLOT_COUNT).fill(MIB);
  for (const [slot, size] of Object.entries(others)) bytes[Number(slot)] = size;
  return bytes;
}

/** Returns each shard's bytes relative to an equal share. */
function partsOf(division: SlotAssignment, bytes: Float64Array): number[] {
  const all = bytes.reduce((sum, size) => sum + size, 0);
  const loads = Object.values(division.slots).map((slots) =>
    slots.reduce(
      (sum, [first, last]) =>
        bytes.subarray(first, last + 1).reduce((part, size) => part + size, sum),
      0,
    ),
  );
  return loads.map((load) => (load * loads.length) / all);
}

function after(division: SlotAssignment): Owner[] {
  return Object.entries(division.slots).map(([name, slots]) => ({ name, slots, leaving: false }));
}

test('slots of about the same size are assigned by count', () => {
  const bytes = sizes();
  for (let slot = 0; slot < SLOT_COUNT; slot += 2) bytes[slot] *= 1.2;
  const division = divide([...formed(1), empty('s2'), empty('s3')], {
    survey: 1,
    bytes,
    memoryBytes: 0,
  });
  expect(division.slots).toEqual({
    s1: [[0, 5461]],
    s2: [[5462, 10_922]],
    s3: [[10_923, 16_383]],
  });
  expect(
    divide([...formed(1), empty('s2'), empty('s3')], { survey: 1, bytes: null, memoryBytes: 0 }),
  ).toEqual({
    ...division,
    sizes: undefined,
  });
});

test('a slot with a quarter of the data stays, and other slots migrate instead', () => {
  const bytes = sizes({ 100: (SLOT_COUNT / 3) * MIB });
  const shards = [...formed(1), empty('s2'), empty('s3')];
  const division = divide(shards, { survey: 1, bytes, memoryBytes: 0 });
  for (const part of partsOf(division, bytes)) expect(Math.abs(part - 1)).toBeLessThan(0.1);
  expect(division.slots['s1'].some(([first, last]) => first <= 100 && last >= 100)).toBe(true);
  const ranges = Object.values(division.slots).flat();
  expect(ranges.length).toBeLessThanOrEqual(5);
});

test("slots as large as a shard's share get one shard each, and the rest is spread over the others", () => {
  const bytes = sizes({ 1: SLOT_COUNT * MIB, 2: SLOT_COUNT * MIB });
  const shards = [...formed(1), empty('s2'), empty('s3'), empty('s4')];
  const parts = partsOf(divide(shards, { survey: 1, bytes, memoryBytes: 0 }), bytes);
  expect(parts.map((part) => part.toFixed(1)).toSorted()).toEqual(['0.7', '0.7', '1.3', '1.3']);
});

test('if only a few slots have keys, the empty slots are still spread', () => {
  const bytes = new Float64Array(SLOT_COUNT);
  for (let slot = 0; slot < 100; slot++) bytes[slot * 7] = MIB;
  const division = divide([...formed(1), empty('s2'), empty('s3'), empty('s4')], {
    survey: 1,
    bytes,
    memoryBytes: 0,
  });
  for (const part of partsOf(division, bytes)) expect(Math.abs(part - 1)).toBeLessThan(0.15);
  for (const slots of Object.values(division.slots)) {
    expect(countSlots(slots)).toBeGreaterThan(SLOT_COUNT / 8);
  }
});

test('a shard that is only slightly above its share keeps its slots', () => {
  // The first shard has slightly more than a third.
  const shards = formed(4).map((owner) => ({ ...owner, leaving: owner.name === 's4' }));
  const bytes = sizes({ 5: 3000 * MIB, 16_000: 1800 * MIB });
  const division = divide(shards, { survey: 1, bytes, memoryBytes: 0 });
  const gifts = transfersTowards(shards, division);
  expect([...gifts.keys()]).toEqual(['s4']);
});

test('for any slot sizes, every shard gets its share, no slot returns to its source, and the plan converges', () => {
  const random = new Prng(SEED);
  for (let round = 0; round < 6; round++) {
    const label = `seed ${SEED}, round ${round}`;
    const bytes = new Float64Array(SLOT_COUNT);
    const spread = 1 + random.below(12);
    for (let slot = 0; slot < SLOT_COUNT; slot++) bytes[slot] = 2 ** random.below(spread * 2);
    let shards: Owner[] = formed(1 + random.below(6));
    for (let step = 0; step < 3; step++) {
      const count = 1 + random.below(8);
      const more = Array.from({ length: count }, (_, at) => `s${at + 1}`).slice(shards.length);
      const before = [
        ...shards.map((owner, at) => ({ ...owner, leaving: at >= count })),
        ...more.map(empty),
      ];
      const division = divide(before, { survey: 1, bytes, memoryBytes: 0 });
      const gifts = transfersTowards(before, division);
      shards = after(division);
      const largest = (Math.max(...bytes) * count) / bytes.reduce((sum, size) => sum + size, 0);
      const parts = partsOf(division, bytes);
      const result = {
        label,
        isEven: Math.max(...parts) < Math.max(1, largest) * 1.25,
        slots: countSlots(shards.flatMap(({ slots }) => slots)),
        hasEmpty: shards.some(({ slots }) => slots.length === 0),
        isKept: isFor(division, before) && isFor(division, shards),
        slotsToGo: slotsToMigrate(transfersTowards(shards, division)),
        isGivenBack: [...gifts].some(([source, to]) => to.some(({ shard }) => shard === source)),
      };
      expect(result).toEqual({
        label,
        isEven: true,
        slots: SLOT_COUNT,
        hasEmpty: false,
        isKept: true,
        slotsToGo: 0,
        isGivenBack: false,
      });
    }
  }
});

test('an assignment applies only to its own set of shards, and not if another shard has gained slots since', () => {
  const division = divide(formed(3), { survey: 1, bytes: null, memoryBytes: 0 });
  const [one, two, three] = formed(3);
  expect(isFor(division, [one, two, { ...three, leaving: true }])).toBe(false);
  expect(isFor(division, [one, two, three, empty('s4')])).toBe(false);
  expect(isFor(division, [one, two, three, { ...empty('s4'), leaving: true }])).toBe(true);
  const since = { name: 's4', slots: [[0, 9]], leaving: true } as const;
  expect(isFor(division, [one, two, three, since])).toBe(false);
});
