import { expect, test } from 'vitest';
import { UNFORMED } from '#protocol/admin/testing/status.ts';
import type { BootstrapRecord, MemberStatus } from '#protocol/admin/wire.ts';
import { clusterMembers, type Shape, shardNames } from './members.ts';
import { decideClusterMode, decideShards, type ObservedShape } from './shard-count.ts';
import { equalSlotRanges } from './slots.ts';

const MIB = 2 ** 20;

function shape(numShards: number): Shape {
  return { numShards, numReplicasPerShard: 0, transactionLog: { copies: 3 } };
}

/** Returns a cluster of `numShards` formed shards whose primaries report `status`. */
function formed(numShards: number, status: Partial<MemberStatus> = {}): ObservedShape {
  const ranges = equalSlotRanges(numShards);
  const records = shardNames(numShards).map(
    (shard, at): BootstrapRecord => ({
      clusterId: 'c',
      shard,
      createdAt: '',
      voters: [],
      slots: [ranges[at]],
    }),
  );
  const empty = { ...UNFORMED, maxmemoryBytes: 64 * MIB };
  const reported = { ...empty, role: 'primary', lease: true, term: 1, formed: true, ...status };
  const members = clusterMembers('shop', shape(numShards)).map((member) => ({
    ...member,
    status: member.kind === 'data' ? (reported as unknown as MemberStatus) : null,
  }));
  return {
    records: { formed: records, retiring: new Set(), retired: [], held: [], isAdopted: false },
    members,
    going: [],
    blocker: '',
  };
}

function decided(numShards: number, observed: ObservedShape): readonly string[] {
  const { shards, refusal } = decideShards(numShards, observed);
  const names = shards.map(({ name, leaving }) => (leaving ? `${name} leaves` : name));
  return refusal === null ? names : [...names, refusal.message];
}

test('a cluster gets the requested number of shards', () => {
  expect(
    decided(2, { ...formed(1), members: [], records: { ...formed(1).records, formed: [] } }),
  ).toEqual(['0001', '0002']);
  expect(decided(3, formed(1))).toEqual(['0001', '0002', '0003']);
  expect(decided(1, formed(2))).toEqual(['0001', '0002 leaves']);
});

test('while a primary is missing, no change starts, but a started change continues', () => {
  const silent = formed(2, { lease: false });
  const message = 'shard 0001 has no primary now';
  expect(decided(3, silent)).toEqual(['0001', '0002', `numShards stays 2: ${message}`]);
  expect(decided(1, silent)).toEqual(['0001', '0002', `numShards stays 2: ${message}`]);
  expect(decided(1, { ...silent, going: ['0002'] })).toEqual(['0001', '0002 leaves']);
  const added = { ...silent.members[0], name: 'shop-0003-001', shard: '0003', status: null };
  const begun = { ...silent, members: [...silent.members, added] };
  expect(decided(3, begun)).toEqual(['0001', '0002', '0003']);
});

test('shards can be added but not removed while search indexes are being built', () => {
  const building = formed(2, { isBuildingIndexes: true });
  expect(JSON.stringify(decided(1, building))).toContain('until the search indexes are built');
  expect(decided(3, building)).toEqual(decided(3, formed(2)));
});

test('shards are not removed if the data would not fit', () => {
  const full = formed(2, { memoryBytes: 60 * MIB, maxmemoryBytes: 100 * MIB });
  expect(decided(1, full)).toEqual([
    '0001',
    '0002',
    expect.stringContaining('numShards stays 2: with numShards 1, each shard needs 120 MiB'),
  ]);
});

test('a blocker keeps the shard count and is reported', () => {
  const observed = { ...formed(1), blocker: 'it is in standalone mode' };
  expect(decided(2, observed)).toEqual(['0001', 'numShards stays 1: it is in standalone mode']);
  expect(decided(1, observed)).toEqual(['0001']);
});

test('only a cluster with one shard can run in standalone mode', () => {
  expect(decideClusterMode(false, shape(1))).toEqual({ clusterMode: false, refused: [] });
  expect(decideClusterMode(true, shape(1))).toEqual({ clusterMode: true, refused: [] });
  expect(decideClusterMode(false, shape(3))).toEqual({
    clusterMode: true,
    refused: ['clusterMode stays true: there are 3 shards'],
  });
});

test('shards whose records are lost are kept, whatever number is requested', () => {
  const lost = { ...formed(2), records: { ...formed(2).records, formed: [] } };
  for (const count of [1, 3]) {
    expect(decided(count, lost)).toEqual([
      '0001',
      '0002',
      'numShards stays 2 until the record of shard 0001, 0002 is rebuilt',
    ]);
  }
});
