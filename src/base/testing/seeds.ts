/**
 * The seed and the size of random tests. No other file reads `SEED` or `TEST_SCALE`. The full run sets both, so its
 * `--seed` repeats every test that uses this module.
 */
import { randomInt } from 'node:crypto';

/** The `TEST_SCALE` of the full run. */
export const FULL_SCALE = 2;

function read(name: string, expected: string, isValid: (value: number) => boolean): number | null {
  const text = process.env[name] ?? '';
  if (text === '') return null;
  if (!isValid(Number(text))) throw new Error(`${name} must be ${expected}, but is "${text}"`);
  return Number(text);
}

const CHOSEN_SEED = read('SEED', 'an unsigned 32-bit integer', (seed) => seed === seed >>> 0);
const SCALE =
  read('TEST_SCALE', 'a positive number', (scale) => scale > 0 && scale < Infinity) ?? 1;

/** Returns `fixed`, unless the environment sets a seed. */
export function seedOr(fixed: number): number {
  return CHOSEN_SEED ?? fixed;
}

/** A fresh seed, unless the environment sets one. Put it in the test's name or in its failure message. */
export const SEED = seedOr(randomInt(1, 1e9));

/**
 * Returns a number of seeds, rounds or inputs at the current scale; at least 1.
 * @param inFullRun the number at {@link FULL_SCALE}, if it is not proportional.
 */
export function scaled(usual: number, inFullRun = usual * FULL_SCALE): number {
  return Math.ceil(SCALE * (SCALE < FULL_SCALE ? usual : inFullRun / FULL_SCALE));
}

/** Returns a timeout that grows with the scale, and never shrinks. */
export function scaledTimeout(usualMs: number): number {
  return Math.max(usualMs, scaled(usualMs));
}

/** Returns the seeds from 1 to `count`, unless the environment sets another first seed or scale. */
export function seeds(count: number): number[] {
  return Array.from({ length: scaled(count) }, (_, at) => seedOr(1) + at);
}
