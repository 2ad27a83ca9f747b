import { expect, test } from 'vitest';
import { fromLatin1, latin1 } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { UNIT_BYTES } from '#storage/data/address.ts';
import { Driver } from '#storage/keyspace/testing/driver.ts';
import { MemoryTierFile } from '#storage/keyspace/testing/memory-file.ts';
import { RandomChanges } from '#storage/keyspace/testing/random-changes.ts';
import { Tiered, valueOf } from '#storage/keyspace/testing/tiered.ts';
import { LoadWaiter } from './read-ahead.ts';

const bytesOf = (key: string) => [fromLatin1(key), 0, key.length] as const;

function fieldsOf({ keyspace }: Driver, key: string): string[] {
  keyspace.find(...bytesOf(key));
  const { hashes } = keyspace;
  const fields: string[] = [];
  for (let more = hashes.first(); more; more = hashes.next()) {
    fields.push(latin1(hashes.field.bytes, hashes.field.start, hashes.field.end));
  }
  return fields;
}

test.each([1, 2, 3])(
  'with a spill after every change, a keyspace has the effects, digest and encodings of an untiered one (seed %i)',
  (seed) => {
    const tiered = new Tiered('eager');
    const plain = new Driver('primary', [1, 2], null);
    const options = { keys: 40, elements: 150, drops: true };
    const changes = [tiered, plain].map((one) => new RandomChanges(one, new Prng(seed), options));
    const replica = new Tiered('eager', undefined, 'replica');
    for (let step = 0; step < 1200; step++) {
      for (const one of changes) one.change();
      const effects = tiered.takeEffects();
      replica.keyspace.apply(effects, 0, effects.length);
      expect(effects).toEqual(plain.takeEffects());
      if (step % 40 !== 0) continue;
      tiered.settle();
      expect(tiered.keyspace.digest()).toBe(plain.keyspace.digest());
    }
    expect(replica.keyspace.digest()).toBe(plain.keyspace.digest());
    const all = plain.describeAll();
    expect(tiered.describeAll()).toEqual(all);
    for (const key of all.keys()) expect(tiered.encodingOf(key)).toBe(plain.encodingOf(key));
    expect(tiered.reads).toBeGreaterThan(100);
  },
);

test('a spill and a load cause no effect, hazard or notification, and keep the access time and expiry', () => {
  const run = new Tiered('eager');
  const { keyspace } = run;
  run.set('a', valueOf('a'), 9_000_000);
  run.commit();
  const token = keyspace.watch(...bytesOf('a'));
  let changes = 0;
  keyspace.addChangeListener({ changed: () => changes++, allChanged: () => changes++ });
  const { memoryBytes, hotBytes } = keyspace;
  keyspace.nowMs += 60_000;
  run.spillAll();
  expect(run.isCold('a')).toBe(true);
  expect(keyspace.memoryBytes).toBe(memoryBytes);
  expect(keyspace.hotBytes).toBeLessThan(hotBytes - 900);
  keyspace.beginCommand();
  expect(keyspace.peekAccess(...bytesOf('a'))).toBe(true);
  expect([keyspace.accessedAtSeconds, run.isCold('a')]).toEqual([1000, true]);
  expect(keyspace.peek(...bytesOf('a'))).toBe('string');
  expect(run.isCold('a')).toBe(false);
  expect([keyspace.accessedAtSeconds, keyspace.expiresAtMs]).toEqual([1000, 9_000_000]);
  expect([keyspace.effects.length, keyspace.awaitedBatch, changes]).toEqual([0, 0, 0]);
  expect(keyspace.modifiedSince(token)).toBe(false);
});

test('a cold key takes at most 64 bytes, its name and the padding of a wider address unit', () => {
  const run = new Tiered('eager');
  const empty = run.keyspace.hotBytes;
  for (let n = 0; n < 3000; n++) {
    run.set(`{a}${String(n).padStart(5, '0')}`, valueOf('v'));
    run.tier.relieve();
  }
  run.settle();
  // With a name of 8 bytes, a stub has 56 bytes.
  const paddingBytes = UNIT_BYTES === 8 ? 0 : 8;
  expect((run.keyspace.hotBytes - empty) / 3000).toBeLessThan(64 + 8 + paddingBytes);
});

test('only strings and collections of 128 bytes to 1 MiB spill, but no stream or hash with field expiry', () => {
  const run = new Tiered(1 << 20, new MemoryTierFile(4 << 20));
  run.set('short', 'x'.repeat(127));
  run.set('smallest', 'x'.repeat(128));
  run.set('largest', 'x'.repeat(1 << 20));
  run.set('long', 'x'.repeat((1 << 20) + 1));
  run.hashSetUntil('timed', 'f', 9_000_000, valueOf('timed'));
  for (let n = 0; n < 100; n++) {
    run.hashSet('hash', `f${n}`, 'v');
    run.setAdd('set', `m${n}`);
    run.sortedSetAdd('zset', n, `m${n}`);
    run.push('list', false, `e${n}`);
    run.hashSet('huge', `f${n}`, 'v'.repeat(11_000));
  }
  run.settle();
  const keys = [
    'short',
    'smallest',
    'largest',
    'long',
    'timed',
    'hash',
    'set',
    'zset',
    'list',
    'huge',
  ];
  expect(keys.filter((key) => run.isCold(key))).toEqual([
    'smallest',
    'largest',
    'hash',
    'set',
    'zset',
    'list',
  ]);
  expect(run.get('largest')).toBe('x'.repeat(1 << 20));
});

test('overwrites, deletes, expiry, eviction, scans, watches and digests read nothing', () => {
  const run = new Tiered('eager');
  const { keyspace } = run;
  for (const key of ['set', 'del', 'stays', 'evicted']) run.set(key, valueOf(key));
  run.set('expires', valueOf('expires'), 1_000_001);
  run.set('lazily', valueOf('lazily'), 1_000_001);
  run.spillAll();
  const { loads } = run.tier.statistics;
  run.set('set', 'new');
  run.delete('del');
  expect(keyspace.findKey(...bytesOf('stays'))).toBe('string');
  keyspace.modifiedSince(keyspace.watch(...bytesOf('stays')));
  const types: string[] = [];
  keyspace.scan(0, 0, 100, (_bytes, _start, _end, type) => types.push(type));
  expect(types).toEqual(Array.from({ length: 5 }, () => 'string'));
  keyspace.nowMs += 10;
  expect(run.get('lazily')).toBeNull();
  expect(keyspace.expireSlice(10)).toBe(1);
  keyspace.digest();
  keyspace.eviction.rules = { policy: 'allkeys-lru', samples: 5, logFactor: 10, decayMinutes: 1 };
  keyspace.evictSlice(0, 1);
  keyspace.flushAll();
  run.settle();
  expect(run.tier.statistics).toMatchObject({ loads, coldKeys: 0, coldBytes: 0 });
});

test('an item that is still in a write buffer loads without a read', () => {
  const run = new Tiered('eager');
  run.set('a', valueOf('a'));
  run.tier.relieve();
  expect(run.isCold('a')).toBe(true);
  expect(run.get('a')).toBe(valueOf('a'));
  expect(run.reads).toBe(0);
});

test.each<[string, (run: Tiered) => void, string | null]>([
  ['an overwrite', (run) => run.set('a', 'new'), 'new'],
  ['an overwrite that spills', (run) => (run.set('a', 'new'), run.tier.relieve()), 'new'],
  ['a delete', (run) => run.delete('a'), null],
  ['a flush', (run) => run.keyspace.flushAll(), null],
  [
    'a change after a blocking load',
    (run) => run.overwrite('a', 0, 'X'),
    `X${valueOf('a').slice(1)}`,
  ],
  ['an undone delete', (run) => (run.delete('a'), run.keyspace.undo(1)), valueOf('a')],
  ['a rebuild', (run) => (run.keyspace.clear(), run.set('a', 'new'), run.tier.relieve()), 'new'],
])('a read that finishes after %s installs no outdated value', (_name, change, expected) => {
  const run = new Tiered('eager');
  run.set('a', valueOf('a'));
  run.commit();
  run.spillAll();
  const waiter = new LoadWaiter();
  run.tier.request(...bytesOf('a'), waiter);
  expect(waiter.pending).toBe(1);
  change(run);
  run.settle();
  expect(waiter.pending).toBe(0);
  expect(run.get('a')).toBe(expected);
});

test('undo restores cold values after an overwrite, a delete and a flush, and uncommitted values may spill', () => {
  const run = new Tiered('eager');
  for (const key of ['a', 'b', 'c']) run.set(key, valueOf(key), 9_000_000);
  run.hashSet('h', 'f', 'old');
  run.commit();
  run.spillAll();
  const before = [run.keyspace.digest(), run.keyspace.memoryBytes];
  run.set('a', 'new');
  run.delete('b');
  run.hashSet('h', 'f', 'new');
  run.spillAll();
  expect(run.isCold('h')).toBe(true);
  run.keyspace.flushAll();
  run.spillAll();
  expect(run.keyspace.undo(1)).toBe(true);
  run.settle();
  expect([run.keyspace.digest(), run.keyspace.memoryBytes]).toEqual(before);
  expect(['a', 'b', 'c'].map((key) => run.get(key))).toEqual(
    ['a', 'b', 'c'].map((key) => valueOf(key)),
  );
});

test('the fields of a hash keep their order through a spill, even if the load packs it', () => {
  const run = new Tiered('eager');
  for (let n = 0; n < 400; n++) run.hashSet('h', `f${n}`, 'v');
  for (const keep of [300, 20]) {
    for (let n = keep; n < 400; n++) run.hashDelete('h', `f${n}`);
    const before = fieldsOf(run, 'h');
    run.spillAll();
    expect(run.isCold('h')).toBe(true);
    expect(fieldsOf(run, 'h')).toEqual(before);
    expect(before).toHaveLength(keep);
  }
});
