import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { connect } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { testTransport } from '#node/io/testing/paths.ts';
import { ClientListener } from '#node/net/clients.ts';
import { issue, makeCa, writeTls } from '#node/net/testing/certificates.ts';
import { TlsFiles, type TlsMaterial } from '#node/net/tls-files.ts';
import type { ClientConnection, ClientHandler } from '#node/shard/ports.ts';
import { IoThreadPool, ioThreadSettings } from './pool.ts';

/** TLS files that can announce a change without validating it. */
class Unchecked extends TlsFiles {
  readonly #changeListeners: ((material: TlsMaterial) => void)[] = [];

  override onChange(listener: (material: TlsMaterial) => void): () => void {
    this.#changeListeners.push(listener);
    return () => undefined;
  }

  /** Notifies only the first listener. */
  change(material: TlsMaterial): void {
    this.#changeListeners[0](material);
  }
}

test('an I/O thread that dies disconnects its clients, and new clients are served', async () => {
  const directory = writeTls(await issue(await makeCa()));
  const tls = new Unchecked({ directory, reloadMs: 1000, onError: () => undefined });
  const { promise: died, resolve: onDied } = Promise.withResolvers<string>();
  const events: string[] = [];
  const ioThreads = new IoThreadPool({
    transport: testTransport(),
    count: 1,
    afterClients: 0,
    tls,
    clientAuth: 'none',
    onDied,
  });
  const open = (connection: ClientConnection): ClientHandler => ({
    data: (bytes, start, end) => connection.send(bytes, start, end),
    drained: () => undefined,
    closed: () => events.push('closed'),
  });
  const listener = new ClientListener(
    {
      transport: testTransport(),
      listener: 'client',
      host: '127.0.0.1',
      port: 0,
      tls,
      clientAuth: 'none',
      maxConnections: 10,
      keepAliveSeconds: () => 0,
      ioThreads,
    },
    { open },
  );
  const port = await listener.listen();
  onTestFinished(async () => {
    await listener.close();
    rmSync(directory, { recursive: true });
  });
  const ca = tls.current.ca ?? undefined;
  const dial = async (): Promise<ReturnType<typeof connect>> => {
    const socket = connect({ port, host: '127.0.0.1', ca });
    socket.on('error', () => undefined);
    await once(socket, 'secureConnect');
    socket.write('here');
    expect(String(await once(socket, 'data'))).toBe('here');
    return socket;
  };
  const first = await dial();
  const closed = new Promise((resolve) => first.once('close', resolve));
  tls.change({ ...tls.current, cert: Buffer.from('no certificate') });
  await Promise.all([closed, died]);
  expect(events).toEqual(['closed']);
  expect(listener.stats.open).toBe(0);
  (await dial()).destroy();
});

test('io-threads includes the command thread, as in Redis; 0 chooses by CPU count', () => {
  expect(ioThreadSettings(1, 64)).toBeNull();
  expect(ioThreadSettings(4, 1)).toEqual({ count: 3, afterClients: 0 });
  expect(ioThreadSettings(0, 2)).toBeNull();
  expect(ioThreadSettings(0, 4)).toMatchObject({ count: 3 });
  expect(ioThreadSettings(0, 64)).toMatchObject({ count: 4 });
});
