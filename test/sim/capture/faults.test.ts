/** Runs a few seeds of change capture under slot migrations and faults. `npm run sim -- --capture` runs more. */
import { expect, test } from 'vitest';
import { seeds } from '#base/testing/seeds.ts';
import { runMigrationSeed } from '../migration/run.ts';

test.each(seeds(6))('consumers rebuild the captured keys from the events (seed %i)', (seed) => {
  const { failure, acknowledged } = runMigrationSeed(seed, null, 'capture');
  expect(failure).toBeNull();
  expect(acknowledged).toBeGreaterThan(100);
});

test('a capture continues while one shard is removed and another is added', () => {
  const trace: string[] = [];
  expect(runMigrationSeed(659082449, (line) => trace.push(line), 'capture').failure).toBeNull();
  expect(trace).toContainEqual(expect.stringContaining(' 0003/D1 loses power'));
});
