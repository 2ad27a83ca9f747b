import { expect, test } from 'vitest';
import { withDefaults } from '#protocol/config/arguments.ts';
import { memberOptionsOf, raftOptionsOf } from './configure.ts';

const OPTIONS = withDefaults({ member: 'a', shard: '0001', cluster: 'shop', dataDir: '/data' });

test('in standalone mode, commands wait for a primary for longer than an election takes under load', () => {
  const parkMs = (clusterMode: 'yes' | 'no', isWhole = true): number =>
    memberOptionsOf({ ...OPTIONS, clusterMode }, 2 ** 20, { isWhole }).limits.leaderlessParkMs;
  expect(parkMs('no')).toBe(10_000);
  expect(parkMs('yes')).toBe(1200);
  expect(parkMs('no', false)).toBe(1200);
});

test('the bytes in flight to a follower are a whole number, because they limit reads of the log', () => {
  for (let extraBytes = 0; extraBytes < 8; extraBytes++) {
    const options = { ...OPTIONS, maxBatchBytes: 1024, maxInFlightBytes: 2 ** 23 + extraBytes };
    expect(raftOptionsOf(options).maxInFlightBytes).toBe(2 ** 20);
  }
});
