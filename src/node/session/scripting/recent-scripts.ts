/**
 * Caches recently used scripts by the raw bytes of their text or SHA-1. A lookup needs no SHA-1 computation and no
 * string, so EVAL costs little more than EVALSHA.
 */
import { sameBytes, viewOf } from '#base/copy.ts';

/** The number of buckets; a power of two. */
const BUCKETS = 256;
const FIRST_SHIFT = 24;

interface Named<T> {
  readonly name: DataView;
  readonly value: T;
}

export class RecentScripts<T> {
  readonly #buckets: (Named<T> | null)[] = Array.from({ length: BUCKETS }, () => null);

  /** Returns the value for bytes[start, end); null if there is none or another entry has replaced it. */
  find(bytes: Uint8Array, start: number, end: number): T | null {
    const view = viewOf(bytes);
    const found = this.#buckets[bucketOf(view, start, end)];
    if (found === null || found.name.byteLength !== end - start) return null;
    return sameBytes(found.name, 0, view, start, end - start) ? found.value : null;
  }

  /** `name` is kept, and must not change. */
  remember(name: Uint8Array, value: T): void {
    const view = new DataView(name.buffer, name.byteOffset, name.byteLength);
    this.#buckets[bucketOf(view, 0, name.length)] = { name: view, value };
  }

  forget(value: T): void {
    for (let at = 0; at < BUCKETS; at++)
      if (this.#buckets[at]?.value === value) this.#buckets[at] = null;
  }

  clear(): void {
    this.#buckets.fill(null);
  }
}

/** Hashes the length and the middle and last four bytes, because scripts often begin and end alike. */
function bucketOf(view: DataView, start: number, end: number): number {
  const length = end - start;
  if (length < 4) return length;
  const middle = view.getInt32(start + ((length - 4) >> 1), true);
  const last = view.getInt32(end - 4, true);
  return Math.imul(middle ^ Math.imul(last + length, 0x85eb_ca6b), 0x9e37_79b1) >>> FIRST_SHIFT;
}
