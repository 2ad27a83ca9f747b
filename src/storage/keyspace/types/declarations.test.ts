/** Tests that generic code handles a type that it knows only through its declaration. */
import { beforeAll, describe, expect, test } from 'vitest';
import { ByteWriter, fromLatin1 } from '#base/bytes.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { EFFECT, UNDO } from '#storage/keyspace/effects/effects.ts';
import { namesByNumber } from '#storage/keyspace/record.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { addLabels, registerLabelsType } from '#storage/keyspace/testing/example-type.ts';
import { DECLARATIONS } from './declarations.ts';

const LAST_SLOT = SLOT_COUNT - 1;

test('a type cannot take the extended tag, a used number or a number out of range', () => {
  expect(namesByNumber({ string: 1, json: 8 })).toEqual({ 1: 'string', 8: 'json' });
  expect(() => namesByNumber({ json: 7 })).toThrow('tag of extended types');
  expect(() => namesByNumber({ string: 1, json: 1 })).toThrow('unique');
  expect(() => namesByNumber({ json: 0 })).toThrow('in range');
  expect(() => namesByNumber({ json: 128 })).toThrow('in range');
});

test('every operation belongs to a type or is handled by the applier', () => {
  const undeclared = (ops: Readonly<Record<string, number>>): string[] =>
    Object.keys(ops).filter(
      (name) => !Object.values(DECLARATIONS).some(({ effects }) => ops[name] in effects),
    );
  expect(undeclared(EFFECT).join(' ')).toBe(
    'set delete expired setExpiry rename copy flushAll dropSlot libraryPut libraryDelete scriptPut scriptDelete catalogPut catalogDelete followingPut followingDelete series',
  );
  expect(undeclared(UNDO)).toEqual(['restore', 'flushAll', 'drop']);
});

describe.each([3, 2000])('an extended type with %i elements', (size) => {
  beforeAll(registerLabelsType);

  function primaryWithLabels(): Driver {
    const driver = new Driver('primary');
    addLabels(driver.keyspace, 'k', 'a', size);
    driver.setExpiry('k', 2_000_000);
    return driver;
  }

  function replicaOf(effects: Uint8Array): Driver {
    const replica = new Driver('replica', [7, 8]);
    replica.keyspace.apply(effects, 0, effects.length);
    return replica;
  }

  test('reports its name, encoding, expiry and memory', () => {
    const { keyspace } = primaryWithLabels();
    expect(keyspace.find(fromLatin1('k'), 0, 1)).toBe('labels');
    expect(keyspace.encodingName()).toBe('labels');
    expect(keyspace.expiresAtMs).toBe(2_000_000);
    expect(keyspace.memoryOfFound()).toBeGreaterThan(2 * size);
  });

  test('is copied, renamed and replicated', () => {
    const primary = primaryWithLabels();
    primary.copy('k', 'a longer name');
    addLabels(primary.keyspace, 'a longer name', 'b', 1);
    primary.rename('k', 'renamed');
    const expected = new Driver('primary');
    for (const key of ['renamed', 'a longer name']) {
      addLabels(expected.keyspace, key, 'a', size);
      expected.setExpiry(key, 2_000_000);
    }
    expect(primary.keyspace.digest()).not.toBe(expected.keyspace.digest());
    addLabels(expected.keyspace, 'a longer name', 'b', 1);
    expect(primary.keyspace.digest()).toBe(expected.keyspace.digest());
    expect(replicaOf(primary.takeEffects()).keyspace.digest()).toBe(expected.keyspace.digest());
  });

  test('reports a conflict for an effect on a key of another type', () => {
    const replica = new Driver('replica');
    const reasons: string[] = [];
    replica.keyspace.conflicts.listener = ({ reason }) => reasons.push(reason);
    const other = new Driver('primary');
    other.setAdd('k', 'member');
    for (const effects of [primaryWithLabels().takeEffects(), other.takeEffects()]) {
      replica.keyspace.apply(effects, 0, effects.length);
    }
    expect(reasons).toEqual(['setAdd does not fit: the key holds a labels']);
  });

  test('is undone', () => {
    const primary = primaryWithLabels();
    const { keyspace } = primary;
    const before = keyspace.digest();
    keyspace.openBatch = 2;
    keyspace.committed(1);
    addLabels(keyspace, 'k', 'b', 100);
    addLabels(keyspace, 'new', 'c', 2);
    primary.rename('k', 'renamed');
    primary.set('renamed', 'a string');
    expect(keyspace.undo(1)).toBe(true);
    expect(keyspace.digest()).toBe(before);
  });

  test('has the same digest in steps and at once', () => {
    const { keyspace } = primaryWithLabels();
    const pass = keyspace.startDigestPass(0, LAST_SLOT);
    while (!pass.step(1000));
    expect(keyspace.digest()).toBe(primaryWithLabels().keyspace.digest());
  });

  test('is copied to another shard while it changes', () => {
    const source = primaryWithLabels();
    const out = new ByteWriter();
    const copy = source.keyspace.copySlots(0, LAST_SLOT, out);
    source.takeEffects();
    for (let step = 0, isDone = false; !isDone; step++) {
      isDone = copy.step(500);
      addLabels(source.keyspace, 'k', `step ${step} `, 2);
      const effects = source.takeEffects();
      copy.forward(effects, 0, effects.length);
    }
    expect(replicaOf(out.copy()).keyspace.digest()).toBe(source.keyspace.digest());
  });

  test('frees its memory when it is deleted', () => {
    const primary = new Driver('primary');
    const { keyspace } = primary;
    primary.set('{k}other', 'keeps the arena in use');
    const before = keyspace.heldBytes;
    addLabels(keyspace, 'k', 'a', size);
    primary.delete('k');
    keyspace.committed(1);
    while (keyspace.freeSlice(1000));
    expect(keyspace.heldBytes).toBe(before);
  });
});
