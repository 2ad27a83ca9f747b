/** A few simulator seeds for the quick tier. test/sim runs more seeds and the scripted scenarios. */
import { expect, test } from 'vitest';
import { luaProgram } from '#engine/lua/testing/program.ts';
import { runSeed } from '../sim/run.ts';

test.each([1, 2, 3, 4, 5])(
  'a simulated shard keeps every invariant under faults (seed %i)',
  (seed) => {
    // The simulated clients run scripts, and the simulator would swallow the reason for the skip.
    luaProgram();
    const { failure, acknowledged } = runSeed(seed);
    expect(failure).toBeNull();
    expect(acknowledged).toBeGreaterThan(0);
  },
);
