import { expect, test } from 'vitest';
import type { HistoryEvent } from '#protocol/backup/archive-tasks.ts';
import { historyView } from './history.ts';
import { formatTime, parseTime } from './time.ts';

const NOW_MS = Date.UTC(2026, 2, 1, 14, 30);

test.each([
  ['2026-03-01T14:30:00Z', 0],
  ['2026-03-01t14:30z', 0],
  ['2026-03-01 15:30:00.25+01:00', 250],
  ['2026-03-01 11:00:00 -0330', 0],
  ['2026-03-01 14:30:00.999999999 UTC', 999],
  [formatTime(NOW_MS - 1), -1],
  ['90s', -90_000],
  ['1d 1h30m ago', -91_800_000],
])('"%s" is %d ms from now', (text, offsetMs) => {
  expect(parseTime(text, NOW_MS)).toEqual({ timeMs: NOW_MS + offsetMs });
});

test.each([
  ['2026-03-01 14:30:00', 'has no zone'],
  ['2026-02-29T00:00:00Z', 'does not exist'],
  ['2026-13-01T00:00:00Z', 'does not exist'],
  ['2026-03-01T24:00:00Z', 'does not exist'],
  ['2026-03-01T14:30:60Z', 'does not exist'],
  ['2026-03-01T14:30:00+25:00', 'offset +25:00'],
  ['99999999999d', 'between 1970 and 9999'],
  ...['', 'ago', '10', '1M', '2026-03-01', 'yesterday'].map((text) => [text, 'expected a time']),
])('"%s" is refused: %s', (text, problem) => {
  expect(parseTime(text, NOW_MS)).toEqual({ problem: expect.stringContaining(problem) });
});

test('the time before an event is restorable, and precedes a flush on all shards', () => {
  const cases: [HistoryEvent['type'], string, number, number | null][] = [
    ['change', '0001', 100, null],
    ['flush', '0001', 200, 199],
    ['massDeletion', '0003', 205, 204],
    ['flush', '0002', 210, 199],
    ['flush', '0001', 300, 299],
    ['flush', '0002', 70_000, 69_999],
  ];
  const { events } = historyView({
    type: 'history',
    clusterId: 'id',
    windows: [{ fromMs: 100, toMs: 80_000 }],
    events: cases.map(([type, shard, timeMs], index) => ({
      type,
      shard,
      timeMs,
      index,
      detail: '',
    })),
    isTruncated: false,
  });
  expect(events.map(({ before }) => before && Date.parse(before))).toEqual(
    cases.map((one) => one[3]),
  );
});
