import { expect, test } from 'vitest';
import { SharedReads } from './shared-reads.ts';

test('a result is shared, refreshed in the background, and dropped after the grace period', async () => {
  let [nowMs, count] = [0, 0];
  const reads = new SharedReads<number>(() => nowMs);
  const get = () => reads.get('pods', 1000, async () => ++count);
  expect(await Promise.all([get(), get()])).toEqual([1, 1]);
  nowMs = 1000;
  expect([await get(), await get(), await get()]).toEqual([1, 2, 2]);
  nowMs = 7000;
  expect(await get()).toBe(3);
});

test('a failed refresh replaces the result', async () => {
  let nowMs = 0;
  const reads = new SharedReads<number>(() => nowMs);
  await reads.get('pods', 1000, async () => 1);
  nowMs = 1000;
  await reads.get('pods', 1000, () => Promise.reject(new Error('lost')));
  await expect(reads.get('pods', 1000, async () => 2)).rejects.toThrow('lost');
});
