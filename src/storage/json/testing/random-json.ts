/** Generates JSON values for tests. No member name is an integer, so JavaScript preserves the order of members. */
import type { Prng } from '#base/prng.ts';

export type Json = null | boolean | number | string | Json[] | JsonObject;
export interface JsonObject {
  [name: string]: Json;
}

export const NAMES = ['a', 'b', 'c', '', 'é', 'x"],\\', '\u0001'];
const SCALARS: readonly Json[] = [
  null,
  true,
  false,
  0,
  1,
  2,
  -7,
  2.5,
  1e-7,
  '😀\n',
  '{:',
  ...NAMES,
];

export function pick<T>(random: Prng, items: readonly T[]): T {
  return items[random.below(items.length)];
}

export function isObject(value: Json | undefined): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Returns a value that consists of about `size` values. */
export function randomJson(random: Prng, size: number): Json {
  if (size <= 1) return pick(random, SCALARS);
  if (random.chance(0.1)) return 'long "text" '.repeat(size);
  const count = random.below(random.chance(0.4) ? size : 5);
  const children = Array.from({ length: count }, () =>
    randomJson(random, Math.floor((size - 1) / count)),
  );
  if (random.chance(0.5)) return children;
  return Object.fromEntries(
    children.map((child, i) => [i < 4 ? pick(random, NAMES) : `m${i}`, child]),
  );
}

/** Replaces, inserts or deletes a few characters. */
export function mutate(random: Prng, text: string, alphabet: readonly string[]): string {
  let result = text;
  for (let left = 1 + random.below(3); left > 0; left--) {
    const at = random.below(result.length + 1);
    const added = random.chance(0.7) ? pick(random, alphabet) : '';
    result = result.slice(0, at) + added + result.slice(at + random.below(2));
  }
  return result;
}
