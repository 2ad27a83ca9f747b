/**
 * Tests what Sentinel clients receive while the primary changes. test/conformance compares the replies with a real
 * Sentinel.
 */
import { expect, test } from 'vitest';
import { latin1, utf8 } from '#base/bytes.ts';
import type { MemberDescriptor, ShardDescriptor } from '#protocol/slots/descriptor.ts';
import { ClientMemory } from '#node/session/connection/client-memory.ts';
import type { ClientConnection } from '#node/shard/ports.ts';
import { Sentinel } from './sentinel.ts';
import { Waits } from '#node/session/connection/waits.ts';

const PATIENCE_MS = 800;
const [A, B, LOG] = ['a', 'b', 'c'].map((letter) => letter.repeat(16));

/** A connection that records its output. */
class TestConnection implements ClientConnection {
  readonly id = 1;
  readonly remoteAddress = '127.0.0.1:2';
  readonly localAddress = '127.0.0.1:1';
  readonly tls = false;
  readonly listener = 'sentinel';
  bufferedBytes = 0;
  closed = false;
  paused = false;
  #received = '';

  send(bytes: Uint8Array, start: number, end: number): void {
    if (!this.closed) this.#received += latin1(bytes, start, end);
  }

  take(): string {
    const received = this.#received;
    this.#received = '';
    return received;
  }

  close(): void {
    this.closed = true;
  }

  destroy(): void {
    this.closed = true;
  }

  pause(): void {
    this.paused = true;
  }

  resume(): void {
    this.paused = false;
  }
}

/** A shard of two data members and a log member, with the Sentinel running on member B. */
class Shard {
  nowMs = 0;
  primary = A;
  descriptor = this.#descriptor(A, []);
  readonly sentinel = new Sentinel({
    name: 'shop',
    server: {
      engine: { name: 'redis', version: '7.2.4', redisVersion: '7.2.4' },
      self: B,
      port: 26379,
    },
    clock: { monotonicMs: () => this.nowMs, wallMs: () => 0 },
    primaryWaitMs: PATIENCE_MS,
    maxSubscriptionBytes: 2000,
    clientMemory: new ClientMemory(
      () => ({
        clientBytes: Infinity,
        replyBytes: 0,
        unusedBytes: 0,
        sharedBytes: 0,
      }),
      new Waits(() => undefined),
    ),
    descriptor: () => this.descriptor,
    primary: () => this.primary,
  });

  /** Sets the descriptor that the new primary publishes. */
  describe(primary: string, offline: readonly string[] = []): void {
    this.descriptor = this.#descriptor(primary, offline);
  }

  tick(afterMs = 10): void {
    this.nowMs += afterMs;
    this.sentinel.tick();
  }

  connect() {
    const connection = new TestConnection();
    const client = this.sentinel.open(connection);
    const send = (text: string): string => {
      const bytes = utf8(text.replaceAll('\n', '\r\n'));
      client.data(bytes, 0, bytes.length);
      return connection.take();
    };
    return { client, connection, send };
  }

  #descriptor(primary: string, offline: readonly string[]): ShardDescriptor {
    const member = (memberId: string, kind: 'data' | 'log'): MemberDescriptor => {
      const name = `shop-${memberId[0]}`;
      const role = kind === 'log' ? 'log' : memberId === primary ? 'primary' : 'replica';
      return {
        memberId,
        name,
        kind,
        role,
        state: offline.includes(memberId) ? 'offline' : 'online',
        peerHost: name,
        peerPort: 16379,
        endpoints:
          kind === 'log'
            ? []
            : [
                { listener: 'client', host: name, port: 6379, tls: false },
                { listener: 'sentinel', host: name, port: 26379, tls: false },
              ],
      };
    };
    const members = [member(A, 'data'), member(B, 'data'), member(LOG, 'log')];
    const slots = [{ first: 0, last: 16383, epoch: 1 }];
    return { shard: '0001', term: 1, version: 1, primary, slots, members };
  }
}

const ADDRESS = 'SENTINEL get-master-addr-by-name shop\n';
const at = (name: string): string => `*2\r\n$6\r\n${name}\r\n$4\r\n6379\r\n`;

test('the primary is reported as master, and the other data member as a replica', () => {
  const { send } = new Shard().connect();
  expect(send(ADDRESS)).toBe(at('shop-a'));
  expect(send('SENTINEL replicas shop\n')).toContain('\r\nshop-b:6379\r\n');
  expect(send('SENTINEL sentinels shop\n')).toMatch(/^\*1\r\n[^]*\r\nshop-a\r\n[^]*\r\n26379\r\n/);
  expect(send('SENTINEL ckquorum shop\n')).toMatch(/^\+OK 3 usable/);
});

test('a request waits for the next primary, and so do the requests behind it', () => {
  const shard = new Shard();
  const { connection, send } = shard.connect();
  shard.primary = '';
  shard.tick();
  expect(send(`PING\n${ADDRESS}PING\n`)).toBe('+PONG\r\n');
  expect(connection.paused).toBe(true);
  expect(send('PING x\n')).toBe('');
  shard.tick();
  expect(connection.take()).toBe('');
  // The new primary has not published its descriptor yet.
  shard.primary = B;
  shard.tick();
  expect(connection.take()).toBe(`${at('shop-b')}+PONG\r\n$1\r\nx\r\n`);
  expect(connection.paused).toBe(false);
});

test('after the timeout, no address is returned and the last primary is reported as down', () => {
  const shard = new Shard();
  const { connection, send } = shard.connect();
  shard.primary = '';
  shard.tick();
  send(ADDRESS);
  shard.tick(PATIENCE_MS - 1);
  expect(connection.take()).toBe('');
  shard.tick(1);
  expect(connection.take()).toBe('*-1\r\n');
  send('SENTINEL master shop\n');
  shard.tick(PATIENCE_MS);
  expect(connection.take()).toContain('\r\ns_down,o_down,master,disconnected\r\n');
});

test('subscribers are notified of a new primary after a delay, if they are still subscribed', () => {
  const shard = new Shard();
  const one = shard.connect();
  const other = shard.connect();
  const gone = shard.connect();
  one.send('SUBSCRIBE +switch-master\n');
  other.send('PSUBSCRIBE *\n');
  gone.send('SUBSCRIBE +switch-master\n');
  shard.primary = B;
  shard.tick();
  const late = shard.connect();
  late.send('SUBSCRIBE +switch-master\n');
  gone.send('UNSUBSCRIBE\n');
  expect(one.connection.take()).toBe('');
  shard.tick(500);
  const change = 'shop shop-a 6379 shop-b 6379';
  expect(one.connection.take()).toBe(
    `*3\r\n$7\r\nmessage\r\n$14\r\n+switch-master\r\n$${change.length}\r\n${change}\r\n`,
  );
  const all = other.connection.take();
  expect(all).toContain(change);
  expect(all).toContain('slave shop-a:6379 shop-a 6379 @ shop shop-b 6379');
  expect(late.connection.take() + gone.connection.take()).toBe('');
});

test('subscribers are notified when a replica goes down and comes back', () => {
  const shard = new Shard();
  shard.primary = B;
  shard.describe(B);
  shard.tick();
  const { connection, send } = shard.connect();
  send('PSUBSCRIBE [-+]sdown\n');
  shard.describe(B, [A]);
  shard.tick();
  shard.tick(500);
  expect(connection.take()).toContain('+sdown\r\n');
  expect(send('SENTINEL masters\n')).toContain('only (P|S)SUBSCRIBE');
  shard.describe(B);
  shard.tick();
  shard.tick(500);
  expect(connection.take()).toContain('-sdown\r\n');
});

test('subscriptions are limited, and a subscriber that does not read is disconnected', () => {
  const shard = new Shard();
  const { client, connection, send } = shard.connect();
  expect(send('SUBSCRIBE a b c d e f\n')).toMatch(/^-ERR too many subscriptions/);
  send('PSUBSCRIBE *\n');
  connection.bufferedBytes = 2 ** 21;
  shard.primary = B;
  shard.tick();
  shard.tick(500);
  expect(connection.closed).toBe(true);
  client.closed();
  expect(shard.sentinel.subscriptions.bytes).toBe(0);
});

test('QUIT and a protocol error close the connection', () => {
  const shard = new Shard();
  const one = shard.connect();
  expect(one.send('QUIT\nPING\n')).toBe('+OK\r\n');
  expect(one.connection.closed).toBe(true);
  const other = shard.connect();
  expect(other.send('*1\n$99999999\nPING\n')).toBe('-ERR Protocol error: invalid bulk length\r\n');
  expect(other.connection.closed).toBe(true);
});
