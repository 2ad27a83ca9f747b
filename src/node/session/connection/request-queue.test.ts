import { expect, test } from 'vitest';
import type { MemoryShare } from './memory-share.ts';
import { MAX_STARVED_MS, RequestQueue } from './request-queue.ts';

test('queued requests share one wait for free memory, until a request fits', () => {
  const queue = new RequestQueue({ isInputTight: true, affordableRequestBytes: 100 });
  const sizes = [200, 200, 200, 50, 200];
  const shares = sizes.map(() => ({ user: {} }) as MemoryShare);
  for (const [at, share] of shares.entries()) expect(queue.admit(share, sizes[at])).toBe(true);
  queue.tick(MAX_STARVED_MS, false);
  const refused = shares.map((share, at) => {
    const isRefused = !queue.admit(share, sizes[at]);
    queue.finish(share);
    queue.resume();
    return isRefused;
  });
  expect(refused).toEqual([true, true, true, false, false]);
});
