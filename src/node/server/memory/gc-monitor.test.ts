import { afterEach, expect, test, vi } from 'vitest';
import { GcMonitor } from './gc-monitor.ts';

const MIB = 1024 * 1024;

afterEach(() => vi.restoreAllMocks());

type MibAt = (nowMs: number) => number;

/** The times of the collections, heap trims and heap shrinks of a 1 GiB member during a minute, in seconds. */
function run(
  containerMib: number,
  residentMibAt: MibAt,
  connectionMibAt: MibAt = () => 0,
  isStarvedAt = (_nowMs: number) => false,
): { collections: number[]; trims: number[]; shrinks: number[] } {
  let nowMs = 0;
  vi.spyOn(process, 'constrainedMemory').mockReturnValue(containerMib * MIB);
  const collections: number[] = [];
  const trims: number[] = [];
  const shrinks: number[] = [];
  const watch = new GcMonitor(
    1024 * MIB,
    () => void trims.push(nowMs / 1000),
    () => void collections.push(nowMs / 1000),
    () => residentMibAt(nowMs) * MIB,
    () => void shrinks.push(nowMs / 1000),
  );
  for (nowMs = 1000; nowMs <= 60_000; nowMs += 100)
    watch.check(nowMs, connectionMibAt(nowMs) * MIB, isStarvedAt(nowMs));
  return { collections, trims, shrinks };
}

function collectionsOf(containerMib: number, residentMibAt: MibAt): number[] {
  return run(containerMib, residentMibAt).collections;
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

test('the heap is trimmed after a collection and at the next check, if memory is scarce', () => {
  expect(run(1024, () => 1000).trims.slice(0, 4)).toEqual([1, 1.1, 2, 2.1]);
  expect(run(0, () => 1000).trims).toEqual([]);
});

test('closing many connections causes a collection and a trim, but only near the limit', () => {
  const closeAt20: MibAt = (nowMs) => (nowMs < 20_000 ? 50 : 0);
  expect(run(0, () => 1000, closeAt20)).toEqual({
    collections: [1, 20],
    trims: [20, 20.1],
    shrinks: [],
  });
  expect(run(1024, () => 800, closeAt20)).toEqual({ collections: [], trims: [], shrinks: [] });
});

test('short-lived connections cause at most one collection a second', () => {
  const churn: MibAt = (nowMs) => (nowMs % 200 === 0 ? 0 : 10);
  expect(run(0, () => 1000, churn).collections.slice(0, 4)).toEqual([1, 2, 3, 4]);
});

test('before a request is refused, the member collects, shrinks and trims at any resident size', () => {
  for (let residentMib = 600; residentMib <= 1024; residentMib += 8) {
    const { collections, shrinks, trims } = run(
      1024,
      () => residentMib,
      undefined,
      (nowMs) => nowMs === 40_500,
    );
    for (const times of [collections, shrinks, trims])
      expect(times, `${residentMib} MiB`).toContain(40.5);
  }
});
