import { expect, test } from 'vitest';
import type { MemberStatus } from '#protocol/admin/wire.ts';
import { describeRemainder, planRecovery, remainderOf } from './recovery.ts';
import type { PastOwnership } from './resharding.ts';
import type { SeenMember, ShardView } from './shard.ts';

type Seen = Parameters<typeof planRecovery>[1][number];

const WHOLE: PastOwnership = { owners: [], wasWhole: true };
const VOTERS = ['a1', 'b2', 'c3'];
const STATUS = {
  formed: true,
  clusterId: 'id',
  shard: '0001',
  version: '1',
  term: 4,
  leader: '',
  lease: false,
  lastIndex: 100,
  lastTerm: 3,
  configIndex: 1,
  voters: VOTERS,
  slots: ['0-16383'],
} as unknown as MemberStatus;

function member(name: string, changes: Partial<MemberStatus> | null): SeenMember {
  const status = changes === null ? null : { ...STATUS, ...changes };
  return { name, shard: '0001', kind: 'data', ordinal: 1, host: '', peerPort: 0, status };
}

function shard(members: readonly SeenMember[], changes: Partial<ShardView> = {}): Seen {
  const record = { voters: VOTERS } as unknown as ShardView['record'];
  const formation = { step: 'formed' } as const;
  return { name: '0001', members, record, formation, primary: undefined, ...changes };
}

const LOST = shard([
  member('s-1', { memberId: 'a1' }),
  member('s-2', { memberId: 'd4', formed: false, voters: [] }),
  member('s-3', null),
]);

/** Another shard, whose primary owns these slots. */
function other(slots: readonly string[], moving = false): Seen {
  const moves = { moving: moving ? {} : null } as MemberStatus['moves'];
  const status = { ...STATUS, shard: '0002', slots, moves } as MemberStatus;
  return shard([], { name: '0002', primary: { name: 's-9', status } });
}

test('a recovery request names the shard, the last entry, and the member by name or memberId', () => {
  const request = {
    clusterId: 'id',
    shard: '0001',
    memberId: 'a1',
    lastIndex: 100,
    lastTerm: 3,
    slots: [[0, 16383]],
  };
  expect(planRecovery('0001/s-1:100', [LOST], WHOLE)).toEqual({ member: 's-1', request });
  expect(planRecovery('0001/a1:100', [LOST], WHOLE)).toEqual({ member: 's-1', request });
});

test('an invalid recovery request is refused with a reason', () => {
  const refused = (argument: string, seen = LOST): unknown => planRecovery(argument, [seen], WHOLE);
  expect(refused('')).toEqual({ refused: 'nothing is not SHARD/MEMBER:INDEX' });
  expect(refused('0001')).toEqual({ refused: '0001 is not SHARD/MEMBER:INDEX' });
  expect(refused('0007/s-1:100')).toEqual({ refused: 'there is no shard 0007' });
  expect(refused('0001/s-8:100')).toEqual({ refused: 'shard 0001 has no member s-8' });
  expect(refused('0001/s-2:100')).toEqual({
    refused: 's-2 is not a surviving voter of shard 0001',
  });
  expect(refused('0001/s-1:99')).toEqual({ refused: 'the last entry of s-1 is 100, not 99' });
  const two = shard([member('s-1', { memberId: 'a1' }), member('s-2', { memberId: 'b2' })]);
  const whole = { refused: 'shard 0001 has not lost its majority' };
  expect(refused('0001/s-1:100', two)).toEqual(whole);
  const led = { memberId: 'a1', leader: 'a1', lease: true };
  expect(refused('0001/s-1:100', shard([member('s-1', led)]))).toEqual(whole);
});

test('a recovery that succeeded without a response is reported as done', () => {
  const led = { memberId: 'a1', leader: 'a1', lease: true, term: 2 ** 40, voters: ['a1'] };
  expect(planRecovery('0001/s-1:100', [shard([member('s-1', led)])], WHOLE)).toEqual({
    isDone: true,
  });
});

test('the shard continues with the slots that it had and no other shard owns, regardless of its log', () => {
  const slotsBeside = (seen: Seen, owners: PastOwnership['owners'] = []): unknown => {
    const plan = planRecovery('0001/s-1:100', [LOST, seen], { ...WHOLE, owners });
    return 'request' in plan ? plan.request.slots : plan;
  };
  expect(slotsBeside(other(['0-99', '8000-16383']))).toEqual([[100, 7999]]);
  expect(slotsBeside(other(['0-99'], true))).toEqual({
    waitsFor: 'shard 0002 to finish its slot migration',
  });
  const gone = shard([], { name: '0002' });
  expect(slotsBeside(gone)).toEqual({ waitsFor: 'shard 0002 to report its slots' });
  expect(slotsBeside(gone, [{ name: '0002', slots: ['5000-16383'] }])).toEqual([[0, 4999]]);
  const unformed = shard([], { name: '0002', record: undefined });
  expect(slotsBeside(unformed)).toEqual([[0, 16383]]);
  // While some owners are unknown, the shard keeps the slots from its log and from its primary's last status.
  const half = shard([member('s-1', { memberId: 'a1', slots: ['0-9', '20'] })]);
  const before = [{ name: '0001', slots: ['20-29'] }];
  const plan = planRecovery(
    '0001/s-1:100',
    [half, other(['0-4']), { ...gone, record: undefined }],
    { ...WHOLE, owners: before },
  );
  expect(plan).toMatchObject({
    request: {
      slots: [
        [5, 9],
        [20, 29],
      ],
    },
  });
});

test('the survivor with the newest log is listed first, with the command to run', () => {
  const five = { voters: ['a1', 'b2', 'c3', 'd4', 'e5'] };
  const left = shard([
    member('s-1', { ...five, memberId: 'a1', lastTerm: 2, lastIndex: 300 }),
    member('s-2', { ...five, memberId: 'b2' }),
    member('s-3', null),
  ]);
  const remainder = remainderOf(left);
  if (remainder === null) throw new Error('there is a majority');
  const text = describeRemainder(remainder, '0001', (argument) => `type ${argument}`);
  expect(text).toContain(
    'of 5 voters there is only s-2 (log up to entry 100 of term 3), s-1 (log up to entry 300 of term 2)',
  );
  expect(text).toContain('For s-2: type 0001/s-2:100');
  const empty = remainderOf(shard([member('s-1', null)]));
  expect(empty).toEqual({ voters: 3, survivors: [], damaged: [] });
});
