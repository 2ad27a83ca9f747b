import { expect, test } from 'vitest';
import { ByteReader } from '#base/bytes.ts';
import { Prng } from '#base/prng.ts';
import { Engine } from '#engine/commands/testing/engine.ts';
import { EFFECT } from '#storage/keyspace/effects/effects.ts';

test('SETBIT logs only the changed byte, and nothing if the bit is unchanged', () => {
  const engine = new Engine();
  const { effects } = engine.keyspace;
  engine.call('SET', 'k', 'x'.repeat(100_000));
  effects.clear();
  expect(engine.call('SETBIT', 'k', '80000', '1')).toBe(':0\r\n');
  const reader = new ByteReader(effects.copy());
  expect(reader.uint8()).toBe(EFFECT.overwrite);
  expect(effects.length).toBeLessThan(10);
  effects.clear();
  expect(engine.call('SETBIT', 'k', '80000', '1')).toBe(':1\r\n');
  expect(engine.call('BITFIELD', 'k', 'SET', 'u8', '80000', '248')).toBe('*1\r\n:248\r\n');
  expect(effects.length).toBe(0);
});

test('SETBIT past the end extends the string with zeros', () => {
  const engine = new Engine();
  expect(engine.call('SETBIT', 'k', '17', '0')).toBe(':0\r\n');
  expect(engine.call('GET', 'k')).toBe('$3\r\n\0\0\0\r\n');
  expect(engine.call('SETBIT', 'k', '31', '1')).toBe(':0\r\n');
  expect(engine.call('GET', 'k')).toBe('$4\r\n\0\0\0\x01\r\n');
  expect(engine.call('GETBIT', 'k', '31')).toBe(':1\r\n');
  expect(engine.call('GETBIT', 'k', '4294967295')).toBe(':0\r\n');
  for (const offset of ['4294967296', '-1', '#1', '9223372036854775807']) {
    expect(engine.call('SETBIT', 'k', offset, '1')).toBe(
      '-ERR bit offset is not an integer or out of range\r\n',
    );
  }
});

/** Returns the bits of `bytes` as text, most significant bit first. */
function bitsOf(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(2).padStart(8, '0')).join('');
}

test('BITCOUNT and BITPOS match a bit-by-bit scan on random ranges', () => {
  const engine = new Engine();
  const random = new Prng(77);
  for (let round = 0; round < 40; round++) {
    const length = random.below(90) + 1;
    const density = [0, 0.02, 0.5, 0.98, 1][random.below(5)];
    const bytes = new Uint8Array(length);
    for (let i = 0; i < length * 8; i++) {
      if (random.chance(density)) bytes[i >> 3] |= 0x80 >> (i & 7);
    }
    const bits = bitsOf(bytes);
    engine.call('SET', 'k', bytes);
    for (let tries = 0; tries < 50; tries++) {
      const first = random.below(bits.length);
      const last = first + random.below(bits.length - first);
      const part = bits.slice(first, last + 1);
      const range = [String(first), String(last), 'BIT'];
      expect(engine.call('BITCOUNT', 'k', ...range)).toBe(`:${part.split('1').length - 1}\r\n`);
      for (const bit of ['0', '1']) {
        const at = part.indexOf(bit);
        const expected = at < 0 ? -1 : first + at;
        expect(engine.call('BITPOS', 'k', bit, ...range)).toBe(`:${expected}\r\n`);
      }
    }
  }
});

test('BITOP pads shorter sources with zeros', () => {
  const engine = new Engine();
  engine.call('SET', '{t}b', '\x33');
  const results = { AND: '\x03\0\0\0\0', OR: '\x3f\xf0\x3c\x55\xaa', XOR: '\x3c\xf0\x3c\x55\xaa' };
  engine.call('SET', '{t}a', new Uint8Array([0x0f, 0xf0, 0x3c, 0x55, 0xaa]));
  for (const [operation, result] of Object.entries(results)) {
    expect(engine.call('BITOP', operation, '{t}to', '{t}a', '{t}b')).toBe(':5\r\n');
    expect(engine.call('GET', '{t}to')).toBe(`$5\r\n${result}\r\n`);
  }
  // The destination may also be a source.
  expect(engine.call('BITOP', 'NOT', '{t}a', '{t}a')).toBe(':5\r\n');
  expect(engine.call('GET', '{t}a')).toBe('$5\r\n\xf0\x0f\xc3\xaa\x55\r\n');
  expect(engine.call('BITOP', 'AND', '{t}a', '{t}none')).toBe(':0\r\n');
  expect(engine.call('EXISTS', '{t}a')).toBe(':0\r\n');
});

test('BITFIELD wraps, saturates or fails on overflow', () => {
  const engine = new Engine();
  const add = (overflow: string, type: string, by: string): string =>
    engine.call('BITFIELD', 'k', 'OVERFLOW', overflow, 'INCRBY', type, '#1', by);
  engine.call('BITFIELD', 'k', 'SET', 'i8', '#1', '120');
  expect(add('FAIL', 'i8', '10')).toBe('*1\r\n$-1\r\n');
  expect(add('SAT', 'i8', '10')).toBe('*1\r\n:127\r\n');
  expect(add('WRAP', 'i8', '10')).toBe('*1\r\n:-119\r\n');
  engine.call('BITFIELD', 'k', 'SET', 'i64', '#1', '9223372036854775807');
  expect(add('FAIL', 'i64', '1')).toBe('*1\r\n$-1\r\n');
  expect(add('WRAP', 'i64', '1')).toBe('*1\r\n:-9223372036854775808\r\n');
  expect(add('SAT', 'i64', '-1')).toBe('*1\r\n:-9223372036854775808\r\n');
  expect(engine.call('BITFIELD_RO', 'k', 'GET', 'u63', '65')).toBe('*1\r\n:0\r\n');
  expect(engine.call('BITFIELD_RO', 'k', 'SET', 'u8', '0', '1')).toBe(
    '-ERR BITFIELD_RO only supports the GET subcommand\r\n',
  );
});
