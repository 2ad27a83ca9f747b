import { expect, test } from 'vitest';
import { clockSkewed } from './clocks.ts';

function shardsWith(...skews: (number | undefined)[]): Parameters<typeof clockSkewed>[0] {
  const members = skews.map((clockSkewMs, at) => ({
    name: `m${at}`,
    status: clockSkewMs === undefined ? null : { clockSkewMs },
  }));
  return [{ members }];
}

test('the condition names each member whose clock is more than a second ahead or behind', () => {
  expect(clockSkewed(shardsWith(0, 900, undefined))).toEqual([]);
  expect(clockSkewed(shardsWith(86_400_000, 0, -1500))).toEqual([
    {
      type: 'ClockSkewed',
      status: 'True',
      reason: 'ClocksDiffer',
      message: 'clocks differ from the shard time: m0 is ahead, m2 is behind',
    },
  ]);
});
