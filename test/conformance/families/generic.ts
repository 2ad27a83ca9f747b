/**
 * Generates random commands that apply to keys of any type (DEL, EXPIRE, RENAME and others) for the conformance tests.
 */
import { latin1 } from '#base/bytes.ts';
import { payloadOf, string } from '#storage/rdb/testing/forms.ts';
import { RDB_TYPE } from '#storage/rdb/value-types.ts';
import type { Family } from './family.ts';

const CONDITIONS = ['NX', 'XX', 'GT', 'LT'];

/** DUMP payloads: valid values of several types, and two corrupt ones. */
const PAYLOADS = [
  payloadOf(RDB_TYPE.string, 6, [string('12')]),
  payloadOf(RDB_TYPE.string, 9, [string('ab'.repeat(40))]),
  ...[RDB_TYPE.list, RDB_TYPE.set, RDB_TYPE.hash].map((type) =>
    payloadOf(type, 10, [(out) => out.uint8(1), string('a'), string('5')]),
  ),
  payloadOf(RDB_TYPE.zset2, 8, [(out) => out.uint8(1), string('a'), (out) => out.float64(1.5)]),
  payloadOf(RDB_TYPE.list, 9, [(out) => out.uint8(3), string('a')]),
].map((payload) => latin1(payload));
PAYLOADS.push(`${PAYLOADS[0]}x`);

export const generic: Family = {
  commands: {
    DEL: (d) => d.times(2, () => [d.key()]),
    UNLINK: (d) => d.times(2, () => [d.key()]),
    EXISTS: (d) => d.times(3, () => [d.key()]),
    TOUCH: (d) => d.times(3, () => [d.key()]),
    TYPE: (d) => [d.key()],
    EXPIRE: (d) => [d.key(), d.seconds(), ...d.some(CONDITIONS, 0.15)],
    PEXPIRE: (d) => [d.key(), d.milliseconds(), ...d.some(CONDITIONS, 0.15)],
    EXPIREAT: (d) => [d.key(), d.atSeconds(), ...d.some(CONDITIONS, 0.15)],
    PEXPIREAT: (d) => [d.key(), d.atMilliseconds(), ...d.some([...CONDITIONS, 'BAD'], 0.15)],
    TTL: (d) => [d.key()],
    PTTL: (d) => [d.key()],
    EXPIRETIME: (d) => [d.key()],
    PEXPIRETIME: (d) => [d.key()],
    PERSIST: (d) => [d.key()],
    RENAME: (d) => [d.key(), d.key()],
    RENAMENX: (d) => [d.key(), d.key()],
    COPY: (d) => [
      d.key(),
      d.key(),
      ...d.some(['REPLACE']),
      ...d.some(['DB'], 0.1),
      ...d.some(['0', '1', '99', 'x'], 0.05),
    ],
    DUMP: (d) => [d.key()],
    RESTORE: (d) => [
      d.key(),
      // Truncate the TTL. Adding a huge one to the current time overflows 64 bits in Redis and gives a time in the
      // past.
      d.random.chance(0.5) ? '0' : d.milliseconds().slice(0, 12),
      d.of(PAYLOADS),
      ...d.some(['REPLACE'], 0.7),
      ...d.some(['IDLETIME', '5', 'FREQ', '7', 'BAD'], 0.05),
    ],
    MOVE: (d) => [d.key(), d.of(['0', '1', 'x'])],
    KEYS: (d) => [d.of(['*', '{t}*', '*a', '{t}[a-c]', 'nothing*', '\\{t}?'])],
    DBSIZE: () => [],
    OBJECT: (d) => [
      d.of(['ENCODING', 'refcount', 'FREQ', 'HELP', 'BAD']),
      ...d.some([d.key()], 0.95),
    ],
    FLUSHALL: (d) => d.some(['SYNC', 'ASYNC', 'BAD'], 0.3),
    FLUSHDB: (d) => d.some(['SYNC', 'ASYNC', 'BAD'], 0.3),
    SCAN: (d) => [
      d.of(['x', '1x', ' 0', '99999999999999999999999', '0']),
      ...d.some(['MATCH', 'COUNT', '0', 'TYPE', 'BAD'], 0.3),
    ],
  },
  rare: ['FLUSHALL', 'FLUSHDB', 'KEYS', 'DBSIZE'],
  timed: { TTL: 2, PTTL: 2000, EXPIRETIME: 2, PEXPIRETIME: 2000 },
  unordered: { KEYS: 1 },
  random: ['DUMP'],
  scans: { SCAN: 1 },
  dump: (key) => [
    ['TYPE', key],
    ['PEXPIRETIME', key],
    ['OBJECT', 'ENCODING', key],
  ],
};
