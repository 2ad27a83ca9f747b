import { expect, test } from 'vitest';
import type { Permit } from './bulk-permits.ts';
import { FULL, NORMAL, SnapshotPace, YIELDING } from './pace.ts';

const MIB = 1 << 20;

/** Clients have just written 100 MiB. */
function start(permit: Permit, role = 'primary') {
  const load = { commandCount: 0 };
  const pace = new SnapshotPace({
    logBytes: () => 100 * MIB,
    commandCount: () => load.commandCount,
    isLeader: () => role === 'primary',
    requestPermit: () => permit,
  });
  pace.observe(0);
  return { load, pace };
}

test.each([
  ['replica', 'granted', 400, 1000, FULL],
  ['primary', 'granted', 400, 1000, NORMAL],
  ['primary', 'granted', 80, 1000, FULL],
  ['primary', 'queued', 0, 400, YIELDING],
  ['primary', 'queued', 90, 399, NORMAL],
  ['replica', 'queued', 0, 399, FULL],
  ['replica', 'none', 400, 1000, YIELDING],
  ['replica', 'none', 399, 1000, NORMAL],
  ['primary', 'none', 80, 1000, FULL],
] as const)(
  'a %s with the permit %s, at %d of %d MiB, takes %d of the time',
  (role, permit, done, data, share) => {
    const { pace } = start(permit, role);
    expect(pace.of(0, done * MIB, data * MIB, false)).toBe(share);
    expect(pace.of(0, done * MIB, data * MIB, true)).toBeGreaterThanOrEqual(NORMAL);
  },
);

test('a scan waits for no permit without writes, and runs at full speed without clients', () => {
  const { load, pace } = start('queued');
  load.commandCount++;
  pace.observe(100);
  expect(pace.of(100, 400 * MIB, 1000 * MIB, false)).toBe(NORMAL);
  expect(pace.of(150, 400 * MIB, 1000 * MIB, false)).toBe(FULL);
  expect([1, 2, 3].map(() => pace.downloadPauseMs(150, MIB))).toEqual([0, 0, 0]);
});

test.each([
  ['replica', 'granted', 0],
  ['replica', 'none', 12],
  ['primary', 'granted', 12],
] as const)(
  'a download from a %s with the permit %s pauses %d ms after 3 MB',
  (role, permit, pauseMs) => {
    const { pace } = start(permit, role);
    expect([1, 2].map(() => pace.downloadPauseMs(0, 3e6))).toEqual([0, pauseMs]);
  },
);

test('a snapshot is routine again when the backup job stops asking', () => {
  const { pace } = start('none');
  pace.awaited(-990);
  expect(pace.of(0, 400 * MIB, 1000 * MIB, false)).toBe(NORMAL);
  expect(pace.of(10, 400 * MIB, 1000 * MIB, false)).toBe(YIELDING);
});
