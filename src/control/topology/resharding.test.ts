import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { SEED } from '#base/testing/seeds.ts';
import type { MemberStatus, MigrationStatus } from '#protocol/admin/wire.ts';
import { type MigratingShard, ownersOf, planResharding, unownedSlots } from './resharding.ts';
import { divide } from './assignment/slot-assignment.ts';
import { equalSlotRanges } from './slots.ts';

const STILL: MigrationStatus = { slotsToGo: 0, moving: null, importing: 0, lastFailure: null };

/** Returns a shard whose primary reports these slots and migrations. */
function shard(
  name: string,
  slots: readonly string[],
  moves: Partial<MigrationStatus> = {},
  more: Partial<MigratingShard> = {},
): MigratingShard {
  const status = { slots, settingsRevision: 1, moves: { ...STILL, ...moves } } as MemberStatus;
  const primary = { name: `${name}-001`, status };
  return { name, members: [], primary, serves: true, leaving: false, ...more };
}

const MOVING: MigrationStatus['moving'] = {
  slots: [8192, 9000],
  to: '2',
  keys: 1,
  bytes: 1,
  state: 'deciding',
};

test("a slice that its source has released but its target does not own yet counts as the target's", () => {
  const source = shard('1', ['0-8191'], { moving: MOVING });
  const owners = ownersOf([source, shard('2', ['9001-16383'])]);
  expect(owners?.[1].slots).toEqual([
    [9001, 16_383],
    [8192, 9000],
  ]);
  const before = shard('1', ['0-9000'], { moving: MOVING });
  expect(ownersOf([before, shard('2', ['9001-16383'])])?.[1].slots).toEqual([[9001, 16_383]]);
});

test('no goals are sent while the slot owners are unknown', () => {
  const silent = shard('2', [], {}, { primary: undefined, serves: false });
  const nothing = { goals: new Map(), slotsToGo: null, empty: [], blocker: '' };
  expect(planResharding([shard('1', ['0-16383']), silent], 1)).toEqual(nothing);
  // A slice migrated between the status requests to the two shards.
  expect(planResharding([shard('1', ['0-8191']), shard('2', ['8193-16383'])], 1)).toEqual(nothing);
});

test('no slots migrate to a shard that is not serving or has older settings', () => {
  const whole = shard('1', ['0-16383']);
  expect(planResharding([whole, shard('2', [])], 1).goals.size).toBe(1);
  for (const [late, revision] of [
    [shard('2', [], {}, { serves: false }), 1],
    [shard('2', []), 2],
  ] as const) {
    expect(planResharding([whole, late], revision)).toMatchObject({
      goals: new Map(),
      slotsToGo: 8192,
    });
  }
});

test('an obsolete migration goal is cleared', () => {
  const exporting = shard('1', ['0-8191'], { slotsToGo: 100 });
  expect(planResharding([exporting, shard('2', ['8192-16383'])], 1).goals).toEqual(
    new Map([['1', []]]),
  );
});

test('a leaving shard is empty only if it is not importing slots either', () => {
  const whole = shard('1', ['0-16383']);
  const leaving = { leaving: true };
  expect(planResharding([whole, shard('2', [], {}, leaving)], 1).empty).toEqual(['2']);
  expect(planResharding([whole, shard('2', [], { importing: 1 }, leaving)], 1).empty).toEqual([]);
});

test('the reason for a failed migration is reported', () => {
  const failed = shard('1', ['0-16383'], { lastFailure: { reason: 'shard 2 is full', agoMs: 1 } });
  expect(planResharding([failed, shard('2', [])], 1).blocker).toBe(
    'shard 1 is retrying its slot migration: shard 2 is full',
  );
});

test('slots count as unowned only if they were also unowned in the previous status', () => {
  const [one, two] = [shard('1', ['0-99']), shard('2', ['200-16383'])];
  const before = (slots: string) => [
    { name: '1', slots: [slots] },
    { name: '2', slots: ['200-16383'] },
    { name: '3', slots: ['100-199'] },
  ];
  expect(unownedSlots([one, two], before('0-99'))).toEqual([[100, 199]]);
  expect(unownedSlots([one, two], before('0-149'))).toEqual([[150, 199]]);
  expect(unownedSlots([one, two], [])).toBeNull();
  // The source has dropped the slice, and the target is waiting for its log to commit it.
  const coming = shard('2', ['200-16383'], { importing: 100 });
  expect(unownedSlots([one, coming], before('0-99'))).toBeNull();
});

test('during a pause, migration goals are cleared and no shard is removed', () => {
  const exporting = shard('1', ['0-16383'], { slotsToGo: 100 });
  const empty = shard('3', [], {}, { leaving: true });
  expect(planResharding([exporting, shard('2', []), empty], 1, 'a backup is made')).toEqual({
    goals: new Map([['1', []]]),
    slotsToGo: 8192,
    empty: [],
    blocker: 'a backup is made',
  });
});

test(`a scale-in never grows a shard beyond 90% of maxmemory, however uneven the slots are (SEED=${SEED})`, () => {
  const prng = new Prng(SEED);
  const maxmemoryBytes = 1000 * 2 ** 20;
  const outcomes = new Set<string>();
  for (let round = 0; round < 60; round++) {
    const ranges = equalSlotRanges(3 + prng.below(4));
    // Each shard has one large hash tag. All data fits into one shard less on average.
    const bytes = new Float64Array(SLOT_COUNT);
    const most = (0.8 * maxmemoryBytes * (ranges.length - 1)) / ranges.length;
    // The ranges of percentages include clusters that never fit and clusters that always do.
    const least = 40 + 10 * (round % 6);
    const spread = round % 12 === 0 ? 10 : 100 - least;
    for (const [first] of ranges)
      bytes[first] = Math.floor((most * (least + prng.below(spread + 1))) / 100);
    const total = bytes.reduce((sum, size) => sum + size, 0);
    const cluster = (limitBytes: number, share = 1): MigratingShard[] =>
      ranges.map((range, at) => {
        const one = shard(String(at), [range.join('-')], {}, { leaving: at === ranges.length - 1 });
        const sizes = { memoryBytes: bytes[range[0]] * share, maxmemoryBytes: limitBytes };
        Object.assign(one.primary?.status ?? {}, sizes);
        return one;
      });
    const { toDivide = [] } = planResharding(cluster(maxmemoryBytes), 1);
    const division = divide(toDivide, { survey: 1, bytes, memoryBytes: total });
    const loads = Object.values(division.slots).map((slots) =>
      slots.reduce(
        (sum, [first, last]) => bytes.subarray(first, last + 1).reduce((a, b) => a + b, sum),
        0,
      ),
    );
    const fits = Math.max(...loads) <= 0.9 * maxmemoryBytes;
    outcomes.add(String(fits));
    const { goals, isRefused = false } = planResharding(cluster(maxmemoryBytes), 1, '', division);
    expect({ migrates: goals.size > 0, isRefused }).toEqual({ migrates: fits, isRefused: !fits });
    expect(planResharding(cluster(2 * maxmemoryBytes), 1, '', division).goals.size).not.toBe(0);
    // After a deletion, the slots are measured again instead of staying refused.
    const smaller = planResharding(cluster(maxmemoryBytes, 0.5), 1, '', division);
    expect([smaller.toDivide === undefined, smaller.isRefused]).toEqual([fits, undefined]);
  }
  expect(outcomes.size).toBe(2);
});
