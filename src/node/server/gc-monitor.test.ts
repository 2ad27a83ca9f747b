import { afterEach, expect, test, vi } from 'vitest';
import { MAX_STARVED_MS } from '#node/session/connection/request-queue.ts';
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

test('a request that waits for memory causes collections and trims at any resident size', () => {
  const isWaiting = (seconds: number) => seconds >= 40 && seconds < 45;
  for (let residentMib = 600; residentMib <= 1024; residentMib += 8) {
    const { collections, trims } = run(
      1024,
      () => residentMib,
      undefined,
      (nowMs) => isWaiting(nowMs / 1000),
    );
    expect(collections.filter(isWaiting), `${residentMib} MiB`).toEqual([40, 41, 42, 43, 44]);
    expect(trims.filter(isWaiting)).toHaveLength(10);
  }
});

test('the heap is shrunk during every wait that can end with a refusal, but not at each collection', () => {
  const isStarvedAt = (nowMs: number) => nowMs >= 10_000;
  const { shrinks } = run(1024, () => 1000, undefined, isStarvedAt);
  for (let fromMs = 10_000; fromMs <= 50_000; fromMs += 100) {
    const during = shrinks.filter(
      (at) => at * 1000 >= fromMs && at * 1000 < fromMs + MAX_STARVED_MS,
    );
    expect([1, 2], `from ${fromMs} ms`).toContain(during.length);
  }
});
