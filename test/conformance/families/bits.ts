/** Generates random bitmap commands (SETBIT, BITCOUNT, BITFIELD and others) for the conformance tests. */
import type { Draw } from '../draw.ts';
import type { Family } from './family.ts';

/**
 * Returns a bit offset: usually within a short string, including byte and word boundaries, and occasionally invalid.
 */
function offset(d: Draw): string {
  if (d.random.chance(0.9)) return String(d.random.below(d.of([9, 70, 520])));
  return d.of(['-1', '4294967296', '9223372036854775807', 'x', '', '#1', '01', '1.5']);
}

const UNITS = ['BIT', 'BYTE', 'BIT', 'bit', 'byte', 'BITS'];

/** Returns the arguments `start end unit`, or a prefix of them. */
function range(d: Draw): string[] {
  const bound = (): string =>
    d.random.chance(0.9) ? String(d.random.below(80) - 30) : d.integer();
  const words = [bound(), bound(), d.of(UNITS)];
  return words.slice(0, d.of([0, 1, 2, 2, 3, 3, 3]));
}

const WIDTHS = [1, 2, 3, 5, 7, 8, 9, 15, 16, 31, 32, 33, 40, 47, 48, 49, 52, 53, 54, 62, 63, 64];

function type(d: Draw): string {
  if (d.random.chance(0.03)) return d.of(['u64', 'i65', 'i0', 'x8', '', 'u', 'I8', 'u08', 'i-1']);
  return `${d.of(['i', 'u'])}${d.of(WIDTHS)}`.replace('u64', 'u63');
}

function fieldOffset(d: Draw): string {
  return d.random.chance(0.2) ? `#${d.random.below(6)}` : offset(d);
}

/** Returns an integer, usually near the limit of one of the field widths. */
function number(d: Draw): string {
  if (d.random.chance(0.1)) return d.integer();
  const power = 1n << BigInt(d.of(WIDTHS) - 1);
  const value = (d.random.chance(0.5) ? power : -power) + BigInt(d.random.below(5) - 2);
  return String(BigInt.asIntN(64, value));
}

function operation(d: Draw): string[] {
  switch (d.random.below(10)) {
    case 0:
    case 1:
      return ['OVERFLOW', d.of(['WRAP', 'SAT', 'FAIL', 'sat', 'fail', 'BAD'])];
    case 2:
    case 3:
    case 4:
      return ['SET', type(d), fieldOffset(d), number(d)];
    case 5:
    case 6:
    case 7:
      return ['INCRBY', type(d), fieldOffset(d), number(d)];
    default:
      return ['get', type(d), fieldOffset(d)];
  }
}

export const bits: Family = {
  commands: {
    SETBIT: (d) => [d.key(), offset(d), d.of(['0', '1', '1', '1', '2', '-1', 'x'])],
    GETBIT: (d) => [d.key(), offset(d)],
    BITCOUNT: (d) => [d.key(), ...range(d)],
    BITPOS: (d) => [d.key(), d.of(['0', '1', '0', '1', '2', 'x']), ...range(d)],
    BITOP: (d) => [
      d.of(['AND', 'OR', 'XOR', 'NOT', 'and', 'xor', 'NAND']),
      d.key(),
      ...(d.random.chance(0.3) ? [d.key()] : d.times(4, () => [d.key()])),
    ],
    BITFIELD: (d) => [d.key(), ...d.times(5, () => operation(d))],
    BITFIELD_RO: (d) => [
      d.key(),
      ...d.times(3, () =>
        d.random.chance(0.02) ? operation(d) : ['GET', type(d), fieldOffset(d)],
      ),
    ],
  },
  dump: () => [],
};
