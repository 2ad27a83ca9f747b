/** Tests proxied client connections with two real listeners and the peer links between them, in one process. */
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { connect as tlsConnect } from 'node:tls';
import { afterEach, expect, test } from 'vitest';
import { Prng } from '#base/prng.ts';
import { SEED } from '#base/testing/seeds.ts';
import type {
  ClientConnection,
  ClientHandler,
  Clients,
  UpstreamConnection,
} from '#node/shard/ports.ts';
import { testTransport } from '#node/io/testing/paths.ts';
import { ClientListener } from './clients.ts';
import { PeerLinks } from './peers.ts';
import { ProxiedConnections } from './proxied-connections.ts';
import { issue, makeCa, writeTls } from './testing/certificates.ts';
import { CLUSTER, identityOf } from './testing/identity.ts';
import { TlsFiles } from './tls-files.ts';

/** The number of 1 MiB blocks. */
const BLOCKS = 48;
const PROFILE = { user: 'alice' };
const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

/** Echoes the bytes of a proxied client and records its profile. */
class Primary implements Clients {
  isAccepting = true;
  readonly opened: [ClientConnection, unknown][] = [];
  readonly events: string[] = [];
  received = 0;
  onData = (connection: ClientConnection, bytes: Uint8Array): void =>
    connection.send(bytes, 0, bytes.length);

  get proxying() {
    const open = (connection: ClientConnection, profile: unknown): ClientHandler => {
      this.opened.push([connection, profile]);
      return this.open(connection);
    };
    return { isAccepting: this.isAccepting, open };
  }

  open(connection: ClientConnection): ClientHandler {
    return {
      data: (bytes, start, end) => {
        this.received += end - start;
        this.onData(connection, bytes.slice(start, end));
      },
      drained: () => undefined,
      ended: () => {
        this.events.push('ended');
        connection.close();
      },
      closed: () => this.events.push('closed'),
    };
  }
}

/** Echoes bytes itself until the first `>`, and proxies the rest to the other member. */
class Replica implements Clients {
  readonly events: string[] = [];
  way: UpstreamConnection | null = null;
  readonly #proxiedConnections: ProxiedConnections;
  readonly #to: string;

  constructor(proxiedConnections: ProxiedConnections, to: string) {
    this.#proxiedConnections = proxiedConnections;
    this.#to = to;
  }

  open(connection: ClientConnection): ClientHandler {
    const held: number[] = [];
    return {
      data: (bytes, start, end) => {
        const at = this.way === null ? bytes.indexOf(0x3e, start) : start;
        if (at < 0 || at >= end) {
          connection.send(bytes, start, end);
          return;
        }
        connection.send(bytes, start, at);
        held.push(...bytes.subarray(at, end));
        connection.pause();
        if (this.way !== null) return;
        this.way = this.#proxiedConnections.open(connection, this.#to, PROFILE, {
          opened: () => {
            this.events.push('opened');
            this.way?.take(Uint8Array.from(held));
          },
          closed: (reason) => this.events.push(`closed ${reason}`),
        });
      },
      drained: () => undefined,
      closed: () => this.events.push('client closed'),
    };
  }
}

interface Pair {
  readonly primary: Primary;
  readonly replica: Replica;
  readonly listener: ClientListener;
  readonly dial: () => Promise<Socket>;
  readonly links: readonly PeerLinks[];
}

async function start(clientTls: boolean): Promise<Pair> {
  const ca = await makeCa();
  const directory = writeTls(await issue(ca, [`holdfast://${CLUSTER}/member`]));
  cleanups.push(() => rmSync(directory, { recursive: true, force: true }));
  const tls = new TlsFiles({ directory, reloadMs: 1000, onError: () => undefined });
  const primary = new Primary();
  const listeners: ClientListener[] = [];
  const links = [1, 2].map((number) => {
    const made = new PeerLinks(
      {
        transport: testTransport(),
        self: identityOf(number, { name: `member-${number}` }),
        host: '127.0.0.1',
        port: 0,
        tls,
        maxFrameBytes: 1 << 20,
        maxQueuedBytes: 1 << 20,
        silenceMs: 60_000,
        random: () => 0.5,
      },
      {
        frame: () => undefined,
        linkUp: () => undefined,
        linkDown: (memberId) => {
          if (number === 2) proxiedConnections.lost(memberId);
          else listeners[0].lost(memberId);
        },
        refused: () => undefined,
        client: (origin, take) => listeners[0].adopt(origin, take),
      },
    );
    cleanups.push(() => made.close());
    return made;
  });
  const proxiedConnections = new ProxiedConnections(links[1]);
  const port = await links[0].listen();
  await links[1].listen();
  links[1].setMembers([{ name: 'member-1', shard: '0001', host: '127.0.0.1', port }]);
  await expect.poll(() => links[1].linked.length, { timeout: 20_000 }).toBe(1);
  const replica = new Replica(proxiedConnections, links[0].memberId);
  const ports: number[] = [];
  for (const clients of [primary, replica]) {
    const listener = new ClientListener(
      {
        transport: testTransport(),
        listener: 'client',
        host: '127.0.0.1',
        port: 0,
        tls: clientTls ? tls : null,
        clientAuth: 'none',
        maxConnections: 10,
        keepAliveSeconds: () => 300,
      },
      clients,
    );
    listeners.push(listener);
    ports.push(await listener.listen());
    cleanups.push(() => void listener.close());
  }
  const dial = async (): Promise<Socket> => {
    const to = { port: ports[1], host: '127.0.0.1' };
    const socket = clientTls ? tlsConnect({ ...to, ca: ca.pem }) : connect(to);
    socket.allowHalfOpen = true;
    cleanups.push(() => socket.destroy());
    socket.on('error', () => undefined);
    await once(socket, clientTls ? 'secureConnect' : 'connect');
    return socket;
  };
  return { primary, replica, listener: listeners[1], dial, links };
}

async function readAll(socket: Socket): Promise<string> {
  const chunks: Buffer[] = [];
  for await (const chunk of socket.iterator({ destroyOnReturn: false })) {
    chunks.push(chunk as Buffer);
  }
  return Buffer.concat(chunks).toString('latin1');
}

for (const [kind, clientTls] of [
  ['plaintext', false],
  ['TLS', true],
] as const) {
  test(`every byte arrives once and in order, wherever proxying starts: ${kind} (seed ${SEED})`, async () => {
    const { primary, replica, dial } = await start(clientTls);
    const random = new Prng(SEED);
    const socket = await dial();
    const reading = readAll(socket);
    const address = `127.0.0.1:${socket.localPort}`;
    let sent = 'here>';
    for (let i = 0; sent.length < 2_000_000; i++) sent += `${i},`;
    for (let at = 0; at < sent.length;) {
      const end = at + 1 + random.below(random.below(4) === 0 ? 300_000 : 50);
      socket.write(sent.slice(at, end));
      at = end;
      if (random.below(3) === 0) await new Promise((resolve) => setImmediate(resolve));
    }
    socket.end();
    expect((await reading) === sent).toBe(true);
    expect(primary.received).toBe(sent.length - 'here'.length);
    const [[connection, profile]] = primary.opened;
    expect(profile).toEqual(PROFILE);
    expect(connection.remoteAddress).toBe(address);
    expect(connection.tls).toBe(clientTls);
    await expect.poll(() => replica.events).toEqual(['opened', 'closed ']);
    expect(primary.events).toEqual(['ended', 'closed']);
  });

  test(`backpressure propagates in both directions: ${kind}`, async () => {
    const { primary, dial } = await start(clientTls);
    const block = new Uint8Array(1 << 20).fill(0x3e);
    primary.onData = (connection) => connection.pause();
    const socket = await dial();
    for (let i = 0; i < BLOCKS; i++) socket.write(block);
    await expect.poll(() => primary.received, { timeout: 20_000 }).toBeGreaterThan(0);
    await untilStable(() => socket.writableLength);
    expect(socket.writableLength).toBeGreaterThan((BLOCKS * block.length) / 2);
    expect(primary.received).toBeLessThan(block.length);
    // Now the opposite direction.
    const [[connection]] = primary.opened;
    socket.pause();
    for (let i = 0; i < BLOCKS; i++) connection.send(block, 0, block.length);
    await untilStable(() => connection.bufferedBytes);
    expect(connection.bufferedBytes).toBeGreaterThan((BLOCKS * block.length) / 2);
    // Both directions continue once the readers resume.
    let taken = 0;
    socket.on('data', (bytes: Buffer) => {
      taken += bytes.length;
    });
    socket.resume();
    primary.onData = () => undefined;
    connection.resume();
    const all = BLOCKS * block.length;
    await expect.poll(() => [primary.received, taken], { timeout: 20_000 }).toEqual([all, all]);
  });
}

test('a stopping member still delivers the replies to commands that it has proxied', async () => {
  const { primary, listener, dial } = await start(false);
  const socket = await dial();
  const reading = readAll(socket);
  let answer = (): void => undefined;
  primary.onData = (connection, bytes) => {
    answer = () => connection.send(bytes, 0, bytes.length);
  };
  socket.write('>asked');
  await expect.poll(() => primary.received).toBe(6);
  const closed = listener.close();
  answer();
  expect(await reading).toBe('>asked');
  socket.end();
  await closed;
});

test('a member that is not the primary refuses a proxied client, whose connection stays open', async () => {
  const { primary, replica, dial } = await start(false);
  primary.isAccepting = false;
  const socket = await dial();
  socket.write('>');
  const refusal = 'closed refused: this member is not the primary';
  await expect.poll(() => replica.events).toEqual([refusal]);
  expect(primary.opened).toEqual([]);
  expect(socket.destroyed).toBe(false);
});

test('losing the peer link closes its proxied connections on both members', async () => {
  const { primary, dial, links } = await start(false);
  const socket = await dial();
  socket.write('>');
  await once(socket, 'data');
  links[1].close();
  links[0].drop(links[1].memberId, 'gone');
  await readAll(socket);
  await expect.poll(() => primary.events).toContain('closed');
});

async function untilStable(measure: () => number): Promise<void> {
  for (let last = -1; last !== measure();) {
    last = measure();
    await new Promise((resolve) => setTimeout(resolve, 200));
  }
}
