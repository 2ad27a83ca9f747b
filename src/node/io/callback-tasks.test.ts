import { expect, test } from 'vitest';
import { afterCallback, beginCallback, endCallback } from './callback-tasks.ts';

test('tasks run once and in order when the outermost callback ends', () => {
  const ran: number[] = [];
  beginCallback();
  afterCallback(() => {
    beginCallback();
    afterCallback(() => ran.push(3));
    endCallback();
    ran.push(1);
  });
  beginCallback();
  afterCallback(() => ran.push(2));
  endCallback();
  expect(ran).toEqual([]);
  endCallback();
  expect(ran).toEqual([1, 2, 3]);
  beginCallback();
  endCallback();
  expect(ran).toEqual([1, 2, 3]);
});

test('a task outside a callback runs in the next tick', async () => {
  const ran: number[] = [];
  afterCallback(() => ran.push(1));
  expect(ran).toEqual([]);
  await new Promise((resolve) => process.nextTick(resolve));
  expect(ran).toEqual([1]);
});
