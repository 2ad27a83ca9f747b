/** Tests that every kind of key change is reported to the key's watchers. */
import { expect, test } from 'vitest';
import { fromLatin1 } from '#base/bytes.ts';
import { slotOfKey } from '#base/slot.ts';
import type { WatchToken } from './keyspace.ts';
import { Driver } from './testing/driver.ts';
import { type ChangeListener, Watches } from './watches.ts';

const SLOT = slotOfKey(fromLatin1('k'), 0, 1);

const watch = ({ keyspace }: Driver, key = 'k'): WatchToken =>
  keyspace.watch(fromLatin1(key), 0, key.length);

/** Changes to a primary whose key `k` expires at 2,000,000, by description. */
const CHANGES: Readonly<Record<string, (driver: Driver) => void>> = {
  set: (d) => d.set('k', '2'),
  overwritten: (d) => d.overwrite('k', 0, '2'),
  'given an expiry': (d) => d.setExpiry('k', 3_000_000),
  deleted: (d) => d.delete('k'),
  'renamed to another': (d) => d.rename('k', '{k}2'),
  'another renamed to it': (d) => d.rename('{k}1', 'k'),
  'another copied to it': (d) => d.copy('{k}1', 'k'),
  'all deleted': ({ keyspace }) => keyspace.flushAll(),
  'slot dropped': ({ keyspace }) => keyspace.dropSlot(SLOT),
  'expired by a slice': ({ keyspace }) => {
    keyspace.nowMs = 2_000_001;
    keyspace.expireSlice(1);
  },
  'expired when it was read': (d) => {
    d.keyspace.nowMs = 2_000_001;
    d.find('k');
  },
};

function primary(): Driver {
  const driver = new Driver('primary');
  driver.set('k', '1', 2_000_000);
  driver.set('{k}1', '1');
  return driver;
}

for (const [name, change] of Object.entries(CHANGES)) {
  test(`watchers see the change on the primary, on a replica, and when it is undone: ${name}`, () => {
    const driver = primary();
    const replica = new Driver('replica');
    const before = driver.takeEffects();
    replica.keyspace.apply(before, 0, before.length);
    driver.keyspace.committed(1);
    driver.keyspace.openBatch = 2;
    const [token, other] = [watch(driver), watch(driver, 'other')];
    const there = watch(replica);
    expect([driver.keyspace.changedSince(token), replica.keyspace.changedSince(there)]).toEqual([
      false,
      false,
    ]);
    change(driver);
    expect(driver.keyspace.changedSince(token)).toBe(true);
    const effects = driver.takeEffects();
    replica.keyspace.apply(effects, 0, effects.length);
    expect(replica.keyspace.changedSince(there)).toBe(true);
    const afterwards = watch(driver);
    expect(driver.keyspace.undo(1)).toBe(true);
    expect(driver.keyspace.changedSince(afterwards)).toBe(true);
    expect(driver.keyspace.changedSince(other)).toBe(false);
  });
}

test('watchers see every addition and removal of an element', () => {
  const driver = new Driver('primary');
  const steps: (() => unknown)[] = [
    () => driver.push('k', true, 'a'),
    () => driver.push('k', true, 'b'),
    () => driver.pop('k', true),
    () => driver.pop('k', true),
    () => driver.hashSet('k', 'f', 'v'),
    () => driver.hashDelete('k', 'f'),
    () => driver.setAdd('k', 'm'),
    () => driver.setRemove('k', 'm'),
    () => driver.sortedSetAdd('k', 1, 'm'),
    () => driver.sortedSetRemove('k', 'm'),
  ];
  for (const [at, step] of steps.entries()) {
    const token = watch(driver);
    step();
    expect([at, driver.keyspace.changedSince(token)]).toEqual([at, true]);
  }
});

test("clearing a replica's keyspace modifies watched keys, even absent ones", () => {
  const replica = new Driver('replica');
  const token = watch(replica);
  replica.keyspace.clear();
  expect(replica.keyspace.changedSince(token)).toBe(true);
});

test('removing an already expired key by expiry, flush or slot drop does not modify it for WATCH', () => {
  for (const remove of [
    (d: Driver) => d.keyspace.expireSlice(1),
    (d: Driver) => d.keyspace.flushAll(),
    (d: Driver) => d.keyspace.dropSlot(SLOT),
  ]) {
    const driver = primary();
    const replica = new Driver('replica');
    const before = driver.takeEffects();
    replica.keyspace.apply(before, 0, before.length);
    for (const { keyspace } of [driver, replica]) keyspace.nowMs = 2_000_001;
    const there = watch(replica);
    remove(driver);
    const effects = driver.takeEffects();
    replica.keyspace.apply(effects, 0, effects.length);
    expect(replica.keyspace.modifiedSince(there)).toBe(false);
    driver.set('k', '2');
    const set = driver.takeEffects();
    replica.keyspace.apply(set, 0, set.length);
    expect(replica.keyspace.modifiedSince(there)).toBe(true);
  }
});

/** Collects the changed keys; `*` stands for all keys. */
function collector(): ChangeListener & { readonly keys: string[] } {
  const keys: string[] = [];
  return { keys, changed: (key) => void keys.push(key), allChanged: () => void keys.push('*') };
}

test('two change listeners each receive every change until they are removed', () => {
  const driver = new Driver('primary');
  const { keyspace } = driver;
  const [first, second] = [collector(), collector()];
  keyspace.addChangeListener(first);
  driver.set('a', '1');
  keyspace.addChangeListener(second);
  keyspace.addChangeListener(second);
  driver.hashSet('b', 'field', '1');
  driver.delete('a');
  keyspace.flushAll();
  keyspace.removeChangeListener(first);
  driver.set('c', '1');
  keyspace.removeChangeListener(second);
  driver.set('d', '1');
  expect(first.keys).toEqual(['a', 'b', 'a', '*']);
  expect(second.keys).toEqual(['b', 'a', '*', 'c']);
});

test('a change listener that removes itself does not hide the change from the next one', () => {
  const watches = new Watches();
  const once: ChangeListener = {
    changed: () => watches.removeChangeListener(once),
    allChanged() {},
  };
  const next = collector();
  watches.addChangeListener(once);
  watches.addChangeListener(next);
  watches.written(fromLatin1('k'));
  expect(next.keys).toEqual(['k']);
  expect(watches.mayBeWatched(1)).toBe(true);
  watches.removeChangeListener(next);
  watches.removeChangeListener(next);
  expect(watches.mayBeWatched(1)).toBe(false);
});
