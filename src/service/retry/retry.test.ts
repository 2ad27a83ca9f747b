import { expect, test } from 'vitest';
import { backoffMs } from './backoff.ts';
import { retry } from './retry.ts';

test('the delay doubles up to its limit, after any number of failures', () => {
  const delays = [0, 1, 5, 6, 5000].map((failures) => backoffMs(failures, 5, 250));
  expect(delays).toEqual([5, 10, 160, 250, 250]);
});

test.each([
  ['a permanent error is not retried', false, [false]],
  ['a transient error is retried until the period ends', true, [false, true]],
])('%s', async (_, isTransient, expected) => {
  const attempts: boolean[] = [];
  const fail = (isRetry: boolean): Promise<never> =>
    Promise.reject(new Error(`attempt ${attempts.push(isRetry)}`));
  await expect(retry(() => isTransient, 200, fail)).rejects.toThrow(`attempt ${expected.length}`);
  expect(attempts).toEqual(expected);
});
