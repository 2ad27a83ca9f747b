import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { SEED } from '#base/testing/seeds.ts';
import type { MemberStatus } from '#protocol/admin/wire.ts';
import { type MigratingShard, planResharding } from '#control/topology/resharding.ts';
import { divide, type Measurement, type SlotAssignment } from './slot-assignment.ts';
import { equalSlotRanges, type SlotRange } from '#control/topology/slots.ts';

const MIB = 2 ** 20;
const LIMIT = 1000 * MIB;

/** The data in each slot, and the part of it that cannot spill. */
class Data {
  readonly bytes = new Float64Array(SLOT_COUNT);
  readonly ineligible = new Float64Array(SLOT_COUNT);

  measure() {
    return {
      survey: 1,
      bytes: this.bytes.slice(),
      memoryBytes: sumOf(this.bytes, [[0, SLOT_COUNT - 1]]),
    };
  }
}

function sumOf(bytes: Float64Array, slots: readonly SlotRange[]): number {
  return slots.reduce(
    (sum, [first, last]) => bytes.subarray(first, last + 1).reduce((a, b) => a + b, sum),
    0,
  );
}

function cluster(count: number, staying: number, data: Data, more = {}): MigratingShard[] {
  return equalSlotRanges(count).map((range, at) => {
    const status = {
      slots: [range.join('-')],
      settingsRevision: 1,
      moves: { slotsToGo: 0, moving: null, importing: 0, lastFailure: null },
      memoryBytes: sumOf(data.bytes, [range]),
      ineligibleBytes: sumOf(data.ineligible, [range]),
      maxmemoryBytes: LIMIT,
      ...more,
    } as unknown as MemberStatus;
    const primary = { name: `${at}-001`, status };
    return { name: String(at), members: [], primary, serves: true, leaving: at >= staying };
  });
}

/** Reconciles as the operator does, until the stored assignment stays the same. */
function settle(shards: MigratingShard[], stored: SlotAssignment | null, measured: Measurement) {
  let division = stored;
  for (let round = 0; ; round++) {
    const plan = planResharding(shards, 1, '', division);
    const next = plan.toDivide === undefined ? plan.toStore : divide(plan.toDivide, measured);
    if (next === undefined || round === 3) return { ...plan, division: division as SlotAssignment };
    division = next;
  }
}

/** Returns the most that a shard holds afterward, among those that gain any. */
function largestGrown(bytes: Float64Array, count: number, { slots }: SlotAssignment): number {
  const before = equalSlotRanges(count).map((range) => sumOf(bytes, [range]));
  const after = Object.values(slots).map((ranges) => sumOf(bytes, ranges));
  return Math.max(0, ...after.filter((size, at) => size > before[at]));
}

test(`a scale-in does not rely on sizes that newer data has outdated (SEED=${SEED})`, () => {
  const prng = new Prng(SEED);
  const outcomes = new Set<string>();
  for (let round = 0; round < 20; round++) {
    const count = 3 + prng.below(4);
    const tags = equalSlotRanges(count).map(([first]) => first);
    const data = new Data();
    for (const tag of tags) data.bytes[tag] = (250 + prng.below(100)) * MIB;
    const cached = data.measure();
    const { division } = settle(cluster(count, count - 1, data), null, cached);
    data.bytes[tags[count - 1]] += (round % 10) * 80 * MIB;
    const grown = cluster(count, count - 1, data);
    const old = settle(grown, division, cached);
    expect(old.blocker.includes('waiting for new slot sizes')).toBe(old.goals.size === 0);
    const fresh = settle(grown, old.division, data.measure());
    expect(fresh.toDivide).toBeUndefined();
    expect(fresh.isRefused === true).toBe(fresh.goals.size === 0);
    for (const { division: used } of [old, fresh].filter(({ goals }) => goals.size > 0)) {
      expect(largestGrown(data.bytes, count, used)).toBeLessThan(0.92 * LIMIT);
    }
    outcomes.add([old, fresh].map(({ goals }) => goals.size > 0).join());
  }
  expect([...outcomes]).toEqual(expect.arrayContaining(['true,true', 'false,false']));
});

test('a running migration continues although its staged keys count twice', () => {
  const data = new Data();
  data.bytes.fill(0.1 * MIB);
  const { division } = settle(cluster(3, 2, data), null, data.measure());
  const moves = { slotsToGo: 1, moving: null, importing: 0, lastFailure: null };
  const plan = planResharding(cluster(3, 2, data, { moves, memoryBytes: LIMIT }), 1, '', division);
  expect(plan.goals.get('2')).toHaveLength(2);
  expect(plan.toDivide).toBeUndefined();
});

test('a reverted scale-in moves no slot, and the next one measures again', () => {
  const tags = equalSlotRanges(3).map(([first]) => first);
  const data = new Data();
  for (const tag of tags) data.bytes[tag] = 400 * MIB;
  const first = settle(cluster(3, 2, data), null, data.measure());
  expect(first.goals.size).not.toBe(0);
  const reverted = settle(cluster(3, 3, data), first.division, data.measure());
  expect(reverted).toMatchObject({ goals: new Map(), slotsToGo: 0 });
  expect(reverted.toStore).toBeUndefined();
  // The total stays the same, so only a measurement shows that the old assignment overfills the first shard.
  for (const [at, size] of [550, 100, 550].entries()) data.bytes[tags[at]] = size * MIB;
  expect(largestGrown(data.bytes, 3, first.division)).toBeGreaterThan(LIMIT);
  const second = settle(cluster(3, 2, data), reverted.division, data.measure());
  expect(second.goals.size).not.toBe(0);
  expect(largestGrown(data.bytes, 3, second.division)).toBe(650 * MIB);
});

test(`a scale-in never fills over 90% of a resident limit with data that cannot spill (SEED=${SEED})`, () => {
  const prng = new Prng(SEED);
  const tiering = { maxmemoryBytes: 10 * LIMIT, maxResidentBytes: LIMIT };
  const outcomes = new Set<boolean>();
  for (let round = 0; round < 40; round++) {
    const count = 3 + prng.below(4);
    const data = new Data();
    const mostMib = round % 2 === 0 ? 300 : 800;
    for (const [first, last] of equalSlotRanges(count)) {
      const tag = first + prng.below(last - first);
      data.ineligible[tag] = (mostMib - prng.below(300)) * MIB;
      data.bytes[tag] = data.ineligible[tag];
      data.bytes[last] = prng.below(3000) * MIB;
    }
    const plan = settle(cluster(count, count - 1, data, tiering), null, data.measure());
    const migrates = plan.goals.size > 0;
    outcomes.add(migrates);
    const grownBytes = migrates ? largestGrown(data.ineligible, count, plan.division) : 0;
    expect(grownBytes).toBeLessThanOrEqual(0.9 * LIMIT);
    expect(plan.isRefused === true && plan.blocker.includes('cannot spill')).toBe(!migrates);
    const larger = cluster(count, count - 1, data, { ...tiering, maxResidentBytes: 6 * LIMIT });
    expect(planResharding(larger, 1, '', plan.division).goals.size).not.toBe(0);
  }
  expect(outcomes.size).toBe(2);
});

test(`every accepted change finishes, although no shard accepts slots beyond its limit (SEED=${SEED})`, () => {
  const prng = new Prng(SEED);
  let accepted = 0;
  for (let round = 0; round < 60; round++) {
    const count = 3 + prng.below(2);
    const isScaleIn = round % 2 === 0;
    // The last shard is nearly or completely empty. Each other one is nearly full, of hash tags or of small keys.
    const data = new Data();
    for (const [at, [first, last]] of equalSlotRanges(count).entries()) {
      const size =
        (at < count - 1 ? 600 + prng.below(390) : Number(isScaleIn) * prng.below(20)) * MIB;
      const tags = prng.below(3) * 2;
      if (tags === 0) data.bytes.fill(size / (last - first + 1), first, last + 1);
      else data.bytes.fill(size / tags, first, first + tags);
    }
    const shards = cluster(count, isScaleIn ? count - 1 : count, data);
    if (!isScaleIn) {
      // The last shard is new, and the first one owns its empty range.
      const slots = shards.map(({ primary }) => primary?.status.slots as string[]);
      slots[0].push(...slots[count - 1].splice(0));
    }
    const { goals } = settle(shards, null, data.measure());
    accepted += Number(goals.size > 0);
    // In the worst order, a shard receives all its slots before it sends any.
    const loads = shards.map(({ primary }) => primary?.status.memoryBytes ?? 0);
    const transfers = [...goals].flatMap(([from, targets]) =>
      targets.map(({ shard, slots }) => ({
        from: +from,
        to: +shard,
        size: sumOf(data.bytes, slots),
      })),
    );
    const peaks = loads.map((load, at) =>
      transfers.reduce((sum, { to, size }) => sum + (to === at ? size : 0), load),
    );
    const limit = isScaleIn ? 0.95 * LIMIT : LIMIT;
    const waits = transfers.filter(({ to, size }) => size > 0 && peaks[to] > limit);
    expect(waits.filter(({ from }) => waits.some(({ to }) => to === from))).toEqual([]);
    expect(isScaleIn ? waits : []).toEqual([]);
  }
  expect(accepted).toBeGreaterThan(30);
});

test('a scale-in that fits as it is does not make two full shards exchange slots', () => {
  const [[first], [from, to]] = equalSlotRanges(3);
  const data = new Data();
  data.bytes.fill(470 * MIB, first, first + 2);
  data.bytes.fill((620 * MIB) / (to - from + 1), from, to + 1);
  expect([...settle(cluster(3, 2, data), null, data.measure()).goals.keys()]).toEqual(['2']);
});

test('only the goals of a scale-in tell the targets to keep memory free', () => {
  const data = new Data();
  data.bytes.fill(0.1 * MIB);
  const flagsOf = (shards: ReturnType<typeof cluster>) =>
    new Set(
      [...settle(shards, null, data.measure()).goals.values()]
        .flat()
        .map(({ isScaleIn }) => isScaleIn),
    );
  expect(flagsOf(cluster(3, 2, data))).toEqual(new Set([true]));
  data.bytes.fill(0, 0, 8192);
  const [first, ...others] = cluster(3, 3, data);
  const empty = {
    ...first,
    name: 'new',
    primary: first.primary && {
      ...first.primary,
      status: { ...first.primary.status, slots: [], memoryBytes: 0 },
    },
  };
  expect(flagsOf([first, ...others, empty])).toEqual(new Set([undefined]));
});

test(`a scale-out ends although the data grows unevenly after its measurement (SEED=${SEED})`, () => {
  const prng = new Prng(SEED);
  for (let round = 0; round < 10; round++) {
    const count = 3 + prng.below(2);
    const data = new Data();
    // The measurement sees an index that covers only the first slots. The whole data fills up to 75% of all shards.
    const indexed = 1000 + prng.below(4000);
    const slotBytes = ((0.6 + prng.below(15) / 100) * LIMIT * count) / SLOT_COUNT;
    data.bytes.fill(slotBytes / 8).fill(slotBytes, 0, indexed);
    const owner = new Int16Array(SLOT_COUNT);
    const observe = () =>
      cluster(count, count, data, { maxmemoryPolicy: 'noeviction' }).map((shard, at) => {
        const slots = [...owner.keys()].filter((slot) => owner[slot] === at);
        const memoryBytes = slots.reduce((sum, slot) => sum + data.bytes[slot], 0);
        Object.assign(shard.primary?.status ?? {}, { slots: slots.map(String), memoryBytes });
        return shard;
      });
    let plan = settle(observe(), null, data.measure());
    for (let pass = 0; pass < 10 && plan.goals.size > 0; pass++) {
      const loads = observe().map(({ primary }) => primary?.status.memoryBytes ?? 0);
      for (const { shard, slots } of [...plan.goals.values()].flat()) {
        for (const [first, last] of slots) {
          for (let slot = first; slot <= last && loads[+shard] + slotBytes < LIMIT; slot++) {
            owner[slot] = +shard;
            data.bytes[slot] = slotBytes;
            loads[+shard] += slotBytes;
          }
        }
      }
      plan = settle(observe(), plan.division, data.measure());
    }
    expect(plan.slotsToGo).toBe(0);
  }
});
