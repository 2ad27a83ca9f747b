import { setImmediate as nextIteration } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { DialQueue, MAX_DIALS } from './dial-queue.ts';

test('dials beyond the limit start in order, one for each dial that ends', async () => {
  const queue = new DialQueue();
  const started: number[] = [];
  const dial = (number: number) => void queue.enter().then(() => started.push(number));
  for (let number = 0; number < MAX_DIALS + 2; number++) dial(number);
  await nextIteration();
  expect(started).toHaveLength(MAX_DIALS);
  queue.leave();
  await nextIteration();
  expect(started.slice(MAX_DIALS)).toEqual([MAX_DIALS]);
  queue.leave();
  queue.leave();
  await nextIteration();
  dial(100);
  dial(101);
  await nextIteration();
  expect(started.slice(MAX_DIALS)).toEqual([MAX_DIALS, MAX_DIALS + 1, 100]);
});
