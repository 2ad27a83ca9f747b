/**
 * Tests libraries that share state between web servers during a failover: connect-redis, and Socket.IO with its streams
 * and sharded Pub/Sub adapters.
 */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { createShardedAdapter } from '@socket.io/redis-adapter';
import { createAdapter } from '@socket.io/redis-streams-adapter';
import { RedisStore } from 'connect-redis';
import { Server, type ServerOptions } from 'socket.io';
import { io } from 'socket.io-client';
import { expect, onTestFinished, test } from 'vitest';
import { openIoredis, openNodeRedis } from './clients.ts';
import { killPrimaryOf, RETRY_OPTIONS, threeShards } from './programs.ts';

const shop = threeShards();
const TIMES = { timeout: 240_000 };

/** The session data that a web server stores for a user. */
interface Session {
  readonly cookie: { readonly originalMaxAge: null };
  readonly views: number;
}

test(
  'connect-redis: sessions keep every acknowledged update despite a failover',
  TIMES,
  async () => {
    const USERS = 12;
    const VIEWS = 30;
    // The store lists sessions with one multi-key command, so all keys need the same hash tag.
    const options = { prefix: '{sessions}:' };
    const stores = [
      new RedisStore({ ...options, client: await openNodeRedis(shop) }),
      new RedisStore({ ...options, client: await openNodeRedis(shop) }),
    ];
    const browse = async (user: number): Promise<void> => {
      for (let views = 0; views < VIEWS; views++) {
        if (user === 0 && views === VIEWS / 3) await killPrimaryOf(shop, options.prefix);
        const store = stores[views % stores.length];
        const again = async <T>(ask: () => Promise<T>): Promise<T> =>
          ask().catch(() => delay(20).then(() => again(ask)));
        const session = await again(() => store.get(`${user}`));
        expect(session?.views ?? 0).toBe(views);
        await again(() =>
          store.set(`${user}`, { cookie: { originalMaxAge: null }, views: views + 1 }),
        );
      }
    };
    await Promise.all(Array.from({ length: USERS }, (_, user) => browse(user)));

    const [store] = stores;
    expect(await store.length()).toBe(USERS);
    const sessions = (await store.all()) as Session[];
    expect(sessions.map((session) => session.views)).toEqual(Array(USERS).fill(VIEWS));
    await store.destroy('0');
    expect(await store.get('0')).toBeNull();
    await store.clear();
    expect(await store.ids()).toEqual([]);
  },
);

/** A Socket.IO server with one client, which is alone in its Socket.IO room. */
class Site {
  readonly server: Server;
  readonly received: string[] = [];

  /** @param closed runs after the server has closed, because the adapter does not wait for its last requests. */
  constructor(adapter: ServerOptions['adapter'], room: string, closed = async () => {}) {
    const http = createServer().listen(0, '127.0.0.1');
    this.server = new Server(http, { adapter });
    this.server.on('connection', (socket) => socket.join(room));
    onTestFinished(() => this.server.close().then(closed));
    http.on('listening', () => {
      const { port } = http.address() as AddressInfo;
      const client = io(`http://127.0.0.1:${port}`, { transports: ['websocket'] });
      client.on('news', (text: string) => this.received.push(text));
      onTestFinished(() => void client.disconnect());
    });
  }
}

/** Broadcasts from every site repeatedly until each client has received a message from each site. */
async function untilAllReceive(sites: readonly Site[], subject: string): Promise<void> {
  const wanted = sites.map((_, from) => `${subject} of ${from}`);
  while (sites.some(({ received }) => wanted.some((text) => !received.includes(text)))) {
    for (const [from, { server }] of sites.entries()) server.emit('news', wanted[from]);
    await delay(50);
  }
}

test(
  'Socket.IO on streams: every client receives every message despite a failover',
  TIMES,
  async () => {
    const MESSAGES = 200;
    const sites = Array.from(
      { length: 3 },
      (_, at) => new Site(createAdapter(openIoredis(shop, RETRY_OPTIONS)), `room ${at}`),
    );
    await untilAllReceive(sites, 'first');
    const sent: string[] = [];
    for (let n = 0; n < MESSAGES; n++) {
      if (n === MESSAGES / 2) await killPrimaryOf(shop, 'socket.io');
      sent.push(`message ${n}`);
      sites[n % sites.length].server.emit('news', sent[n]);
      await delay(5);
    }
    for (const { received } of sites) {
      await expect
        .poll(() => sent.filter((text) => !received.includes(text)), { timeout: 60_000 })
        .toEqual([]);
    }
    const [{ server }] = sites;
    const count = () =>
      server.fetchSockets().then(
        ({ length }) => length,
        () => 0,
      );
    await expect.poll(count, { timeout: 60_000 }).toBe(sites.length);
  },
);

test(
  'Socket.IO on sharded channels: every client receives messages again after a failover',
  TIMES,
  async () => {
    const sites: Site[] = [];
    for (let at = 0; at < 3; at++) {
      const subscriber = await openNodeRedis(shop);
      const adapter = createShardedAdapter(await openNodeRedis(shop), subscriber);
      sites.push(new Site(adapter, `room ${at}`, () => subscriber.close()));
    }
    await untilAllReceive(sites, 'first');
    await killPrimaryOf(shop, 'socket.io#/#');
    await untilAllReceive(sites, 'later');
    const [{ server }, { received }] = sites;
    await expect
      .poll(
        () => {
          server.to('room 1').emit('news', 'for you');
          return received.includes('for you');
        },
        { timeout: 60_000 },
      )
      .toBe(true);
    expect(sites[2].received).not.toContain('for you');
  },
);
