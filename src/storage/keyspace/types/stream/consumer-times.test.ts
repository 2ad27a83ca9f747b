/** Tests that the seen time and active time of consumers reach other members through the log, snapshots and migrations. */
import { describe, expect, test } from 'vitest';
import { ByteWriter, fromLatin1 } from '#base/bytes.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { LOWEST } from '#storage/data/stream/id.ts';
import { CONSUMER_TIMES_LEVEL } from '#storage/data/stream/parts.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { addEntry, idAt } from '#storage/keyspace/testing/stream-model.ts';
import { fileOf, HEAD, load } from '#storage/snapshot/testing/file.ts';

const KEY = [fromLatin1('s'), 0, 1] as const;
const NAME = [fromLatin1('n'), 0, 1] as const;

function timesIn(keyspace: Keyspace): number[] {
  const groups = keyspace.streamGroups;
  keyspace.find(...KEY);
  groups.find(...NAME);
  groups.findConsumer(...NAME);
  return [groups.seenAtMs, groups.activeAtMs];
}

/** The consumer is created at 1000, gets its last entry at 2000, and polls in vain at 3000. */
function primaryWith(entries: number, isPending: boolean): Driver {
  const driver = new Driver('primary');
  const { keyspace } = driver;
  const groups = keyspace.streamGroups;
  for (let i = 1; i <= entries; i++) addEntry(keyspace, 's', i, 'text');
  groups.create(...KEY, ...NAME, LOWEST, 0);
  groups.createConsumer(...KEY, ...NAME, 1000);
  groups.deliver(...KEY, 1, false, 2000);
  if (!isPending) groups.acknowledge(...KEY, idAt(1));
  groups.sawConsumer(3000);
  return driver;
}

function applied(effects: Uint8Array): Keyspace {
  const { keyspace } = new Driver('replica');
  keyspace.nowMs = 9000;
  keyspace.apply(effects, 0, effects.length);
  return keyspace;
}

describe.each([
  [1, false],
  [1, true],
  [5000, false],
  [5000, true],
])('a stream of %i entries (one is pending: %s)', (entries, isPending) => {
  test('a replica has the time of the last delivery', () => {
    expect(timesIn(applied(primaryWith(entries, isPending).takeEffects()))).toEqual([2000, 2000]);
  });

  test('a snapshot has both times, and the same digest as one without them', () => {
    const { keyspace } = primaryWith(entries, isPending);
    const [older, newer] = [8, CONSUMER_TIMES_LEVEL].map((formatLevel) =>
      load(fileOf(keyspace, { ...HEAD, formatLevel })),
    );
    expect(timesIn(newer.driver.keyspace)).toEqual([3000, 2000]);
    expect(timesIn(older.driver.keyspace)[1]).toBe(isPending ? 2000 : -1);
    expect([older.digest, newer.digest]).toEqual([keyspace.digest(), keyspace.digest()]);
  });

  test('a slot migration copies both times', () => {
    const { keyspace } = primaryWith(entries, isPending);
    const out = new ByteWriter();
    const copy = keyspace.copySlots(0, SLOT_COUNT - 1, out);
    while (!copy.step(out.length + 4096));
    const target = applied(out.copy());
    expect([target.digest(), ...timesIn(target)]).toEqual([keyspace.digest(), 3000, 2000]);
  });
});
