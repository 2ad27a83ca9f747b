import { expect, test } from 'vitest';
import { fromLatin1 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { SEED } from '#base/testing/seeds.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { EFFECT, MAX_SERIES_COUNT, mayExpand } from './effects.ts';
import { EffectReader } from './reader.ts';

/** Runs `change` as one command, checks that a replica gets the same data, and returns the logged ops. */
function opsOf(change: (primary: Driver) => void, isCompact = true): number[] {
  const [primary, replica] = [new Driver('primary'), new Driver('replica')];
  primary.keyspace.setCompactEffects(isCompact);
  change(primary);
  primary.keyspace.setCompactEffects(false);
  const effects = primary.takeEffects();
  replica.keyspace.apply(effects, 0, effects.length);
  expect(replica.keyspace.digest()).toBe(primary.keyspace.digest());
  const reader = new EffectReader();
  const ops: number[] = [];
  for (reader.open(effects, 0, effects.length); reader.next();) ops.push(reader.op);
  return ops;
}

test('a series ends at another key, at an effect on a whole key, and when it is full', () => {
  const ops = opsOf((primary) => {
    for (const [at, key] of ['a', 'a', 'a', 'b', 'a'].entries()) primary.setAdd(key, `${at}`);
    primary.delete('a');
    for (let at = 0; at < MAX_SERIES_COUNT + 2; at++) primary.push('a', false, 'x');
  });
  const { setAdd, series, listPush } = EFFECT;
  expect(ops).toEqual([setAdd, series, setAdd, setAdd, EFFECT.delete, listPush, series, series]);
});

test.each([
  [true, [EFFECT.sortedSetRemoveRange]],
  [false, [EFFECT.sortedSetRemove, EFFECT.sortedSetRemove, EFFECT.sortedSetRemove]],
])(
  'with compact effects set to %s, a range among equal scores is logged as %j',
  (isCompact, expected) => {
    const ops = opsOf((primary) => {
      for (const member of 'abcdef') primary.sortedSetAdd('z', 1, member);
      primary.set('other', '', 0);
      primary.find('z');
      primary.keyspace.sortedSets.removeRanks(fromLatin1('z'), 0, 1, 2, 3);
      expect(primary.find('z')?.value).toMatchObject({
        scores: new Map(['a', 'b', 'f'].map((member) => [member, 1])),
      });
    }, isCompact);
    expect(ops.slice(ops.indexOf(EFFECT.set) + 1)).toEqual(expected);
  },
);

test(`long ranges of a large sorted set are removed exactly, also on a replica (SEED=${SEED})`, () => {
  const random = new Prng(SEED);
  const model = Array.from(
    { length: 8000 },
    (_, at) => [`m${10_000 + at}`, random.below(500)] as const,
  );
  opsOf((primary) => {
    for (const [member, score] of model) primary.sortedSetAdd('z', score, member);
    model.sort(([, one], [, other]) => one - other);
    primary.find('z');
    while (model.length > 1) {
      const first = random.chance(0.2) ? 0 : random.below(model.length);
      const { length } = model.splice(first, 1 + random.below(model.length >> 1));
      primary.keyspace.sortedSets.removeRanks(fromLatin1('z'), 0, 1, first, length);
      const value = primary.find('z')?.value;
      expect(value?.type === 'zset' && [...value.scores].join()).toBe(model.join());
    }
  });
});

test('a series counts as expanding, because it can contain additions to a Bloom filter', () => {
  expect([EFFECT.bloomAdd, EFFECT.series].map(mayExpand)).toEqual([true, true]);
});
