/** Hashes the inputs of an object, to detect whether it was built from the same inputs. */
import { utf8 } from '#base/bytes.ts';
import { crc32c } from '#base/crc32c.ts';
import { withoutEmpty } from './manifest.ts';

/** Returns 16 hexadecimal digits that change when an input changes. Empty values count as absent. */
export function contentHash(inputs: object): string {
  const bytes = utf8(JSON.stringify(canonical(inputs)));
  const half = (seed: number): string =>
    crc32c(bytes, 0, bytes.length, seed).toString(16).padStart(8, '0');
  return half(0) + half(0x9e3779b9);
}

/** Returns `value` with sorted keys and without empty values. */
function canonical(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(canonical);
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value).map(([key, field]) => [key, canonical(field)] as const);
  const kept = withoutEmpty(Object.fromEntries(entries));
  return Object.fromEntries(
    Object.entries(kept).toSorted(([one], [other]) => (one < other ? -1 : 1)),
  );
}
