/**
 * Generates random HyperLogLog commands for the conformance tests, including GET to compare the encoding byte by byte.
 */
import type { Draw } from '../draw.ts';
import type { Family } from './family.ts';

/** Returns few or many elements, so that values stay sparse for a while and then become dense. */
function elements(d: Draw): string[] {
  const most = d.of([1, 1, 5, 30, 300]);
  return d.times(most, () => {
    const kind = d.random.below(20);
    return [kind === 0 ? d.value() : `${'element:'.slice(0, kind)}${d.random.below(5000)}`];
  });
}

export const hyperloglogs: Family = {
  commands: {
    PFADD: (d) => [d.key(), ...(d.random.chance(0.03) ? [] : elements(d))],
    PFCOUNT: (d) => (d.random.chance(0.6) ? [d.key()] : d.times(4, () => [d.key()])),
    PFMERGE: (d) => d.times(4, () => [d.key()]),
    GET: (d) => [d.key()],
    PFDEBUG: (d) => [d.of(['ENCODING', 'decode', 'ENCODING', 'TODENSE', 'GETREG', 'BAD']), d.key()],
    // Occasionally corrupt the header or the cached cardinality.
    SETRANGE: (d) => [d.key(), d.of(['0', '3', '8', '9']), d.random.chance(0.1) ? 'x' : ''],
  },
  rare: ['PFDEBUG'],
  dump: () => [],
};
