import { afterEach, expect, test, vi } from 'vitest';
import { GarbageWatch } from './gc-monitor.ts';

const MIB = 1024 * 1024;

afterEach(() => vi.restoreAllMocks());

/** The times of the collections of a 1 GiB member during a minute, in seconds. */
function collectionsOf(containerMib: number, residentMibAt: (nowMs: number) => number): number[] {
  let nowMs = 0;
  vi.spyOn(process, 'constrainedMemory').mockReturnValue(containerMib * MIB);
  vi.spyOn(process.memoryUsage, 'rss').mockImplementation(() => residentMibAt(nowMs) * MIB);
  const seconds: number[] = [];
  const watch = new GarbageWatch(1024 * MIB, () => seconds.push(nowMs / 1000));
  for (nowMs = 1000; nowMs <= 60_000; nowMs += 100) watch.check(nowMs);
  return seconds;
}

test('a member with little free memory collects again without growth, at growing intervals', () => {
  expect(collectionsOf(1024, () => 1000)).toEqual([1, 2, 4, 8, 16, 32, 48]);
});

test('a member with enough free memory, or without a cgroup limit, does not', () => {
  expect(collectionsOf(1024, () => 800)).toEqual([]);
  expect(collectionsOf(0, () => 1000)).toEqual([1]);
});

test('a member at its limit collects before growth uses up the free memory', () => {
  expect(collectionsOf(1024, (nowMs) => (nowMs < 1500 ? 1044 : 1054))[1]).toBe(1.5);
});
