import { expect, test } from 'vitest';
import { dailyWindowFor, isOpen, lastOpening, windowFor, windowMinutes } from './windows.ts';

test.each([
  ['thu:00:00-thu:01:00', '2026-01-01T00:00:00.000Z', true],
  ['thu:00:00-thu:01:00', '2026-01-01T00:59:59.999Z', true],
  ['thu:00:00-thu:01:00', '2026-01-01T01:00:00.000Z', false],
  ['thu:00:00-thu:01:00', '2026-01-02T00:30:00.000Z', false],
  ['sun:23:30-mon:00:30', '2026-01-04T23:45:00.000Z', true],
  ['sun:23:30-mon:00:30', '2026-01-05T00:15:00.000Z', true],
  ['sun:23:30-mon:00:30', '2026-01-05T00:30:00.000Z', false],
])('the window %s at %s: open is %s', (window, now, open) => {
  expect(isOpen(window, now)).toBe(open);
});

test.each([
  ['03:00-04:00', '2026-01-02T03:00:00.000Z', '2026-01-02T03:00:00.000Z', true],
  ['03:00-04:00', '2026-01-02T04:00:00.000Z', '2026-01-02T03:00:00.000Z', false],
  ['03:00-04:00', '2026-01-02T02:59:59.999Z', '2026-01-01T03:00:00.000Z', false],
  ['23:30-00:30', '2026-01-02T00:15:00.000Z', '2026-01-01T23:30:00.000Z', true],
])('the daily window %s at %s opened last at %s', (window, now, opened, open) => {
  const { openedAtMs, isOpen: is } = lastOpening(window, now);
  expect([new Date(openedAtMs).toISOString(), is]).toEqual([opened, open]);
});

test('the default window is one night hour and is stable for each cluster', () => {
  const windows = Array.from({ length: 500 }, (_, at) => windowFor(`uid-${at}`));
  expect(new Set(windows).size).toBe(56);
  for (const window of windows) {
    expect(window).toMatch(/^[a-z]{3}:(2[23]|0[0-5]):00-/);
    expect(windowMinutes(window, 10_080)).toBe(60);
  }
  expect(windowFor('uid-1')).toBe(windows[1]);
  expect(dailyWindowFor('uid-1')).toMatch(/^(2[23]|0[0-5]):00-(23|0[0-6]):00$/);
});
