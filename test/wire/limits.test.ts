/** Tests rate limiters (rate-limiter-flexible and Python's `limits`) and locks (redis-semaphore) during a failover. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Cluster } from 'ioredis';
import { RateLimiterRedis, RateLimiterRes } from 'rate-limiter-flexible';
import { Mutex, RedlockMutex } from 'redis-semaphore';
import { expect, test } from 'vitest';
import { openIoredis, openNodeRedis } from './clients.ts';
import {
  prepareKillOfPrimary,
  killPrimaryOf,
  RETRY_OPTIONS,
  shardOf,
  threeShards,
} from './programs.ts';
import { PythonProgram } from './python.ts';

const shop = threeShards();

test('rate-limiter-flexible: the limit is not exceeded despite a failover', {
  timeout: 240_000,
}, async () => {
  const POINTS = 600;
  const ASKING = 10;
  const options = { points: POINTS, duration: 1000, keyPrefix: 'login' };
  const limiters = [
    new RateLimiterRedis({ ...options, storeClient: openIoredis(shop, RETRY_OPTIONS) }),
    new RateLimiterRedis({
      ...options,
      storeClient: await openNodeRedis(shop),
      useRedisPackage: true,
    }),
  ];
  let allowed = 0;
  let unanswered = 0;
  const killPrimary = await prepareKillOfPrimary(shop, 'login:ann');
  let isKilled = false;
  const ask = async (limiter: RateLimiterRedis): Promise<void> => {
    for (;;) {
      try {
        await limiter.consume('ann');
        if (++allowed === POINTS / 3) isKilled = killPrimary();
      } catch (error) {
        if (error instanceof RateLimiterRes) return;
        unanswered++;
        await delay(20);
      }
    }
  };
  await Promise.all(
    limiters.flatMap((limiter) => Array.from({ length: ASKING }, () => ask(limiter))),
  );
  expect(isKilled).toBe(true);
  expect(allowed).toBeLessThanOrEqual(POINTS);
  // Each caller's request in flight during the failover may have been counted without a reply.
  expect(allowed).toBeGreaterThanOrEqual(POINTS - ASKING * limiters.length - unanswered);
});

test.each([
  ['fixed-window', 'LIMITS:LIMITER/fixed-window/600/1/day'],
  ['moving-window', 'LIMITS:LIMITER/moving-window/600/1/day'],
  ['sliding-window-counter', '{LIMITER/sliding-window-counter/600/1/day}'],
])(
  'limits, %s: the limit is not exceeded despite a failover',
  {
    timeout: 240_000,
  },
  async (strategy, key) => {
    const POINTS = 600;
    const ASKING = 10;
    const killPrimary = await prepareKillOfPrimary(shop, key);
    const program = new PythonProgram(shop, ['limited.py', strategy, `${POINTS}/day`]);
    const { lines } = program;
    const allowed = (): number => lines.filter((line) => line === 'allowed').length;
    await expect.poll(allowed, { timeout: 60_000 }).toBeGreaterThan(POINTS / 3);
    expect(killPrimary()).toBe(true);
    await shop.ready();
    const before = lines.length;
    const refusedSince = (): boolean => lines.includes('refused', before);
    await expect.poll(refusedSince, { timeout: 60_000 }).toBe(true);
    await program.finish();
    expect(allowed()).toBeLessThanOrEqual(POINTS);
    // Requests in flight during the failover may have been counted without a reply.
    expect(allowed()).toBeGreaterThanOrEqual(POINTS - ASKING);
  },
);

const LOCK_TIMES = { lockTimeout: 30_000, acquireTimeout: 60_000 };
/** One hash tag for each of the three shards. */
const TAGS = ['{a}', '{b}', '{c}'];

/** Four workers increment `counter` under a lock. The key's primary is killed while one worker holds the lock. */
async function countUnderLock(
  counter: string,
  lockOf: (client: Cluster) => Mutex | RedlockMutex,
): Promise<void> {
  const SECTIONS = 60;
  await shop.ready();
  const clients = [openIoredis(shop, RETRY_OPTIONS), openIoredis(shop, RETRY_OPTIONS)];
  let holders = 0;
  let maxHolders = 0;
  let sections = 0;
  const work = async (client: Cluster): Promise<void> => {
    const mutex = lockOf(client);
    while (sections < SECTIONS) {
      await mutex.acquire();
      maxHolders = Math.max(maxHolders, ++holders);
      // The other workers keep trying to acquire the lock, so the next primary must have it.
      if (++sections === SECTIONS / 3) await killPrimaryOf(shop, counter);
      const count = Number(await client.get(counter));
      await client.set(counter, count + 1);
      holders--;
      await mutex.release();
    }
  };
  await Promise.all([...clients, ...clients].map(work));
  expect(maxHolders).toBe(1);
  expect(await clients[0].get(counter)).toBe(`${sections}`);
}

test('redis-semaphore: a lock has one holder at a time despite a failover', {
  timeout: 240_000,
}, async () => {
  await countUnderLock('{stock}', (client) => new Mutex(client, '{stock}lock', LOCK_TIMES));
});

test('Redlock with the cluster as its only server: a lock has one holder at a time despite a failover', {
  timeout: 240_000,
}, async () => {
  await countUnderLock(
    '{seats}',
    (client) => new RedlockMutex([client], '{seats}lock', LOCK_TIMES),
  );
});

test('Redlock with each shard as a server: a lock has one holder at a time despite a failover', {
  timeout: 240_000,
}, async () => {
  expect(new Set(TAGS.map(shardOf)).size).toBe(3);
  await countUnderLock(TAGS[0], () => {
    const servers = TAGS.map((keyPrefix) => openIoredis(shop, { ...RETRY_OPTIONS, keyPrefix }));
    return new RedlockMutex(servers, 'lock', LOCK_TIMES);
  });
});
