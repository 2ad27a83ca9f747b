import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { SEED } from '#base/testing/seeds.ts';
import { balance, countSlots, type Owner, slotsToMigrate } from './balance.ts';
import { equalSlotRanges, type SlotRange } from '#control/topology/slots.ts';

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

function rangesOf(slots: ReadonlySet<number>): SlotRange[] {
  const ranges: [number, number][] = [];
  for (const slot of [...slots].toSorted((one, other) => one - other)) {
    const last = ranges.at(-1);
    if (last?.[1] === slot - 1) last[1] = slot;
    else ranges.push([slot, slot]);
  }
  return ranges;
}

/**
 * Repeatedly migrates a random part of the plan and replans. Returns the final shards and the number of migrated slots.
 */
function settle(shards: readonly Owner[], random: Prng): { end: Owner[]; moved: number } {
  let end = [...shards];
  let moved = 0;
  for (let reconciles = 0; reconciles < 1000; reconciles++) {
    const gifts = [...balance(end)];
    if (gifts.length === 0) return { end, moved };
    const [source, targets] = gifts[random.below(gifts.length)];
    const { shard, slots } = targets[random.below(targets.length)];
    const [first, last] = slots[random.below(slots.length)];
    const size = Math.min(last - first + 1, 1 + random.below(4000));
    const start = first + random.below(last - first + 2 - size);
    moved += size;
    end = end.map((owner) => {
      const owned = new Set(owner.slots.flatMap(([from, to]) => span(from, to)));
      for (const slot of span(start, start + size - 1)) {
        if (owner.name === source) owned.delete(slot);
        if (owner.name === shard) owned.add(slot);
      }
      return { ...owner, slots: rangesOf(owned) };
    });
  }
  throw new Error('it goes on for ever');
}

function span(first: number, last: number): number[] {
  return Array.from({ length: last - first + 1 }, (_, at) => first + at);
}

test('a balanced cluster migrates nothing', () => {
  for (const count of [1, 2, 3, 7, 100, 500]) expect(balance(formed(count)).size).toBe(0);
});

test('one shard becomes three: each gets one range', () => {
  const gifts = balance([...formed(1), empty('s2'), empty('s3')]);
  expect([...gifts]).toEqual([
    [
      's1',
      [
        { shard: 's2', slots: [[5462, 10_922]] },
        { shard: 's3', slots: [[10_923, 16_383]] },
      ],
    ],
  ]);
});

test('a shard that is being removed gives all its slots to the other shards', () => {
  const shards = formed(3).map((owner) => ({ ...owner, leaving: owner.name === 's3' }));
  expect([...balance(shards)]).toEqual([
    [
      's3',
      [
        { shard: 's2', slots: [[10_923, 13_652]] },
        { shard: 's1', slots: [[13_653, 16_383]] },
      ],
    ],
  ]);
});

test('slots without an owner, such as those in transit, are left alone', () => {
  const shards = [{ name: 's1', slots: [[0, 99]], leaving: false } as const, empty('s2')];
  expect([...balance(shards)]).toEqual([['s1', [{ shard: 's2', slots: [[50, 99]] }]]]);
});

test('resharding from 3 to 5 to 2 shards migrates the minimum in any order and keeps ranges few', () => {
  const random = new Prng(SEED);
  for (let round = 0; round < 2; round++) {
    const label = `seed ${SEED}, round ${round}`;
    let shards = formed(3);
    for (const count of [5, 2]) {
      const names = Array.from({ length: count }, (_, at) => `s${at + 1}`);
      const more = names.slice(shards.length).map(empty);
      const before = [...shards, ...more].map((owner) => ({
        ...owner,
        leaving: !names.includes(owner.name),
      }));
      const least = slotsToMigrate(balance(before));
      const { end, moved } = settle(before, random);
      shards = end.filter(({ leaving }) => !leaving);
      const sizes = shards.map(({ slots }) => countSlots(slots));
      const ranges = shards.reduce((sum, { slots }) => sum + slots.length, 0);
      const isEven = Math.max(...sizes) - Math.min(...sizes) <= 1;
      const isWhole = sizes.reduce((sum, size) => sum + size, 0) === SLOT_COUNT;
      const result = { label, moved, isEven, isWhole, isInFewRanges: ranges <= 3 * count };
      expect(result).toEqual({
        label,
        moved: least,
        isEven: true,
        isWhole: true,
        isInFewRanges: true,
      });
    }
  }
});
