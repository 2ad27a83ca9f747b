import { expect, test } from 'vitest';
import { Info } from '#clients/redis/info.ts';
import { PrimaryTracker, REPLICA_STALL_MS } from './primary-tracker.ts';

const replica = (port: number, offset: number): string =>
  `slave${port}:ip=127.0.0.1,port=${port},state=online,offset=${offset}\r\n`;

test.each([
  ['stalls', replica(1, 50)],
  ['disconnects', ''],
])('a replica that %s delays the target for a limited time', (_, later) => {
  const tracker = new PrimaryTracker();
  const limitAt = (timeMs: number, row: string): number => {
    tracker.add(
      new Info(`${replica(0, 1)}${row}${replica(2, 90)}master_repl_offset:90`),
      timeMs,
      timeMs,
    );
    return tracker.replicatedOffset;
  };
  expect([
    limitAt(0, replica(1, 50)),
    limitAt(1000, later),
    limitAt(REPLICA_STALL_MS, later),
  ]).toEqual([50, 50, 90]);
});

test('the time of an offset is never later than the following write', () => {
  const tracker = new PrimaryTracker();
  for (let i = 1; i <= 5000; i++) tracker.add(new Info(`master_repl_offset:${10 * i}`), i, i);
  expect(tracker.timeAt(9)).toBe(0);
  expect(tracker.timeAt(25_005)).toBeLessThanOrEqual(2500);
  expect(tracker.timeAt(50_000)).toBe(5000);
});
