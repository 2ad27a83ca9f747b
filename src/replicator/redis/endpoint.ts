/** Opens connections to the nodes of a source. Each connection reads the credentials again, so they can be rotated. */
import { once } from 'node:events';
import { connect, isIP, type Socket } from 'node:net';
import { checkServerIdentity, connect as connectTls, type ConnectionOptions } from 'node:tls';
import type { Connection } from '#clients/redis/connection.ts';
import { type Endpoint, hostOf, logIn } from '#clients/redis/endpoint.ts';
import type { LoginFiles, RedisSourceConfig } from '#protocol/replicator/config.ts';
import { readOptional } from '#replicator/spool/files.ts';

const REQUEST_TIMEOUT_MS = 5000;

export interface ConnectOptions {
  readonly login?: LoginFiles;
  /** The connection closes after this time without traffic. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
}

export async function endpointOf(
  config: RedisSourceConfig,
  address: string,
  options: ConnectOptions,
): Promise<Endpoint> {
  const { usernameFile, passwordFile } = options.login ?? config.login;
  return {
    label: address,
    seeds: [address],
    user: (await readOptional(usernameFile)).replace(/\r?\n$/, ''),
    password: (await readOptional(passwordFile)).replace(/\r?\n$/, ''),
    sentinel: null,
    open: () => openSocket(config, address, options),
  };
}

export async function withConnection<T>(
  config: RedisSourceConfig,
  address: string,
  options: ConnectOptions,
  use: (connection: Connection) => Promise<T>,
): Promise<T> {
  const connection = await logIn(await endpointOf(config, address, options), address);
  return await use(connection).finally(() => connection.close());
}

async function openSocket(
  config: RedisSourceConfig,
  address: string,
  { signal, timeoutMs = REQUEST_TIMEOUT_MS }: ConnectOptions,
): Promise<Socket> {
  const target = { host: hostOf(address), port: Number(address.split(':').at(-1)) };
  const tls = await tlsOptions(config, target.host);
  signal?.throwIfAborted();
  const socket = tls === null ? connect(target) : connectTls({ ...target, ...tls });
  const abort = (): void => void socket.destroy(new Error('the connection was cancelled'));
  signal?.addEventListener('abort', abort);
  socket.once('close', () => signal?.removeEventListener('abort', abort));
  // The reader of the socket reports its errors.
  socket.on('error', () => {});
  socket.setTimeout(REQUEST_TIMEOUT_MS, () => socket.destroy(new Error('timeout')));
  await once(socket, tls === null ? 'connect' : 'secureConnect');
  return socket.setNoDelay().setTimeout(timeoutMs);
}

async function tlsOptions(
  { tls, host }: RedisSourceConfig,
  nodeHost: string,
): Promise<ConnectionOptions | null> {
  if (tls === null) return null;
  const files = [tls.caFile, tls.certFile, tls.keyFile];
  const [ca, cert, key] = await Promise.all(
    files.map(async (file) => (await readOptional(file)) || undefined),
  );
  const names = tls.serverName === '' ? [nodeHost, host] : [tls.serverName];
  return {
    ca,
    cert,
    key,
    servername: names.find((name) => isIP(name) === 0),
    checkServerIdentity(_, certificate) {
      const errors = names.map((name) => checkServerIdentity(name, certificate));
      return errors.includes(undefined) ? undefined : errors[0];
    },
  };
}
