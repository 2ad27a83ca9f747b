import { expect, test } from 'vitest';
import { membersToDial, type PlannedMember } from './link-plan.ts';

function clusterOf(shards: number): PlannedMember[] {
  return Array.from({ length: shards }, (_, at) => String(at + 1).padStart(4, '0')).flatMap(
    (shard): PlannedMember[] => [
      { name: `${shard}-001`, shard, kind: 'data' },
      { name: `${shard}-002`, shard, kind: 'data' },
      { name: `${shard}-l01`, shard, kind: 'log' },
    ],
  );
}

test('a data member dials its shard and all other data members', () => {
  const members = clusterOf(2);
  const names = membersToDial(members[0], members).map(({ name }) => name);
  expect(names).toEqual(['0001-002', '0001-l01', '0002-001', '0002-002']);
});

test.each([1, 2, 40])('a log member dials its shard and up to three of %i shards', (shards) => {
  const members = clusterOf(shards);
  const dialed = members
    .filter(({ kind }) => kind === 'log')
    .flatMap((self) => {
      const chosen = membersToDial(self, members);
      expect(chosen.every(({ kind }) => kind === 'data')).toBe(true);
      expect(chosen.filter(({ shard }) => shard === self.shard)).toHaveLength(2);
      return chosen.filter(({ shard }) => shard !== self.shard);
    });
  const counts = [...Map.groupBy(dialed, ({ shard }) => shard).values()].map(
    ({ length }) => length,
  );
  expect(counts).toEqual(shards === 1 ? [] : Array(shards).fill(Math.min(3, shards - 1)));
});
