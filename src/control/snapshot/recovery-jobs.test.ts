import { expect, test } from 'vitest';
import { replayLimits } from './recovery-jobs.ts';

const PLAIN = { maxmemoryBytes: 4 };
const TIERED = { maxmemoryBytes: 20, maxResidentBytes: 2 };

test.each([
  [PLAIN, { maxmemoryBytes: 8 }, { maxmemoryBytes: 8 }],
  [PLAIN, null, PLAIN],
  [PLAIN, TIERED, { maxmemoryBytes: 20, maxResidentBytes: 4 }],
  [TIERED, PLAIN, { maxmemoryBytes: 20, maxResidentBytes: 4 }],
  [TIERED, TIERED, TIERED],
  [TIERED, null, { maxmemoryBytes: 60, maxResidentBytes: 2 }],
])('a replay into %o from %o, with five shards for two, has %o', (own, archived, expected) => {
  expect(replayLimits(own, archived, 5 / 2)).toEqual(expected);
});
