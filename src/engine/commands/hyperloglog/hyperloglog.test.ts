import { expect, test } from 'vitest';
import { fromLatin1 } from '#base/bytes.ts';
import { Engine } from '#engine/commands/testing/engine.ts';

const EMPTY = 'HYLL\x01\0\0\0\0\0\0\0\0\0\0\x80\x7f\xff';
const DAMAGED = '-INVALIDOBJ Corrupted HLL object detected\r\n';

function words(count: number, prefix = 'e'): string[] {
  return Array.from({ length: count }, (_, i) => `${prefix}${i}`);
}

test('PFADD creates the same string as Redis', () => {
  const engine = new Engine();
  expect(engine.call('PFADD', 'k')).toBe(':1\r\n');
  expect(engine.call('GET', 'k')).toBe(`$18\r\n${EMPTY}\r\n`);
  expect(engine.call('PFADD', 'k', 'a', 'b', 'c')).toBe(':1\r\n');
  expect(engine.call('PFADD', 'k', 'a')).toBe(':0\r\n');
  expect(engine.call('PFDEBUG', 'DECODE', 'k')).toBe(
    '$44\r\nZ:8436 v:1,1 Z:4274 v:2,1 Z:3068 v:1,1 Z:603\r\n',
  );
});

test('PFCOUNT caches the count in the string until it changes, and only on the primary', () => {
  const engine = new Engine();
  const { keyspace } = engine;
  engine.call('PFADD', 'k', ...words(50));
  keyspace.role = 'replica';
  keyspace.effects.clear();
  expect(engine.call('PFCOUNT', 'k')).toBe(':50\r\n');
  expect(keyspace.effects.length).toBe(0);
  keyspace.role = 'primary';
  expect(engine.call('PFCOUNT', 'k')).toBe(':50\r\n');
  expect(keyspace.effects.length).toBeGreaterThan(0);
  keyspace.effects.clear();
  expect(engine.call('GETRANGE', 'k', '8', '15')).toBe('$8\r\n\x32\0\0\0\0\0\0\0\r\n');
  expect(engine.call('PFCOUNT', 'k')).toBe(':50\r\n');
  expect(engine.call('PFADD', 'k', 'e1')).toBe(':0\r\n');
  expect(keyspace.effects.length).toBe(0);
});

test('adding one element to a dense HyperLogLog logs only a few bytes', () => {
  const engine = new Engine();
  const { effects } = engine.keyspace;
  engine.call('PFADD', 'k', ...words(3000));
  expect(engine.call('PFDEBUG', 'ENCODING', 'k')).toBe('+dense\r\n');
  for (const word of words(100, 'other')) {
    effects.clear();
    engine.call('PFADD', 'k', word);
    expect(effects.length).toBeLessThan(16);
  }
});

test('estimates are within 3%, PFMERGE matches a multi-key PFCOUNT, and a replica has the same bytes', () => {
  const engine = new Engine();
  for (let count = 0; count < 20_000; count += 500) {
    engine.call('PFADD', '{t}a', ...words(count + 500).slice(count));
    engine.call('PFADD', '{t}b', ...words(count + 500, 'x').slice(count));
  }
  const countOf = (...keys: string[]): number => Number(engine.call('PFCOUNT', ...keys).slice(1));
  expect(Math.abs(countOf('{t}a') / 20_000 - 1)).toBeLessThan(0.03);
  expect(Math.abs(countOf('{t}a', '{t}b') / 40_000 - 1)).toBeLessThan(0.03);
  engine.call('PFMERGE', '{t}all', '{t}a', '{t}b');
  expect(countOf('{t}all')).toBe(countOf('{t}a', '{t}b'));
  expect(engine.replica().digest()).toBe(engine.keyspace.digest());
  expect(engine.call('PFSELFTEST')).toBe('+OK\r\n');
});

test('every command returns an error for a corrupted HyperLogLog', () => {
  const engine = new Engine();
  for (const tail of ['hello', '\x7f', '\x40', '\xff'.repeat(20_000)]) {
    engine.call('SET', 'k', fromLatin1(EMPTY + tail));
    expect(engine.call('PFCOUNT', 'k')).toBe(DAMAGED);
    expect(engine.call('PFMERGE', 'k')).toBe(DAMAGED);
    expect(engine.call('PFDEBUG', 'TODENSE', 'k')).toBe(DAMAGED);
  }
  engine.call('SET', 'k', fromLatin1(EMPTY.slice(0, 16)));
  expect(engine.call('PFADD', 'k', 'a')).toBe(DAMAGED);
  for (const text of ['HYLL', 'x'.repeat(20), `HYLL\0${'x'.repeat(20)}`, 'HYLL\x02'.padEnd(20)]) {
    engine.call('SET', 'k', text);
    const refusal = '-WRONGTYPE Key is not a valid HyperLogLog string value.\r\n';
    expect(engine.call('PFADD', 'k', 'a')).toBe(refusal);
    expect(engine.call('PFCOUNT', 'k')).toBe(refusal);
  }
});
