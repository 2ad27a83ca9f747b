/**
 * Client-side caches of both client libraries: none shows a value that was overwritten more than a moment ago, through
 * a hand-over and the loss of a primary.
 */
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { accessTo, openIoredis, openNodeRedis } from './clients.ts';
import { shardOf, threeShards } from './programs.ts';

const cluster = threeShards();
const KEY = 'price';
/** How long after the reply to a write its old value may still be shown. */
const MOMENT_MS = 100;
const WRITES_BETWEEN = 100;

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/** The numbers that were written, each with when its reply came. */
class Written {
  readonly #times: number[] = [0];

  get last(): number {
    return this.#times.length - 1;
  }

  add(): void {
    this.#times.push(performance.now());
  }

  /** The newest number whose reply came a moment before `now`. */
  oldestAllowed(now: number): number {
    return this.#times.findLastIndex((time) => time <= now - MOMENT_MS);
  }
}

/** What was read through a cache, and whether it was in time. */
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
      // while there is no primary nothing can be read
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

/** A cache by hand: each connection to a member has one of its own, which ends with it. */
function cachedByHand(reader: Reader): () => Promise<string | null> {
  const connections = cluster
    .members()
    .filter(({ shard, ports }) => shard === shardOf(KEY) && ports.client > 0)
    .map(({ ports }) => {
      // with RESP3 the library keeps what it is told to itself
      const options = {
        ...accessTo(cluster),
        host: '127.0.0.1',
        port: ports.client,
        protocol: 2,
        retryStrategy: () => 20,
      } as const;
      const cache = new Map<string, string | null>();
      const client = new Redis({ ...options, maxRetriesPerRequest: 0, enableOfflineQueue: false });
      const told = new Redis(options);
      let tracks = false;
      const forget = (): void => {
        tracks = false;
        cache.clear();
      };
      for (const one of [client, told]) one.on('error', () => {}).on('close', forget);
      onTestFinished(() => client.disconnect());
      onTestFinished(() => told.disconnect());
      told.on('message', () => cache.clear());
      const track = async (): Promise<void> => {
        const id = await told.client('ID');
        await told.subscribe('__redis__:invalidate');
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
      // what is outdated before the reply comes is not kept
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

test('no cache shows an old value for longer than a moment', { timeout: 240_000 }, async () => {
  const writer = openIoredis(cluster);
  const nodeRedis = await openNodeRedis(cluster, { clientSideCache: { ttl: 0, maxEntries: 0 } });

  const written = new Written();
  let over = false;
  const isOver = (): boolean => over;
  const [library, byHand] = [new Reader(), new Reader()];
  // the library counts from 0 whenever it asks for the members anew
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
  await cluster.handOver(shardOf(KEY));
  await write();
  cluster.kill((await cluster.primaryOf(shardOf(KEY))) ?? '', 'SIGKILL');
  await write();
  over = true;
  await readers;
  expect({ library: library.late, byHand: byHand.late }).toEqual({ library: [], byHand: [] });
  expect(library.fromCache).toBeGreaterThan(WRITES_BETWEEN);
  expect(byHand.fromCache).toBeGreaterThan(WRITES_BETWEEN);
});
