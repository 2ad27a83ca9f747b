/** Tests the formation decisions that the operator and local mode derive from the members' statuses. */
import { expect, test } from 'vitest';
import { UNFORMED } from '#protocol/admin/testing/status.ts';
import type { BootstrapRecord, MemberStatus } from '#protocol/admin/wire.ts';
import {
  primaryOf,
  type SeenMember,
  type ShardInputs,
  type ShardView,
  viewShard,
} from './shard.ts';

const NAMES = ['shop-0001-001', 'shop-0001-002', 'shop-0001-l01'];
const NOW = '2026-01-01T00:00:00Z';

const RECORD: BootstrapRecord = {
  clusterId: 'c',
  shard: '0001',
  createdAt: NOW,
  voters: NAMES.map((name, at) => ({
    name,
    memberId: `id${at}`,
    kind: at === 2 ? 'log' : 'data',
    host: `${name}.nodes`,
    peerPort: 7000 + at,
  })),
  slots: [[0, 16383]],
};

function status(at: number, changes: Partial<MemberStatus> = {}): MemberStatus {
  return {
    ...UNFORMED,
    member: NAMES[at],
    memberId: `id${at}`,
    kind: at === 2 ? 'log' : 'data',
    ...changes,
  };
}

/** Returns the members with the status changes from `change`. Null means that the member does not respond. */
function members(change: (at: number) => Partial<MemberStatus> | null): SeenMember[] {
  return RECORD.voters.map(({ name, kind, host, peerPort }, at) => {
    const changes = change(at);
    const ordinal = at === 1 ? 2 : 1;
    const member = { name, shard: '0001', kind, ordinal, host, peerPort };
    return { ...member, status: changes === null ? null : status(at, changes) };
  });
}

function view(seen: readonly SeenMember[], observed: Partial<ShardInputs> = {}): ShardView {
  const remedies = { removeDisks: 'remove the disks', beginEmpty: 'forget the shard' };
  const shard: ShardInputs = {
    shard: '0001',
    members: seen,
    record: undefined,
    clusterId: 'c',
    slots: [0, 16383],
    adoptClusterId: '',
    remedies,
  };
  return viewShard({ ...shard, ...observed }, NOW);
}

const formed = (at: number): Partial<MemberStatus> => ({
  formed: true,
  clusterId: 'c',
  leader: 'id0',
  voters: ['id0', 'id1', 'id2'],
  ...(at === 0
    ? { role: 'primary', lease: true, term: 3 }
    : { role: at === 2 ? 'log' : 'replica' }),
});

test('a bootstrap record names every member with its memberId and address', () => {
  expect(view(members(() => ({}))).formation).toEqual({ step: 'record', record: RECORD });
});

test('no record is created while a member does not respond', () => {
  const { formation } = view(members((at) => (at === 2 ? null : {})));
  expect(formation).toEqual({ step: 'wait', why: 'shop-0001-l01 does not answer yet' });
});

test('no record is created if a disk ever belonged to a shard, and the message offers both fixes', () => {
  const { formation } = view(members((at) => (at === 1 ? { ...formed(1), clusterId: 'd' } : {})));
  expect(formation).toEqual({
    step: 'blocked',
    reason: 'ForeignVolume',
    message:
      'the volumes of shop-0001-002 hold the data of the cluster d: set storage.adoptClusterId to d to adopt ' +
      'it, or remove the disks to start empty',
  });
  const disk = { everFormed: true, healthy: true, freeBytes: 1, totalBytes: 1 };
  const archived = view(members((at) => (at === 1 ? { disk } : {}))).formation;
  expect(archived).toMatchObject({ step: 'blocked', reason: 'ForeignVolume' });
});

test('the members that a record names receive it, even if others do not respond', () => {
  const seen = members((at) => (at === 0 ? null : at === 1 ? formed(1) : {}));
  const { formation } = view(seen, { record: RECORD });
  expect(formation).toEqual({
    step: 'bootstrap',
    members: ['shop-0001-l01'],
    record: RECORD,
  });
});

test('a disk or a record of another cluster blocks the shard', () => {
  const foreign = members((at) => ({ ...formed(at), ...(at === 1 ? { clusterId: 'other' } : {}) }));
  expect(view(foreign, { record: RECORD }).formation).toMatchObject({
    reason: 'IdentityConflict',
    message: "the volume of shop-0001-002 belongs to the cluster other, but this cluster's ID is c",
  });
  const { formation, membership } = view(members(formed), { record: RECORD, clusterId: 'new' });
  expect(formation).toMatchObject({
    reason: 'IdentityConflict',
    message:
      "the bootstrap record of shard 0001 belongs to the cluster c, but this cluster's ID is new",
  });
  expect(membership).toBeNull();
});

test('a formed shard whose disks are all empty is reported as DataLost and is not formed again', () => {
  const { formation, membership } = view(
    members((at) => ({ memberId: `new${at}` })),
    { record: RECORD },
  );
  expect(formation).toEqual({
    step: 'blocked',
    reason: 'DataLost',
    message:
      'every member of shard 0001 has an empty disk: its data is lost unless its volumes can be ' +
      'restored. The shard is not recreated automatically. To start it empty, forget the shard',
  });
  expect(membership).toBeNull();
});

test.each([
  ['does not answer', null],
  ['has its disk', formed(1)],
  ['was never given the record', {}],
])('data is not reported as lost while one member %s', (_, changes) => {
  const seen = members((at) => (at === 1 ? changes : { memberId: `new${at}` }));
  expect(view(seen, { record: RECORD }).formation.step).not.toBe('blocked');
});

test('an empty disk that the record does not name joins once there is a leader, and is never bootstrapped', () => {
  const seen = (leads: boolean) =>
    members((at) => {
      if (at === 1) return { memberId: 'new' };
      return { ...formed(at), ...(leads ? {} : { leader: '', lease: false }) };
    });
  const led = view(seen(true), { record: RECORD });
  expect([led.formation, led.membership]).toEqual([
    { step: 'formed' },
    { step: 'join', member: 'shop-0001-002' },
  ]);
  const headless = view(seen(false), { record: RECORD });
  expect([headless.formation, headless.membership]).toEqual([
    { step: 'formed' },
    { step: 'leaderless' },
  ]);
});

test('of two members that report being the primary, the one with the newer term wins', () => {
  const both = members((at) =>
    at < 2 ? { role: 'primary', lease: true, term: at === 1 ? 8 : 7 } : {},
  );
  expect(primaryOf(both)?.name).toBe('shop-0001-002');
  expect(primaryOf(members(() => ({ role: 'primary', lease: false })))).toBeUndefined();
});

test('a shard is formed from a backup when every first voter holds its initial snapshot', () => {
  const seed = (digest: string, voters = ['id2', 'id0', 'id1']) => ({
    seed: { digest, records: 3, voters },
  });
  const all = members(() => seed('aa'));
  const step = (seen: SeenMember[], digest: string | null) =>
    view(seen, { seed: digest }).formation;
  expect(step(all, null)).toMatchObject({
    step: 'wait',
    why: expect.stringContaining('has not been uploaded yet'),
  });
  const mixed = members((at) => seed(at === 2 ? 'old' : 'aa'));
  expect(step(mixed, 'aa')).toMatchObject({
    step: 'wait',
    why: 'shop-0001-l01 does not have the initial snapshot',
  });
  const ofOthers = members((at) => (at === 2 ? seed('aa', ['id0', 'id1', 'id9']) : seed('aa')));
  expect(step(ofOthers, 'aa')).toMatchObject({
    step: 'wait',
    why: 'the initial snapshot on shop-0001-l01 was created for other members',
  });
  expect(step(all, 'aa')).toMatchObject({ step: 'record', record: { seed: { digest: 'aa' } } });
  expect(view(all).formation).not.toHaveProperty('record.seed');
});
