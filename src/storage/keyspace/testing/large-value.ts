/** Creates large values of each type for tests, with the element names that {@link RandomChanges} uses. */
import type { Driver } from './driver.ts';
import { addEntry, makePending } from './stream-model.ts';

export const LARGE_TYPES = ['string', 'hash', 'list', 'set', 'zset', 'stream'] as const;

/** Replaces the key with a large value of this type. */
export function makeLarge(
  driver: Driver,
  key: string,
  type: (typeof LARGE_TYPES)[number],
  size: number,
): void {
  driver.delete(key);
  if (type === 'string') driver.set(key, 'xy'.repeat(size * 200));
  for (let i = 0; i < size; i++) {
    if (type === 'hash') driver.hashSet(key, `e${i}`, `value ${i}`);
    else if (type === 'list') driver.push(key, i % 3 === 0, `e${i % 50}`);
    else if (type === 'set') driver.setAdd(key, `e${i}`);
    else if (type === 'zset') driver.sortedSetAdd(key, i % 20, `e${i}`);
    else if (type === 'stream') addEntry(driver.keyspace, key, i + 1, `e${i}`);
  }
  if (type === 'stream') makePending(driver.keyspace, key, size);
}
