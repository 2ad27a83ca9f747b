import { expect, test } from 'vitest';
import type { MemberStatus, MigrationStatus } from '#protocol/admin/wire.ts';
import { type MigratingShard, ownersOf, planResharding, unownedSlots } from './resharding.ts';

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
