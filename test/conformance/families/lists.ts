/** Generates random list commands for the conformance tests. */
import type { Draw } from '../draw.ts';
import type { Family } from './family.ts';

/**
 * A small set, so that searches find matches. It has canonical and non-canonical integers, and values at listpack
 * encoding boundaries.
 */
const ELEMENTS = ['a', 'b', 'c', '', '1', '-1', '127', '01', '9223372036854775807', 'd'.repeat(64)];

function element(d: Draw): string {
  if (d.random.chance(0.9)) return d.of(ELEMENTS);
  // About the size of one list node, or larger.
  if (d.random.chance(0.1)) return d.of(['x', 'yz']).repeat(1000 + d.random.below(4000));
  return d.value();
}

function elements(d: Draw): string[] {
  // Occasionally return enough elements to change the encoding.
  return d.times(d.random.chance(0.05) ? 200 : 4, () => [element(d)]);
}

/**
 * Returns an index that fits in about 32 bits. Since 7.2, Redis truncates LSET's index to 32 bits, so a larger one
 * could match an element.
 */
function nearIndex(d: Draw): string {
  const index = d.integer();
  return Math.abs(Number(index)) > 2 ** 31 ? '2147483647' : index;
}

/** Returns an LREM count other than -2^63, which versions after 7.2 refuse because its negation overflows. */
function removalCount(d: Draw): string {
  return d.integer().replace('-9223372036854775808', '-9223372036854775807');
}

const ends = ['LEFT', 'RIGHT', 'left', 'right', 'LEFT', 'RIGHT', 'LEFT', 'RIGHT', 'BAD'];
const counts = ['0', '1', '2', '5', '-1', '1000', 'x', '9223372036854775807'];

export const lists: Family = {
  commands: {
    LPUSH: (d) => [d.key(), ...elements(d)],
    RPUSH: (d) => [d.key(), ...elements(d)],
    LPUSHX: (d) => [d.key(), ...elements(d)],
    RPUSHX: (d) => [d.key(), ...elements(d)],
    LPOP: (d) => [d.key(), ...d.some([d.of(counts)])],
    RPOP: (d) => [d.key(), ...d.some([d.of(counts)])],
    LLEN: (d) => [d.key()],
    LRANGE: (d) => [d.key(), d.integer(), d.integer()],
    LINDEX: (d) => [d.key(), d.integer()],
    LSET: (d) => [d.key(), nearIndex(d), element(d)],
    LINSERT: (d) => [
      d.key(),
      d.of(['BEFORE', 'AFTER', 'before', 'after', 'BEFORE', 'AFTER', 'BAD']),
      element(d),
      element(d),
    ],
    LREM: (d) => [d.key(), removalCount(d), element(d)],
    LTRIM: (d) => [d.key(), d.integer(), d.of(['-1', '-1', '50', d.integer()])],
    LPOS: (d) => [
      d.key(),
      element(d),
      ...(d.random.chance(0.4) ? ['RANK', d.integer()] : []),
      ...(d.random.chance(0.4) ? ['count', d.of([...counts, d.integer()])] : []),
      ...(d.random.chance(0.3) ? ['MAXLEN', d.integer()] : []),
      ...d.some(['RANK', 'BAD'], 0.03),
    ],
    LMOVE: (d) => [d.key(), d.key(), d.of(ends), d.of(ends)],
    RPOPLPUSH: (d) => [d.key(), d.key()],
    LMPOP: (d) => [
      ...d.numberedKeys(3),
      d.of(ends),
      ...(d.random.chance(0.4) ? ['COUNT', d.of(counts)] : []),
      ...d.some(['COUNT', 'BAD'], 0.03),
    ],
  },
  replays: {
    // Redis changes the encoding for a large element even if it then finds no pivot.
    LINSERT: (line, ours) =>
      ours === ':-1\r\n' ? { line: [...line.slice(0, -1), ''], reply: ours } : null,
  },
  dump: (key) => [['LRANGE', key, '0', '-1']],
};
