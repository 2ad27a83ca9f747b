/**
 * Checks that the TLS listener accepts and rejects the same client certificates as redis-server with
 * `tls-auth-clients`.
 */
import { rmSync } from 'node:fs';
import { connect } from 'node:tls';
import { afterEach, expect, test } from 'vitest';
import { utf8 } from '#base/bytes.ts';
import { testTransport } from '#node/io/testing/paths.ts';
import { ClientListener } from '#node/net/clients.ts';
import { issue, makeCa, type TestLeaf, writeTls } from '#node/net/testing/certificates.ts';
import { TlsFiles } from '#node/net/tls-files.ts';
import { startWithTls } from './redis-server.ts';

const PONG = utf8('+PONG\r\n');
/** Maps each value of Redis's `tls-auth-clients` to Holdfast's `clientAuth`. */
const MODES = { no: 'none', optional: 'optional', yes: 'required' } as const;

/** Returns whether a client with this certificate gets a reply to PING. */
async function isServed(port: number, ca: string, leaf: TestLeaf | null): Promise<boolean> {
  const credentials = leaf === null ? {} : { cert: leaf.cert, key: leaf.key };
  const socket = connect({ port, host: '127.0.0.1', ca, ...credentials });
  let received = '';
  socket.on('error', () => {});
  socket.on('data', (bytes: Buffer) => {
    received += bytes.toString();
    socket.destroy();
  });
  socket.write('PING\r\n');
  await new Promise((resolve) => socket.once('close', resolve));
  return received === '+PONG\r\n';
}

const directories: string[] = [];
const running: (() => Promise<void>)[] = [];

afterEach(async () => {
  for (const stop of running.splice(0)) await stop();
  for (const directory of directories.splice(0))
    rmSync(directory, { recursive: true, force: true });
});

/** Starts a Holdfast TLS listener that replies PONG to everything, and returns its port. */
async function listen(
  tls: TlsFiles,
  clientAuth: 'none' | 'optional' | 'required',
): Promise<number> {
  const listener = new ClientListener(
    {
      transport: testTransport(),
      listener: 'test',
      host: '127.0.0.1',
      port: 0,
      tls,
      clientAuth,
      maxConnections: 10,
      keepAliveSeconds: () => 0,
    },
    {
      open: (connection) => ({
        data: () => connection.send(PONG, 0, PONG.length),
        drained: () => {},
        closed: () => {},
      }),
    },
  );
  running.push(() => listener.close());
  return await listener.listen();
}

for (const [theirName, clientAuth] of Object.entries(MODES)) {
  test(`clientAuth ${clientAuth} accepts the same clients as redis-server with tls-auth-clients ${theirName}`, async () => {
    const ca = await makeCa();
    const clients: Readonly<Record<string, TestLeaf | null>> = {
      none: null,
      good: await issue(ca),
      expired: await issue(ca, [], -1),
      'of another CA': await issue(await makeCa('another')),
    };
    const directory = writeTls(await issue(ca));
    directories.push(directory);
    const server = await startWithTls(directory, { 'tls-auth-clients': theirName });
    running.push(() => server.stop());
    const tls = new TlsFiles({ directory, reloadMs: 60_000, onError: () => {} });
    const port = await listen(tls, clientAuth);
    const served: Record<string, boolean> = {};
    const expected: Record<string, boolean> = {};
    for (const [name, leaf] of Object.entries(clients)) {
      served[name] = await isServed(port, ca.pem, leaf);
      expected[name] = await isServed(server.tlsPort, ca.pem, leaf);
    }
    expect(served).toEqual(expected);
    expect(served.expired).toBe(clientAuth === 'none');
  });
}
