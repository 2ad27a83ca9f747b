import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { Sequence } from './concurrency.ts';

test('a sequence starts each task after the previous one has ended, even if that failed', async () => {
  const sequence = new Sequence();
  const steps: string[] = [];
  const run = (name: string): Promise<void> =>
    sequence.run(async () => {
      steps.push(`start ${name}`);
      await nextTurn();
      steps.push(`end ${name}`);
      if (name === 'a') throw new Error('failed');
    });
  const results = await Promise.allSettled([run('a'), run('b')]);
  expect(results.map(({ status }) => status)).toEqual(['rejected', 'fulfilled']);
  expect(steps).toEqual(['start a', 'end a', 'start b', 'end b']);
});
