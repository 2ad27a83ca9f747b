/** Runs a few seeds of change capture under slot migrations and faults. `npm run sim -- --capture` runs more. */
import { expect, test } from 'vitest';
import { runMigrationSeed } from '../migration/run.ts';

const FIRST = Number(process.env['SIM_FIRST'] ?? 1);

test.each([0, 1, 2, 3, 4, 5].map((at) => FIRST + at))(
  'consumers rebuild the captured keys from the events (seed %i)',
  (seed) => {
    const { failure, acknowledged } = runMigrationSeed(seed, null, 'capture');
    expect(failure).toBeNull();
    expect(acknowledged).toBeGreaterThan(100);
  },
);
