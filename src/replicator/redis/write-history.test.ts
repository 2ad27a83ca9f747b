import { expect, test } from 'vitest';
import { Info } from '#clients/redis/info.ts';
import { PrimaryTracker } from './primary-tracker.ts';
import { HISTORY_MS, WriteHistory } from './write-history.ts';

test('the source must be idle for twice the longest recent gap between writes', () => {
  const history = new WriteHistory();
  expect(history.requiredIdleMs(0)).toBe(3000);
  for (const timeMs of [100_000, 120_000, 125_000, 125_050]) history.addWrite(timeMs);
  const times = [126_000, 120_000 + HISTORY_MS, 125_000 + HISTORY_MS];
  expect(times.map((nowMs) => history.requiredIdleMs(nowMs))).toEqual([40_000, 10_000, 3000]);
});

test('a save restarts the idle time, but is not a write', () => {
  const history = new WriteHistory();
  const tracker = new PrimaryTracker(history);
  const add = (timeMs: number, savedAt: number, changes: number): void => {
    const text = `rdb_last_save_time:${savedAt}\r\nrdb_changes_since_last_save:${changes}`;
    tracker.add(new Info(text), timeMs, timeMs);
  };
  add(0, 1, 7);
  add(10_000, 1, 8);
  add(14_000, 1, 9);
  add(70_000, 2, 0);
  expect([tracker.idleMs, history.requiredIdleMs(70_000)]).toEqual([0, 8000]);
});
