import { expect, test } from 'vitest';
import type { Clock } from '#base/clock.ts';
import { TestHost } from '#node/session/testing/host.ts';
import { LAST_WRITE_BYTES } from '#protocol/config/budget.ts';
import { evictOver, toleratedExcessBytes } from './eviction.ts';

const CLOCK = { monotonicMs: () => 0 } as Clock;

function cacheOverBy(
  excessBytes: number,
  policy: 'allkeys-lru' | 'volatile-lru' | 'noeviction' = 'allkeys-lru',
) {
  const host = new TestHost();
  const client = host.connect();
  for (let at = 0; at < 1000; at++) client.send('SET', `{t}${at}`, 'x'.repeat(1000));
  const { keyspace } = host;
  keyspace.eviction.rules = { policy, samples: 5, logFactor: 10, decayMinutes: 1 };
  return { keyspace, limitBytes: keyspace.memoryBytes - excessBytes };
}

test.each([1, 5000, LAST_WRITE_BYTES])(
  'an excess of %i bytes stays until a write evicts',
  (bytes) => {
    const { keyspace, limitBytes } = cacheOverBy(bytes);
    evictOver(keyspace, limitBytes, CLOCK);
    expect(keyspace.size).toBe(1000);
    expect(keyspace.evictFor(limitBytes)).toBe(true);
    evictOver(keyspace, limitBytes - 2000, CLOCK);
    expect(keyspace.memoryBytes).toBeLessThanOrEqual(limitBytes - 2000);
  },
);

test('a larger excess is evicted completely without a write', () => {
  const { keyspace, limitBytes } = cacheOverBy(LAST_WRITE_BYTES + 1);
  evictOver(keyspace, limitBytes, CLOCK);
  expect(keyspace.memoryBytes).toBeLessThanOrEqual(limitBytes);
});

test.each(['noeviction', 'volatile-lru'] as const)(
  '%s tolerates no excess if it cannot evict',
  (policy) => {
    expect(toleratedExcessBytes(cacheOverBy(1, policy).keyspace)).toBe(0);
  },
);
