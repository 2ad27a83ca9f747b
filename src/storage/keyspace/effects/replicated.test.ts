/** A following primary applies the effects of another cluster, and must record and undo them like its own changes. */
import { expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { RandomChanges } from '#storage/keyspace/testing/random-changes.ts';

function replicate({ keyspace }: Driver, effects: Uint8Array): void {
  keyspace.isReplicating = true;
  keyspace.applyAndRecord(effects, 0, effects.length, ({ reason }) => {
    throw new Error(reason);
  });
  keyspace.isReplicating = false;
}

test.each([
  [1, 6, 8],
  [2, 40, 300],
  [3, 3, 2000],
])('replicated effects can be undone and reach the replica (seed %i)', (seed, keys, elements) => {
  const random = new Prng(seed);
  const [source, primary, replica] = [
    new Driver('primary'),
    new Driver('primary'),
    new Driver('replica'),
  ];
  const changes = new RandomChanges(source, random, { keys, elements, drops: true });
  // Every expiry time has passed on the following primary.
  primary.keyspace.nowMs *= 1000;
  let rollbacks = 0;
  for (let round = 0; round < 200; round++) {
    for (let i = random.below(60); i > 0; i--) changes.change();
    if (random.chance(0.1)) changes.expireAll();
    const effects = source.takeEffects();
    const savepoint = primary.keyspace.newSavepoint();
    savepoint.set();
    replicate(primary, effects);
    if (random.chance(0.5) && savepoint.canRollBack) {
      savepoint.rollBack();
      replicate(primary, effects);
      rollbacks++;
    }
    savepoint.forget();
    const recorded = primary.takeEffects();
    replica.keyspace.apply(recorded, 0, recorded.length);
    const [expected, ...digests] = [source, primary, replica].map(({ keyspace }) =>
      keyspace.digest(),
    );
    expect({ round, digests }).toEqual({ round, digests: [expected, expected] });
    for (const { keyspace } of [source, primary]) keyspace.committed(keyspace.openBatch++);
    source.keyspace.nowMs += random.below(100);
  }
  expect(rollbacks).toBeGreaterThan(50);
});
