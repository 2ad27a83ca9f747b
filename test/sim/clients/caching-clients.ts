/**
 * Simulates client-side caching. Several clients cache their reads (CLIENT TRACKING) from any data member, while
 * another keeps writing the same keys. At the end, with no message in flight, no cache may hold a stale value.
 */
import { rule } from '#node/raft/testing/rules.ts';
import type { SimShard } from '../parts/shard.ts';
import { movedTo, type Reply, ReplyError, type SimConnection } from './client.ts';
import { SideClients } from './side-clients.ts';
import { connectTo, type Workload } from './workload.ts';

const CACHERS = 3;
/** Long enough for all messages in flight to arrive. */
const SETTLE_MS = 600;
const CACHED_KEYS = ['a', 'b', 'c', 'd'].map((name) => `{cached}${name}`);

/** The values that one connection has read and that have not been invalidated. */
type Cache = Map<string, Reply>;

export class Cachers extends SideClients {
  /** The number of invalidation messages received. */
  invalidations = 0;
  readonly #caches = new Set<Cache>();
  #writes = 0;
  #hint = '';

  /** @param workload these clients pause whenever this workload does. */
  constructor(shard: SimShard, workload: Workload, seed: number) {
    super(shard, workload, seed ^ 0xcac4e);
    this.later(5, () => this.#write());
    for (let i = 0; i < CACHERS; i++) this.later(5, () => this.#cache());
  }

  /** Stops the clients, waits for pending invalidations, and checks that every cached value matches the shard. */
  finish(maxMs: number): void {
    const { world } = this.shard;
    this.running = false;
    world.runUntil(world.nowMs + SETTLE_MS);
    const values = this.askPrimary(maxMs, ['MGET', ...CACHED_KEYS]);
    const outdated = this.#outdated(values);
    rule(outdated.length === 0, 'W6 no client cache misses an invalidation', () => outdated);
  }

  /** Describes the cached values that differ from `values`, the current values of {@link CACHED_KEYS}. */
  #outdated(values: readonly Reply[]): string[] {
    return [...this.#caches].flatMap((cache) =>
      CACHED_KEYS.flatMap((key, at) =>
        cache.has(key) && cache.get(key) !== values[at]
          ? [
              `${key} is ${JSON.stringify(values[at])}, and cached as ${JSON.stringify(cache.get(key))}`,
            ]
          : [],
      ),
    );
  }

  /** Sends one write on a new connection and ignores its outcome. */
  #write(): void {
    this.later(15, () => this.#write());
    const connection = connectTo(this.shard, this.#hint, this.random);
    if (connection === null) return;
    connection.onReply = (reply) => {
      if (reply instanceof ReplyError) this.#hint = movedTo(reply.line);
      this.shard.world.after(0, () => connection.leave());
    };
    const key = CACHED_KEYS[this.random.below(CACHED_KEYS.length)];
    connection.command('SET', key, String(++this.#writes));
  }

  /** Connects to one member and caches its replies until the connection closes. */
  #cache(): void {
    const connection = connectTo(this.shard, '', this.random);
    if (connection === null) {
      this.later(20, () => this.#cache());
      return;
    }
    const cache: Cache = new Map();
    /** The keys of the reads in flight, in the order sent. */
    const asked: string[] = [];
    let greetings = 3;
    this.#caches.add(cache);
    connection.onClosed = () => {
      this.#caches.delete(cache);
      this.later(20, () => this.#cache());
    };
    connection.onReply = (reply) => {
      if (Array.isArray(reply) && reply[0] === 'invalidate') {
        this.invalidations++;
        const [, keys] = reply;
        if (Array.isArray(keys)) for (const key of keys) cache.delete(key as string);
        else cache.clear();
      } else if (greetings > 0) {
        greetings--;
        // A member that has just started accepts no clients yet.
        if (reply instanceof ReplyError) this.shard.world.after(0, () => connection.leave());
      } else {
        const key = asked.shift();
        if (key !== undefined && !(reply instanceof ReplyError)) cache.set(key, reply);
      }
    };
    connection.commands([['HELLO', '3'], ['CLIENT', 'TRACKING', 'ON'], ['READONLY']]);
    this.#read(connection, cache, asked);
  }

  #read(connection: SimConnection, cache: Cache, asked: string[]): void {
    this.later(10, () => {
      if (connection.closedByMember) return;
      const key = CACHED_KEYS[this.random.below(CACHED_KEYS.length)];
      if (!cache.has(key) && !asked.includes(key)) {
        asked.push(key);
        connection.command('GET', key);
      }
      this.#read(connection, cache, asked);
    });
  }
}
