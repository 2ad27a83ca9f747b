import { expect, test } from 'vitest';
import { IDLE, NORMAL, SnapshotPace, URGENT, YIELDING } from './pace.ts';

const MIB = 1 << 20;

function setUp() {
  const load = { logBytes: 0, commandCount: 0, nowMs: 0 };
  const disk = { syncCount: 0, totalSyncMs: 0 };
  const pace = new SnapshotPace({
    logBytes: () => load.logBytes,
    commandCount: () => load.commandCount,
    disk,
  });
  /** Runs ticks with one write each. */
  const write = (forMs: number, syncMs: number, hasBackup: boolean, bytes = 10): void => {
    for (const endMs = load.nowMs + forMs; load.nowMs < endMs; ) {
      load.nowMs += 10;
      load.logBytes += bytes;
      disk.syncCount += 1;
      disk.totalSyncMs += syncMs;
      if (hasBackup) pace.awaited(load.nowMs);
      pace.observe(load.nowMs);
    }
  };
  const share = (needsSpace = false): number => {
    const { sliceMs, slices } = pace.of(load.nowMs, 100 * MIB, needsSpace);
    return (sliceMs * slices) / 10;
  };
  return { load, pace, write, share };
}

test('a snapshot yields only to recent writes, while it is ahead of the log and space suffices', () => {
  const { load, pace } = setUp();
  load.logBytes = 1000;
  pace.observe(10);
  expect(pace.of(10, 4000, false)).toBe(YIELDING);
  expect(pace.of(10, 3999, false)).toBe(NORMAL);
  expect(pace.of(10, 4000, true)).toBe(NORMAL);
  load.commandCount++;
  pace.observe(100);
  expect(pace.of(100, 4000, false)).toBe(NORMAL);
});

test('without clients, a scan and a download run at full speed', () => {
  const { load, pace, write } = setUp();
  write(100, 1, true);
  pace.observe(load.nowMs + 50);
  expect(pace.of(load.nowMs + 50, 0, false)).toBe(IDLE);
  const pauses = [1, 2, 3].map(() => pace.downloadPauseMs(load.nowMs + 50, MIB));
  expect(pauses).toEqual([0, 0, 0]);
});

test('a scan that the log outgrows is urgent', () => {
  const { load, pace } = setUp();
  load.logBytes = 100 * MIB;
  pace.observe(10);
  expect(pace.of(10, 90 * MIB, false)).toBe(NORMAL);
  expect(pace.of(10, 80 * MIB, false)).toBe(URGENT);
  pace.awaited(10);
  expect(pace.of(10, 80 * MIB, false)).toBe(URGENT);
});

test('a backup gets more time while log writes stay fast, and less when they slow down', () => {
  const { load, pace, write, share } = setUp();
  write(1000, 2, false);
  write(4000, 2.4, true);
  expect(share()).toBeCloseTo(0.3);
  expect(pace.downloadPauseMs(load.nowMs, 3e6)).toBe(0);
  expect(pace.downloadPauseMs(load.nowMs, 3e6)).toBeCloseTo(10);
  // A long backup does not make its own latency the usual one.
  write(60_000, 3, true);
  expect(share()).toBeCloseTo(0.025, 3);
  expect(share(true)).toBeCloseTo(0.2);
});

test.each([
  ['shrinks if busy clients write less', 8, 0.025],
  ['grows if a light load falls', 1, 0.3],
])("a backup's share %s", (_, syncMs, expected) => {
  const { write, share } = setUp();
  write(10_000, syncMs, false, 100);
  write(5000, syncMs, true, 90);
  expect(share()).toBeCloseTo(0.3);
  write(5000, syncMs, true, 70);
  expect(share()).toBeCloseTo(expected, 3);
});

test('a snapshot is routine again when the backup job stops asking', () => {
  const { load, pace, write } = setUp();
  pace.awaited(0);
  write(990, 1, false);
  expect(pace.of(load.nowMs, MIB, false)).not.toBe(YIELDING);
  write(10, 1, false);
  expect(pace.of(load.nowMs, MIB, false)).toBe(YIELDING);
});
