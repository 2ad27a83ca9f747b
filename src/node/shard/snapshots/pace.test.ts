import { expect, test } from 'vitest';
import { SnapshotPace } from './pace.ts';

test('a snapshot yields only to recent writes, while it is ahead of the log and space suffices', () => {
  const pace = new SnapshotPace();
  expect(pace.of(0, 4000, false)).toBe('normal');
  pace.observe(10, 1000);
  expect(pace.of(10, 4000, false)).toBe('yielding');
  expect(pace.of(10, 3999, false)).toBe('normal');
  expect(pace.of(10, 4000, true)).toBe('normal');
  pace.observe(100, 1000);
  expect(pace.of(100, 4000, false)).toBe('normal');
});

test('a snapshot loses its priority when the backup job stops asking', () => {
  const pace = new SnapshotPace();
  pace.awaited(0);
  pace.observe(990, 1000);
  expect(pace.of(990, 4000, false)).toBe('awaited');
  expect(pace.of(1000, 4000, false)).toBe('yielding');
});
