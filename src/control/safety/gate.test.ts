/** Tests the gate on evidence that the planners never give it, so that the operator's simulator cannot. */
import { expect, test } from 'vitest';
import { shardMembers } from '#control/topology/members.ts';
import type { BootstrapRecord, MemberStatus } from '#protocol/admin/wire.ts';
import { type Evidence, type MemberEvidence, type Step, whyUnsafe } from './gate.ts';

const SLOTS = { '0001': '0-8191', '0003': '8192-16383' };
const MEMBER = { name: 'shop-0003-002', shard: '0003' };

function recordOf(shard: string): BootstrapRecord {
  return { clusterId: 'c', shard, createdAt: '', voters: [], slots: [[8192, 16383]] };
}

/** Each bit of `lost` removes one of the six statuses or one of the two records. */
function evidence(lost = 0, slots = SLOTS): Evidence {
  const shards = Object.entries(slots).map(([shard, range], number): [string, MemberEvidence[]] => {
    const members = shardMembers('shop', shard, { data: 2, log: 1 });
    const voters = members.map(({ name }) => name);
    const common = {
      formed: true,
      quorum: true,
      voters,
      learners: [],
      leader: voters[0],
      slots: range ? [range] : [],
      configIndex: 0,
      commitIndex: 1,
    };
    return [
      shard,
      members.map((member, at) => {
        const status: Partial<MemberStatus> = {
          ...common,
          memberId: member.name,
          role: at === 0 ? 'primary' : 'replica',
          lease: at === 0,
        };
        const isLost = (lost >> (3 * number + at)) % 2 === 1;
        return {
          ...member,
          status: isLost ? null : (status as MemberStatus),
          volume: 'present',
          process: 'ready',
          missingKeys: [],
        };
      }),
    ];
  });
  const recorded = Object.keys(slots).filter((_, at) => (lost >> (6 + at)) % 2 === 0);
  return {
    clusterId: 'c',
    isProtected: false,
    shards: new Map(shards),
    records: new Map(recorded.map((shard) => [shard, recordOf(shard)])),
    retired: new Set(),
  };
}

test.each<Step>([
  { step: 'remove-shard', shard: '0003' },
  { step: 'remove-member', member: MEMBER },
  { step: 'form-shard', record: recordOf('0002') },
  { step: 'form-shard', record: recordOf('0003') },
  { step: 'replace-ca', clusterId: 'other' },
])('no combination of missing answers and records permits $step against live data', (step) => {
  const permitted = Array.from({ length: 256 }, (_, lost) => lost).filter(
    (lost) => whyUnsafe(step, evidence(lost)) === '',
  );
  expect(permitted).toEqual([]);
});

test('a shard can be removed once the others own all slots', () => {
  expect(
    whyUnsafe(
      { step: 'remove-shard', shard: '0003' },
      evidence(0, { '0001': '0-16383', '0003': '' }),
    ),
  ).toBe('');
});

test.each(['restart', 'replace-volume', 'delete-volume'] as const)(
  '%s requires the answers of both other voters',
  (step) => {
    for (let lost = 0; lost < 256; lost++) {
      expect(whyUnsafe({ step, member: MEMBER }, evidence(lost)) === '').toBe(
        (lost & 0b101_000) === 0,
      );
    }
  },
);

test('deletion protection keeps even a volume that its member has left', () => {
  expect(
    whyUnsafe({ step: 'delete-volume', member: MEMBER }, { ...evidence(), isProtected: true }),
  ).toContain('deletion protection');
});

test.each(['present', 'retired', 'deleting'] as const)(
  'a learner on a %s volume is promoted only if the volume stays',
  (volume) => {
    const base = evidence();
    const shards = new Map([
      ['0003', base.shards.get('0003')?.map((one) => ({ ...one, volume })) ?? []],
    ]);
    expect(whyUnsafe({ step: 'promote', member: MEMBER }, { ...base, shards }) === '').toBe(
      volume === 'present',
    );
  },
);
