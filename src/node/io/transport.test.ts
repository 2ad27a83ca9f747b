/** The contract of transport.ts. Each transport is tested against Node's own sockets. */
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import net, { type AddressInfo, type Socket } from 'node:net';
import tls from 'node:tls';
import { describe, expect, onTestFinished, test } from 'vitest';
import { issue, makeCa, type TestLeaf } from '#node/net/testing/certificates.ts';
import { transportOf } from './paths.ts';
import { AVAILABLE_PATHS } from './testing/paths.ts';
import type { Certificates, Stream, StreamHandler, StreamSettings } from './transport.ts';

const host = '127.0.0.1';
const MIB = 1 << 20;
const ca = await makeCa();
const leaf = await issue(ca, ['holdfast://one/member']);
const foreign = { ...(await issue(await makeCa('foreign'))), ca: ca.pem };
const expired = await issue(ca, [], -1);

function certificatesOf({ cert, key, ca }: TestLeaf): Certificates {
  return { cert: Buffer.from(cert), key: Buffer.from(key), ca: Buffer.from(ca) };
}

const PLAIN: StreamSettings = { tls: null, timeoutMs: 60_000, readBudgetBytes: MIB };

function secure(
  peerCertificate: 'none' | 'optional' | 'required' = 'none',
  own = leaf,
  minVersion: 'TLSv1.2' | 'TLSv1.3' = 'TLSv1.2',
): StreamSettings {
  return { ...PLAIN, tls: { certificates: certificatesOf(own), minVersion, peerCertificate } };
}

/** Records the events of a stream. */
class Recorder implements StreamHandler {
  readonly events: string[] = [];
  readonly chunks: Buffer[] = [];
  readonly stream: Stream;
  #wake = (): void => undefined;

  constructor(stream: Stream) {
    this.stream = stream;
    stream.handler = this;
    onTestFinished(() => stream.destroy());
  }

  get received(): Buffer {
    return Buffer.concat(this.chunks);
  }

  data(bytes: Uint8Array, start: number, end: number): void {
    if (Buffer.isBuffer(bytes)) throw new Error('input must not be a Buffer');
    this.chunks.push(Buffer.from(bytes.subarray(start, end)));
    this.#wake();
  }
  drained = (): void => this.note('drained');
  ended = (): void => this.note('ended');
  closed = (error: Error | null): void => this.note(error === null ? 'closed' : 'failed');

  note(event: string): void {
    this.events.push(event);
    this.#wake();
  }

  async until(condition: () => boolean): Promise<void> {
    while (!condition()) await new Promise<void>((resolve) => (this.#wake = resolve));
  }
}

function quiet<Peer extends Socket>(socket: Peer): Peer {
  onTestFinished(() => void socket.destroy());
  return socket.on('error', () => undefined);
}

async function readAll(socket: Socket): Promise<Buffer> {
  const chunks: Buffer[] = [];
  socket.on('data', (chunk: Buffer) => chunks.push(chunk)).resume();
  await once(socket, 'end');
  return Buffer.concat(chunks);
}

function pattern(length: number): Uint8Array<ArrayBuffer> {
  return new Uint8Array(Buffer.alloc(length, 'a pattern whose length is prime'));
}

describe.each(AVAILABLE_PATHS)('the %s transport', (path) => {
  const transport = transportOf(path);

  async function listen(settings: StreamSettings) {
    const results: (Recorder | Error)[] = [];
    let wake = (): void => undefined;
    const add = (result: Recorder | Error): void => {
      results.push(result);
      wake();
    };
    const acceptor = transport.acceptor(settings, {
      ready: (stream) => add(new Recorder(stream)),
      failed: add,
    });
    const socket = await transport.listen({ host, port: 0, backlog: 16, reusePort: false }, (one) =>
      acceptor.begin(one),
    );
    onTestFinished(() => socket.close());
    const next = async (): Promise<Recorder | Error> => {
      while (results.length === 0) await new Promise<void>((resolve) => (wake = resolve));
      return results.splice(0, 1)[0];
    };
    const connect = (options: tls.ConnectionOptions = {}): Socket => {
      const to = { host, port: socket.port, allowHalfOpen: true };
      return quiet(settings.tls ? tls.connect({ ...to, ca: ca.pem, ...options }) : net.connect(to));
    };
    return { acceptor, port: socket.port, next, connect };
  }

  async function pair(settings: StreamSettings, options: tls.ConnectionOptions = {}) {
    const { next, connect } = await listen(settings);
    const peer = connect(options);
    const own = await next();
    if (own instanceof Error) throw own;
    return { own, stream: own.stream, peer };
  }

  function dial(settings: StreamSettings, port: number): Promise<Stream | Error> {
    return new Promise((resolve) => transport.dialer(settings).dial({ host, port }, resolve));
  }

  describe.each([
    { name: 'plaintext', settings: PLAIN, options: {} },
    { name: 'TLS 1.3', settings: secure(), options: {} },
    { name: 'TLS 1.2', settings: secure(), options: { maxVersion: 'TLSv1.2' as const } },
  ])('with $name', ({ settings, options }) => {
    test.each(path === 'native' ? [path] : [])(
      '%s streams count equal parts of shared bytes until they have sent them or close',
      async () => {
        const [one, other] = [await pair(settings, options), await pair(settings, options)];
        const shared = { bytes: pattern(32 * MIB), holders: 0 };
        for (const { stream } of [one, other]) stream.writeShared(shared);
        const { memoryBytes } = one.stream;
        other.stream.destroy();
        expect(one.stream.memoryBytes).toBe(memoryBytes + 16 * MIB);
        one.stream.end();
        expect((await readAll(one.peer)).equals(shared.bytes)).toBe(true);
        expect([shared.holders, one.stream.memoryBytes]).toEqual([0, 0]);
      },
    );

    test('all kinds of writes arrive in order at a slow reader, and their memory is counted', async () => {
      const { own, stream, peer } = await pair(settings, options);
      peer.pause();
      const large = pattern(8 * MIB);
      const expected = [pattern(8 * MIB).subarray(1), pattern(100), pattern(MIB), pattern(5)];
      stream.write(large, 1, large.length);
      large.fill(0);
      expect(stream.lend(pattern(200), 100, () => own.note('lent'))).toBe(false);
      stream.writeOwned(pattern(MIB));
      stream.afterSent(() => own.note('sent'));
      stream.write(pattern(5), 0, 5);
      expect(stream.pendingBytes).toBeGreaterThan(MIB);
      expect(stream.memoryBytes).toBeGreaterThanOrEqual(stream.pendingBytes);
      const all = readAll(peer);
      await own.until(() => own.events.length === 3);
      expect(own.events.filter((event) => event !== 'drained')).toEqual(['lent', 'sent']);
      await expect.poll(() => stream.pendingBytes + stream.memoryBytes).toBe(0);
      stream.end();
      stream.write(pattern(5), 0, 5);
      expect((await all).equals(Buffer.concat(expected))).toBe(true);
    });

    test.each(path === 'native' ? [path] : [])(
      'a %s stream keeps its bytes in order while its kernel buffers are limited and released',
      async () => {
        const { stream, peer } = await pair(settings, options);
        peer.pause();
        stream.limitBuffers?.(16 * 1024);
        stream.write(pattern(MIB), 0, MIB);
        // The reader's own buffers take some bytes too.
        expect(stream.pendingBytes).toBeGreaterThan(MIB / 2);
        const all = readAll(peer);
        await expect.poll(() => stream.pendingBytes).toBeLessThan(MIB / 2);
        stream.limitBuffers?.(0);
        stream.end();
        expect((await all).equals(pattern(MIB))).toBe(true);
      },
    );

    test('input that arrives during a pause is delivered afterwards, followed by its end', async () => {
      const { own, stream, peer } = await pair(settings, options);
      stream.pause();
      await new Promise<void>((resolve) => peer.end(pattern(40_000), resolve));
      stream.write(pattern(1), 0, 1);
      await once(peer, 'data');
      expect([own.chunks, own.events]).toEqual([[], []]);
      stream.resume();
      await own.until(() => own.events.includes('ended'));
      expect(own.received.equals(pattern(40_000))).toBe(true);
    });

    test('a stream can be written after its input has ended, and closes when its output ends too', async () => {
      const { own, stream, peer } = await pair(settings, options);
      peer.end('question');
      await own.until(() => own.events.includes('ended'));
      stream.write(pattern(8 * MIB), 0, 8 * MIB);
      stream.end();
      expect((await readAll(peer)).length).toBe(8 * MIB);
      await own.until(() => own.events.includes('closed'));
      expect(String(own.received)).toBe('question');
    });

    test('a stream is read after its output has ended', async () => {
      const { own, stream, peer } = await pair(settings, options);
      stream.end();
      await readAll(peer);
      peer.end('late');
      await own.until(() => own.events.includes('closed'));
      expect([String(own.received), own.events]).toEqual(['late', ['ended', 'closed']]);
    });

    test('destroy discards pending output, and only closed follows, later', async () => {
      const { own, stream, peer } = await pair(settings, options);
      peer.pause().write('unread');
      stream.write(pattern(8 * MIB), 0, 8 * MIB);
      stream.afterSent(() => own.note('sent'));
      stream.destroy();
      stream.destroy();
      expect(own.events).toEqual([]);
      await own.until(() => own.events.length > 0);
      expect([own.chunks, own.events]).toEqual([[], ['closed']]);
    });

    test('a write to a peer that has gone closes the stream with an error', async () => {
      const { own, stream, peer } = await pair(settings, options);
      stream.pause();
      peer.pause();
      stream.write(pattern(8 * MIB), 0, 8 * MIB);
      peer.destroy();
      await own.until(() => own.events.includes('failed'));
      expect(own.events).not.toContain('closed');
    });
  });

  test('a stream reports both endpoints, the server name and the names of a client certificate', async () => {
    const { stream, peer } = await pair(secure('required'), { ...leaf, servername: 'localhost' });
    expect(stream.remote).toEqual({ host, port: peer.localPort });
    expect(stream.local).toEqual({ host, port: peer.remotePort });
    expect(stream.serverName).toBe('localhost');
    expect(stream.peerNames()).toContain('URI:holdfast://one/member');
  });

  test.each([
    ['none', 'no certificate', {}, true],
    ['optional', 'no certificate', {}, true],
    ['optional', 'a foreign CA', foreign, false],
    ['required', 'no certificate', {}, false],
    ['required', 'a foreign CA', foreign, false],
    ['required', 'an expired certificate', expired, false],
    ['required', 'a valid certificate', leaf, true],
  ] as const)('peerCertificate %s and a client with %s', async (mode, _, options, isAccepted) => {
    const { next, connect } = await listen(secure(mode));
    connect(options);
    expect((await next()) instanceof Recorder).toBe(isAccepted);
  });

  test('a handshake fails for an old version, for plaintext, and after the timeout', async () => {
    const { next, connect, port } = await listen(secure('none', leaf, 'TLSv1.3'));
    connect({ maxVersion: 'TLSv1.2' });
    expect(((await next()) as Error).message).toMatch(/unsupported protocol/);
    quiet(net.connect(port, host)).write('PING\r\nPING\r\n');
    expect(await next()).toBeInstanceOf(Error);
    const hurried = await listen({ ...secure(), timeoutMs: 20 });
    const silent = quiet(net.connect(hurried.port, host)).resume();
    expect(((await hurried.next()) as Error).message).toMatch(/time(d )?out/);
    await once(silent, 'close');
  });

  test('the server chooses the cipher, sends its chain, and resumes a session with its client certificate', async () => {
    const { next, connect } = await listen(secure('required'));
    const first = connect({ ...leaf, ciphers: 'TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384' });
    const [session] = (await once(first.resume(), 'session')) as [Buffer];
    const socket = first as tls.TLSSocket;
    expect(socket.getCipher().name).toBe('TLS_AES_256_GCM_SHA384');
    expect(socket.getPeerX509Certificate()?.issuerCertificate?.subject).toBe('CN=test ca');
    await next();
    const second = connect({ session }) as tls.TLSSocket;
    expect(((await next()) as Recorder).stream.peerNames()).toContain('holdfast://one/member');
    expect(second.isSessionReused()).toBe(true);
  });

  describe.each(['TLSv1.2', 'TLSv1.3'] as const)('a resumed session of %s', (maxVersion) => {
    // Node has no public API for the name in a resumed TLS 1.2 session.
    test.each(path === 'native' || maxVersion === 'TLSv1.3' ? [path] : [])(
      'keeps its server name on the %s path',
      async () => {
        const { next, connect } = await listen(secure());
        const options = {
          maxVersion,
          servername: 'shop.example',
          checkServerIdentity: () => undefined,
        };
        const [session] = (await once(connect(options).resume(), 'session')) as [Buffer];
        await next();
        const second = connect({ ...options, session }) as tls.TLSSocket;
        expect(((await next()) as Recorder).stream.serverName).toBe('shop.example');
        expect(second.isSessionReused()).toBe(true);
      },
    );

    test('is refused once its client certificate has expired', async () => {
      const { next, connect } = await listen(secure('required'));
      const brief = await issue(ca, [], 4 / 86_400);
      const [session] = (await once(connect({ ...brief, maxVersion }).resume(), 'session')) as [
        Buffer,
      ];
      expect(await next()).toBeInstanceOf(Recorder);
      const { validToDate } = new X509Certificate(brief.cert);
      await expect.poll(Date.now, { timeout: 30_000 }).toBeGreaterThan(validToDate.getTime() + 100);
      connect({ maxVersion, session });
      expect(await next()).toBeInstanceOf(Error);
    });
  });

  test('new certificates apply to new connections, and open ones continue', async () => {
    const { acceptor, next, connect } = await listen(secure());
    const first = connect();
    const own = (await next()) as Recorder;
    acceptor.use(certificatesOf(expired));
    expect(await once(connect(), 'error')).toMatchObject([{ code: 'CERT_HAS_EXPIRED' }]);
    first.write('still');
    await own.until(() => String(own.received) === 'still');
  });

  test.each([
    ['a foreign CA', foreign],
    ['an expired certificate', expired],
  ])('a dialer refuses a server with %s, and leaves no error for Node', async (_, own) => {
    const server = tls.createServer(own).listen(0, host);
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    expect(await dial(secure(), port)).toMatchObject({ code: 'ERR_TLS_FAILED' });
    const bystander = quiet(tls.connect({ host, port, rejectUnauthorized: false }));
    await once(bystander, 'secureConnect');
  });

  test('a dialer presents its certificate, and reports a refused connection and a timeout', async () => {
    const { next, port } = await listen(secure('required'));
    const dialed = new Recorder((await dial(secure(), port)) as Stream);
    expect(dialed.stream.peerNames()).toContain('holdfast://one/member');
    dialed.stream.write(pattern(9), 0, 9);
    const accepted = (await next()) as Recorder;
    await accepted.until(() => String(accepted.received) === 'a pattern');
    const silent = await listen(PLAIN);
    const late = await dial({ ...secure(), timeoutMs: 20 }, silent.port);
    expect(late).toMatchObject({ code: 'ETIMEDOUT' });
    const closed = await transport.listen(
      { host, port: 0, backlog: 1, reusePort: false },
      () => {},
    );
    closed.close();
    expect(await dial(PLAIN, closed.port)).toMatchObject({ code: 'ECONNREFUSED' });
  });
});
