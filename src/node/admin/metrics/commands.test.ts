import { expect, test } from 'vitest';
import { CommandIndex } from '#engine/commands/command-index.ts';
import { admittedCommands } from '#engine/commands/table.ts';
import {
  COMMAND_DURATION_BOUNDS_SECONDS as BOUNDS,
  CommandStatistics,
} from '#node/session/statistics.ts';
import { commandMetrics } from './commands.ts';

const commands = new CommandIndex(admittedCommands(false));

function idOf(name: string): number {
  for (let id = 0; id < commands.size; id++) if (commands.byId(id).fullName === name) return id;
  throw new Error(`no command ${name}`);
}

test('the metrics by group and by access type are sums over their commands', () => {
  const statistics = new CommandStatistics(commands.size);
  const run = (name: string, times: number): void => {
    const id = idOf(name);
    for (let i = 0; i < times; i++) {
      const weight = statistics.begin(id, false);
      if (weight > 0) statistics.observe(id, 0.02, weight);
    }
  };
  run('get', 40);
  run('strlen', 2);
  run('hset', 5);
  run('zadd', 3);
  run('ping', 7);
  statistics.countError(Buffer.from('-WRONGTYPE no\r\n'), 0);
  const options = { commands, durationBoundsSeconds: BOUNDS };
  const metrics = commandMetrics(statistics, options);
  const { commandsByGroupTotal: groups, commandDurationByAccessSeconds: durations } = metrics;
  expect(groups).toMatchObject({ string: 42, hash: 5, 'sorted-set': 3, connection: 7, stream: 0 });
  expect(metrics.commandsByAccessTotal).toEqual({ read: 42, write: 8, other: 7 });
  const timed = Array.from(durations['write'].counts).reduce((sum, count) => sum + count, 0);
  expect(timed).toBe(8);
  expect(durations['write'].sumSeconds).toBeCloseTo(8 * 0.00002);
  expect(metrics.errorsTotal).toEqual({ OOM: 0, NOREPLICAS: 0, WRONGTYPE: 1 });
  // The same series exist before the first command, so that the first command shows as an increase.
  const before = commandMetrics(null, options);
  expect(Object.keys(before.commandsByGroupTotal)).toEqual(Object.keys(groups));
  expect(before.commandsByAccessTotal).toEqual({ read: 0, write: 0, other: 0 });
});
