/**
 * Tests client-side caching with node-redis and ioredis. No cache may return a value that was overwritten more than 100
 * ms ago, even during a switchover or a failover.
 */
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { accessTo, openIoredis, openNodeRedis } from './clients.ts';
import { shardOf, threeShards } from './programs.ts';

const cluster = threeShards();
const KEY = 'price';
/** How long a cache may still return the old value after a write is acknowledged. */
const MOMENT_MS = 100;
const WRITES_BETWEEN = 100;

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** Records when the write of each number was acknowledged. */
class Written {
  readonly #times: number[] = [0];

  get last(): number {
    return this.#times.length - 1;
  }

  add(): void {
    this.#times.push(performance.now());
  }

  /** Returns the newest number that was acknowledged at least `MOMENT_MS` before `now`. */
  oldestAllowed(now: number): number {
    return this.#times.findLastIndex((time) => time <= now - MOMENT_MS);
  }
}

/** Reads through a cache and records stale values. */
class Reader {
  readonly late: string[] = [];
  reads = 0;
  fromCache = 0;

  async run(
    written: Written,
    isOver: () => boolean,
    read: () => Promise<string | null>,
  ): Promise<void> {
    while (!isOver()) {
      const before = performance.now();
      // Reads fail while the shard has no primary.
      const value = await read().catch(() => undefined);
      if (value !== undefined) {
        this.reads++;
        const least = written.oldestAllowed(before);
        if (Number(value ?? 0) < least) this.late.push(`${value} after ${least}`);
      }
      await pause(1);
    }
  }
}

/**
 * Implements a client-side cache over ioredis. Each member connection has its own cache, which is cleared when the
 * connection closes.
 */
function cachedByHand(reader: Reader): () => Promise<string | null> {
  const connections = cluster
    .members()
    .filter(({ shard, ports }) => shard === shardOf(KEY) && ports.client > 0)
    .map(({ ports }) => {
      // Use RESP2, because ioredis does not expose RESP3 invalidation pushes.
      const options = {
        ...accessTo(cluster),
        host: '127.0.0.1',
        port: ports.client,
        protocol: 2,
        retryStrategy: () => 20,
      } as const;
      const cache = new Map<string, string | null>();
      const client = new Redis({ ...options, maxRetriesPerRequest: 0, enableOfflineQueue: false });
      const subscriber = new Redis(options);
      let tracks = false;
      const forget = (): void => {
        tracks = false;
        cache.clear();
      };
      for (const one of [client, subscriber]) one.on('error', () => {}).on('close', forget);
      onTestFinished(() => client.disconnect());
      onTestFinished(() => subscriber.disconnect());
      subscriber.on('message', () => cache.clear());
      const track = async (): Promise<void> => {
        const id = await subscriber.client('ID');
        await subscriber.subscribe('__redis__:invalidate');
        await client.client('TRACKING', 'ON', 'REDIRECT', id);
        tracks = true;
      };
      return { cache, client, track, isTracking: () => tracks };
    });
  let at = 0;
  return async () => {
    const { cache, client, isTracking, track } = connections[at];
    const known = cache.get(KEY);
    if (known !== undefined && isTracking()) {
      reader.fromCache++;
      return known;
    }
    try {
      if (!isTracking()) await track();
      // The placeholder prevents caching a value that is invalidated before its reply arrives.
      cache.set(KEY, null);
      const value = await client.get(KEY);
      if (cache.has(KEY)) cache.set(KEY, value);
      return value;
    } catch (error) {
      cache.delete(KEY);
      at = (at + 1) % connections.length;
      throw error;
    }
  };
}

test('no client-side cache returns a stale value for longer than 100 ms', {
  timeout: 240_000,
}, async () => {
  const writer = openIoredis(cluster);
  const nodeRedis = await openNodeRedis(cluster, { clientSideCache: { ttl: 0, maxEntries: 0 } });

  const written = new Written();
  let over = false;
  const isOver = (): boolean => over;
  const [library, byHand] = [new Reader(), new Reader()];
  // node-redis resets this counter whenever it rediscovers the cluster topology.
  const hits = (): number => nodeRedis.clientSideCache?.stats().hitCount ?? 0;
  const readers = Promise.all([
    library.run(written, isOver, async () => {
      const before = hits();
      const value = await nodeRedis.get(KEY);
      if (hits() > before) library.fromCache++;
      return value;
    }),
    byHand.run(written, isOver, cachedByHand(byHand)),
  ]);
  const write = async (): Promise<void> => {
    for (let i = 0; i < WRITES_BETWEEN; i++) {
      await writer.set(KEY, String(written.last + 1));
      written.add();
      await pause(i % 10 === 0 ? 2 * MOMENT_MS : 5);
    }
  };
  await write();
  await cluster.switchover(shardOf(KEY));
  await write();
  cluster.kill((await cluster.primaryOf(shardOf(KEY))) ?? '', 'SIGKILL');
  await write();
  over = true;
  await readers;
  expect({ library: library.late, byHand: byHand.late }).toEqual({ library: [], byHand: [] });
  expect(library.fromCache).toBeGreaterThan(WRITES_BETWEEN);
  expect(byHand.fromCache).toBeGreaterThan(WRITES_BETWEEN);
});
