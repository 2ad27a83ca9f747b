import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import { connect as tlsConnect } from 'node:tls';
import type { ConnectionOptions as TlsConnectionOptions, TLSSocket } from 'node:tls';
import { afterEach, beforeAll, describe, expect, test } from 'vitest';
import { IoThreadPool } from '#node/net/io-threads/pool.ts';
import { testTransport } from '#node/io/testing/paths.ts';
import type { ClientConnection, Clients } from '#node/shard/ports.ts';
import { ClientListener } from './clients.ts';
import type { ClientListenerOptions } from './clients.ts';
import { issue, makeCa, writeTls } from './testing/certificates.ts';
import { Echo } from './testing/echo.ts';
import { TlsFiles } from './tls-files.ts';

/** The number of I/O threads. With 0, the command thread owns the sockets. */
let ioThreads = 0;
const transport = testTransport();
const cleanups: (() => unknown)[] = [];
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
});

function send(connection: ClientConnection, text: string): void {
  connection.send(Buffer.from(text), 0, Buffer.byteLength(text));
}

async function start(clients: Clients, options: Partial<ClientListenerOptions> = {}) {
  const { tls = null, clientAuth = 'none', handshakeTimeoutMs, closeTimeoutMs } = options;
  const listener = new ClientListener(
    {
      transport,
      listener: 'client',
      host: '127.0.0.1',
      port: 0,
      tls: null,
      clientAuth: 'none',
      maxConnections: 100,
      keepAliveSeconds: () => 300,
      ioThreads:
        ioThreads === 0
          ? null
          : new IoThreadPool({
              transport,
              count: ioThreads,
              afterClients: 0,
              tls,
              clientAuth,
              ...(handshakeTimeoutMs === undefined ? {} : { handshakeTimeoutMs }),
              ...(closeTimeoutMs === undefined ? {} : { closeTimeoutMs }),
              onDied: (reason) => {
                throw new Error(reason);
              },
            }),
      ...options,
    },
    clients,
  );
  const port = await listener.listen();
  cleanups.push(async () => {
    const closed = listener.close();
    for (const connection of (clients as Echo).opened) connection.destroy();
    await closed;
  });
  return { listener, port };
}

async function dial(port: number, host = '127.0.0.1'): Promise<Socket> {
  const socket = connect(port, host);
  cleanups.push(() => socket.destroy());
  socket.on('error', () => undefined);
  await once(socket, 'connect');
  return socket;
}

async function dialTls(port: number, options: TlsConnectionOptions): Promise<TLSSocket> {
  const socket = tlsConnect({ port, host: '127.0.0.1', ...options });
  cleanups.push(() => socket.destroy());
  await once(socket, 'secureConnect');
  socket.on('error', () => undefined);
  return socket;
}

/** Waits for 'close'. Unlike `once`, it ignores an earlier error. */
function closed(socket: Socket): Promise<void> {
  return new Promise((resolve) => socket.once('close', () => resolve()));
}

async function readExactly(socket: Socket, bytes: number): Promise<string> {
  let got = '';
  for await (const chunk of socket.iterator({ destroyOnReturn: false })) {
    got += (chunk as Buffer).toString('latin1');
    if (got.length >= bytes) break;
  }
  return got;
}

async function tlsDirectory(): Promise<string> {
  const directory = writeTls(await issue(await makeCa()));
  cleanups.push(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

function filesOf(directory: string, onError: (error: Error) => void = () => undefined): TlsFiles {
  return new TlsFiles({ directory, reloadMs: 1000, onError });
}

const hasIpv6 = Object.values(networkInterfaces()).some((addresses) =>
  addresses?.some(({ address }) => address === '::1'),
);

describe.each([
  { socketsOf: 'the command thread', threads: 0 },
  { socketsOf: 'another thread', threads: 1 },
])('with sockets on $socketsOf', ({ threads }) => {
  beforeAll(() => {
    ioThreads = threads;
  });

  test.skipIf(!hasIpv6)(
    'a listener without an address accepts IPv4 and IPv6, and formats both as Redis does',
    async () => {
      const echo = new Echo();
      const { port } = await start(echo, { host: '' });
      for (const host of ['127.0.0.1', '::1']) {
        const socket = await dial(port, host);
        socket.write('PING\r\n');
        expect(await readExactly(socket, 6)).toBe('PING\r\n');
      }
      const [byIpv4, byIpv6] = echo.opened;
      expect(byIpv4.localAddress).toBe(`127.0.0.1:${port}`);
      expect(byIpv4.remoteAddress).toMatch(/^127\.0\.0\.1:\d+$/);
      expect(byIpv6.localAddress).toBe(`[::1]:${port}`);
      expect(byIpv6.remoteAddress).toMatch(/^\[::1\]:\d+$/);
    },
  );

  test('plaintext is exchanged and counted', async () => {
    const echo = new Echo();
    const { listener, port } = await start(echo);
    const socket = await dial(port);
    socket.write('PING\r\n');
    expect(await readExactly(socket, 6)).toBe('PING\r\n');
    expect(echo.opened[0].localAddress).toBe(`127.0.0.1:${port}`);
    expect(echo.opened[0].remoteAddress).toMatch(/^127\.0\.0\.1:\d+$/);
    expect(echo.opened[0].tls).toBe(false);
    const large = 'x'.repeat(1_000_000);
    socket.write(large);
    expect((await readExactly(socket, large.length)).length).toBe(large.length);
    expect(listener.stats).toMatchObject({
      open: 1,
      accepted: 1,
      inputBytes: 1_000_006,
      outputBytes: 1_000_006,
    });
    socket.destroy();
    await echo.until(() => echo.events.at(-1) === 'closed');
    expect(listener.stats.open).toBe(0);
  });

  test('a paused connection is not read', async () => {
    const echo = new Echo();
    echo.reply = false;
    const { port } = await start(echo);
    const socket = await dial(port);
    socket.write('a');
    await echo.until(() => echo.received === 'a');
    echo.opened[0].pause();
    const other = await dial(port);
    const roundTrip = async (): Promise<void> => {
      send(echo.opened[1], '?');
      await readExactly(other, 1);
      const before = echo.received.length;
      other.write('c');
      await echo.until(() => echo.received.length > before);
    };
    await echo.until(() => echo.opened.length === 2);
    // A round trip on another connection ensures that the pause has taken effect.
    await roundTrip();
    socket.write('b');
    for (let i = 0; i < 4; i++) await roundTrip();
    expect(echo.received).toBe('accccc');
    echo.opened[0].resume();
    await echo.until(() => echo.received === 'acccccb');
  });

  test('a half-closed connection is closed immediately unless the handler has ended()', async () => {
    const echo = new Echo();
    const { port } = await start(echo);
    const socket = await dial(port);
    socket.end('x');
    expect(await readExactly(socket, 1)).toBe('x');
    await echo.until(() => echo.events.includes('closed'));

    const { promise: ended, resolve: onEnded } = Promise.withResolvers<void>();
    echo.handler = { ended: onEnded };
    const second = await dial(port);
    second.end('y');
    expect(await readExactly(second, 1)).toBe('y');
    await ended;
    send(echo.opened[1], 'late');
    echo.opened[1].close();
    expect(await readExactly(second, 4)).toBe('late');
  });

  test('small and large writes are sent in order', async () => {
    const echo = new Echo();
    const { port } = await start(echo);
    const socket = await dial(port);
    await echo.until(() => echo.opened.length === 1);
    const parts = ['a', 'b'.repeat(100_000), 'c', 'd'.repeat(10), 'e'];
    for (const part of parts) send(echo.opened[0], part);
    expect(await readExactly(socket, 100_013)).toBe(parts.join(''));
  });

  test('a buffer can be reused after send, even if the kernel has not accepted its bytes', async () => {
    const echo = new Echo();
    const { port } = await start(echo);
    const socket = await dial(port);
    socket.pause();
    await echo.until(() => echo.opened.length === 1);
    const [connection] = echo.opened;
    const bytes = new Uint8Array(100_000);
    for (let i = 0; i < 100; i++) {
      const end = i % 2 === 0 ? 100_000 : 1_001;
      bytes.fill(0x61 + (i % 26));
      connection.send(bytes, 1, end);
    }
    expect(connection.bufferedBytes).toBeGreaterThan(0);
    bytes.fill(0);
    socket.resume();
    const got = await readExactly(socket, 50 * 99_999 + 50 * 1_000);
    let expected = '';
    for (let i = 0; i < 100; i++) {
      expected += String.fromCharCode(0x61 + (i % 26)).repeat(i % 2 === 0 ? 99_999 : 1_000);
    }
    expect(got === expected).toBe(true);
  });

  test('bufferedBytes grows for a client that does not read, and drained fires when it catches up', async () => {
    const echo = new Echo();
    const { port } = await start(echo);
    const socket = await dial(port);
    socket.pause();
    await echo.until(() => echo.opened.length === 1);
    const [connection] = echo.opened;
    const total = 32 * 1024 * 1024;
    for (let sent = 0; sent < total; sent += 1024 * 1024) send(connection, 'x'.repeat(1024 * 1024));
    expect(connection.bufferedBytes).toBeGreaterThan(1024 * 1024);
    const everything = new Promise<number>((resolve) => {
      let read = 0;
      socket.on('data', (bytes: Buffer) => {
        read += bytes.length;
        if (read >= total) resolve(read);
      });
    });
    socket.resume();
    await echo.until(() => echo.events.includes('drained'));
    expect(connection.bufferedBytes).toBe(0);
    expect(await everything).toBe(total);
  });

  test('close flushes queued output and drops later output', async () => {
    const echo = new Echo();
    const { port } = await start(echo);
    const socket = await dial(port);
    await echo.until(() => echo.opened.length === 1);
    send(echo.opened[0], 'bye');
    echo.opened[0].close();
    send(echo.opened[0], 'never');
    let got = '';
    for await (const chunk of socket) got += String(chunk);
    expect(got).toBe('bye');
    await echo.until(() => echo.events.includes('closed'));
    expect(echo.events.filter((event) => event === 'closed')).toHaveLength(1);
  });

  test('closing does not wait for an idle client after all its output has been sent', async () => {
    const echo = new Echo();
    const { listener, port } = await start(echo, { closeTimeoutMs: 600_000 });
    const socket = await dial(port);
    socket.pause();
    await echo.until(() => echo.opened.length === 1);
    send(echo.opened[0], 'bye');
    await listener.close();
    expect(listener.stats.open).toBe(0);
    expect(await readExactly(socket, 3)).toBe('bye');
  });

  test('a client that never reads its last bytes is disconnected after the close timeout', async () => {
    const echo = new Echo();
    const { listener, port } = await start(echo, { closeTimeoutMs: 50 });
    const socket = await dial(port);
    socket.pause();
    await echo.until(() => echo.opened.length === 1);
    send(echo.opened[0], 'x'.repeat(32 * 1024 * 1024));
    echo.opened[0].close();
    await echo.until(() => echo.events.includes('closed'));
    expect(listener.stats.open).toBe(0);
  });

  test('a slow client receives all its last bytes, even if that takes longer than the close timeout', async () => {
    const echo = new Echo();
    const { port } = await start(echo, { closeTimeoutMs: 1000 });
    const socket = await dial(port);
    socket.pause();
    await echo.until(() => echo.opened.length === 1);
    const length = 32 * 1024 * 1024;
    send(echo.opened[0], 'x'.repeat(length));
    echo.opened[0].close();
    const startedMs = performance.now();
    let received = 0;
    for await (const chunk of socket as AsyncIterable<Buffer>) {
      received += chunk.length;
      // The whole transfer takes at least 1.6 s.
      const aheadMs = received / 20_000 - (performance.now() - startedMs);
      if (aheadMs > 0) await new Promise((resolve) => setTimeout(resolve, aheadMs));
    }
    expect(received).toBe(length);
  });

  test('destroy closes immediately despite unsent output; a client reset is not an error', async () => {
    const echo = new Echo();
    const { port } = await start(echo);
    const first = await dial(port);
    await echo.until(() => echo.opened.length === 1);
    send(echo.opened[0], 'x'.repeat(32 * 1024 * 1024));
    echo.opened[0].destroy();
    first.resume();
    await closed(first);
    const second = await dial(port);
    await echo.until(() => echo.opened.length === 2);
    second.resetAndDestroy();
    await echo.until(() => echo.events.filter((event) => event === 'closed').length === 2);
  });

  test('a connection above maxConnections gets an error and is closed', async () => {
    const echo = new Echo();
    const { listener, port } = await start(echo, { maxConnections: 2 });
    const first = await dial(port);
    await dial(port);
    await echo.until(() => echo.opened.length === 2);
    const third = await dial(port);
    let got = '';
    for await (const chunk of third) got += String(chunk);
    expect(got).toBe('-ERR max number of clients reached\r\n');
    expect(listener.stats).toMatchObject({ open: 2, accepted: 2, rejected: 1 });
    first.destroy();
    await echo.until(() => echo.events.includes('closed'));
    const fourth = await dial(port);
    fourth.write('hi');
    expect(await readExactly(fourth, 2)).toBe('hi');
  });

  test('stopAccepting refuses new connections and keeps open ones', async () => {
    const echo = new Echo();
    const { listener, port } = await start(echo);
    const socket = await dial(port);
    await echo.until(() => echo.opened.length === 1);
    listener.stopAccepting();
    socket.write('still');
    expect(await readExactly(socket, 5)).toBe('still');
    const late = connect(port, '127.0.0.1');
    cleanups.push(() => late.destroy());
    const [error] = (await once(late, 'error')) as [NodeJS.ErrnoException];
    expect(error.code).toBe('ECONNREFUSED');
  });

  test('a port in use is reported by listen', async () => {
    const echo = new Echo();
    const { port } = await start(echo);
    await expect(start(new Echo(), { port })).rejects.toMatchObject({ code: 'EADDRINUSE' });
  });

  test('TLS 1.2 is accepted; older versions and plaintext are rejected', async () => {
    const echo = new Echo();
    const directory = await tlsDirectory();
    const { port } = await start(echo, { tls: filesOf(directory) });
    const { ca } = filesOf(directory).current;
    const socket = await dialTls(port, { ca: ca ?? undefined, maxVersion: 'TLSv1.2' });
    socket.write('PING');
    expect(await readExactly(socket, 4)).toBe('PING');
    expect(echo.opened[0].tls).toBe(true);
    await expect(
      dialTls(port, { ca: ca ?? undefined, minVersion: 'TLSv1.1', maxVersion: 'TLSv1.1' }),
    ).rejects.toThrow(/protocol version|no protocols/i);
    const plain = await dial(port);
    plain.write('PING\r\n');
    await closed(plain);
    expect(echo.opened).toHaveLength(1);
  });

  test('small and large replies arrive unchanged over TLS', async () => {
    const echo = new Echo();
    const files = filesOf(await tlsDirectory());
    const { port } = await start(echo, { tls: files });
    const socket = await dialTls(port, { ca: files.current.ca ?? undefined });
    await echo.until(() => echo.opened.length === 1);
    const bytes = Uint8Array.from({ length: 100_000 }, (_, i) => i);
    const expected = Buffer.from(bytes).toString('latin1');
    const ends = [0, 300, 301, 90_000, 99_000, 100_000];
    for (let i = 1; i < ends.length; i++) echo.opened[0].send(bytes, ends[i - 1], ends[i]);
    bytes.fill(0);
    expect((await readExactly(socket, 100_000)) === expected).toBe(true);
  });

  test('a stalled handshake times out', async () => {
    const echo = new Echo();
    const { port } = await start(echo, {
      tls: filesOf(await tlsDirectory()),
      handshakeTimeoutMs: 50,
    });
    const silent = await dial(port);
    silent.resume();
    await closed(silent);
    expect(echo.opened).toHaveLength(0);
  });

  test('a client waits for the memory of handshakes that never finish', async () => {
    const tls = filesOf(await tlsDirectory());
    const hasMemoryFor = (bytes: number) => bytes <= 112 * 1024;
    const options = { tls, handshakeTimeoutMs: 2000, hasMemoryFor };
    const { port, listener } = await start(new Echo(), options);
    await Array.fromAsync({ length: 80 }, () => dial(port));
    const socket = await dialTls(port, { ca: tls.current.ca ?? undefined });
    socket.write('in');
    expect([await readExactly(socket, 2), listener.stats.rejected]).toEqual(['in', 0]);
  });

  test('the maxConnections error is also sent over TLS', async () => {
    const echo = new Echo();
    const directory = await tlsDirectory();
    const { port } = await start(echo, { tls: filesOf(directory), maxConnections: 1 });
    const ca = filesOf(directory).current.ca ?? undefined;
    await dialTls(port, { ca });
    const second = await dialTls(port, { ca });
    let got = '';
    for await (const chunk of second) got += String(chunk);
    expect(got).toBe('-ERR max number of clients reached\r\n');
  });

  test('clientAuth required rejects clients without a certificate from the CA; optional accepts no certificate', async () => {
    const ca = await makeCa();
    const leaf = await issue(ca);
    const stranger = await issue(await makeCa('another'));
    const directory = writeTls(leaf);
    cleanups.push(() => rmSync(directory, { recursive: true, force: true }));
    const echo = new Echo();
    const required = await start(echo, { tls: filesOf(directory), clientAuth: 'required' });
    const good = await dialTls(required.port, { ca: ca.pem, cert: leaf.cert, key: leaf.key });
    good.write('in');
    expect(await readExactly(good, 2)).toBe('in');
    for (const credentials of [{}, { cert: stranger.cert, key: stranger.key }]) {
      // In TLS 1.3, the client learns of the rejection only after its own handshake completes.
      const refused = tlsConnect({
        port: required.port,
        host: '127.0.0.1',
        ca: ca.pem,
        ...credentials,
      });
      cleanups.push(() => refused.destroy());
      refused.on('error', () => undefined);
      refused.resume();
      await closed(refused);
    }
    expect(echo.opened).toHaveLength(1);
    const optional = await start(echo, { tls: filesOf(directory), clientAuth: 'optional' });
    const anonymous = await dialTls(optional.port, { ca: ca.pem });
    anonymous.write('ok');
    expect(await readExactly(anonymous, 2)).toBe('ok');
  });

  test('a second port checks client certificates, and admits no handshake that ends after it has closed', async () => {
    const ca = await makeCa();
    const leaf = await issue(ca);
    const directory = writeTls(leaf);
    cleanups.push(() => rmSync(directory, { recursive: true, force: true }));
    const echo = new Echo();
    const tls = filesOf(directory);
    const { listener, port } = await start(echo, { tls, clientAuth: 'required' });
    const unused = await start(new Echo());
    unused.listener.stopAccepting();
    await listener.openSecondPort('external', unused.port);
    const credentials = { ca: ca.pem, cert: leaf.cert, key: leaf.key };
    const refused = (options: TlsConnectionOptions): Promise<unknown> => {
      const socket = tlsConnect({ host: '127.0.0.1', ca: ca.pem, ...options });
      cleanups.push(() => socket.destroy());
      return closed(socket.on('error', () => undefined).resume());
    };
    const late = await dial(unused.port);
    await refused({ port: unused.port });
    const sockets: Socket[] = [];
    for (const one of [port, unused.port]) {
      sockets.push(await dialTls(one, credentials));
      await echo.until(() => echo.opened.length === sockets.length);
    }
    listener.closeSecondPort();
    await Promise.all([closed(sockets[1].resume()), refused({ socket: late, ...credentials })]);
    expect(echo.opened.map((connection) => connection.listener)).toEqual(['client', 'external']);
    sockets[0].write('in');
    expect(await readExactly(sockets[0], 2)).toBe('in');
  });

  test('a renewed certificate is used for new connections without a restart; an invalid one is ignored', async () => {
    const ca = await makeCa();
    const directory = writeTls(await issue(ca, [], 10));
    cleanups.push(() => rmSync(directory, { recursive: true, force: true }));
    const errors: Error[] = [];
    const files = filesOf(directory, (error) => errors.push(error));
    const echo = new Echo();
    const { port } = await start(echo, { tls: files });
    const before = await dialTls(port, { ca: ca.pem });
    const firstSerial = before.getPeerCertificate().serialNumber;
    expect(files.poll()).toBe(false);

    const renewed = await issue(ca, [], 20);
    writeTls({ ...renewed, key: (await issue(ca)).key }, directory);
    expect(files.poll()).toBe(false);
    expect(files.poll()).toBe(false);
    expect(errors).toHaveLength(1);
    expect(errors[0]).toMatchObject({ code: 'TLS_FILES' });
    const meanwhile = await dialTls(port, { ca: ca.pem });
    expect(meanwhile.getPeerCertificate().serialNumber).toBe(firstSerial);

    writeTls(renewed, directory);
    expect(files.poll()).toBe(true);
    expect(files.current.notAfterMs).toBeGreaterThan(Date.now() + 19 * 86_400_000);
    const after = await dialTls(port, { ca: ca.pem });
    expect(after.getPeerCertificate().serialNumber).not.toBe(firstSerial);
    before.write('old');
    expect(await readExactly(before, 3)).toBe('old');
  });
});
