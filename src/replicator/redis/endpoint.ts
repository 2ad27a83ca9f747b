/** Opens connections to the nodes of a source. Each connection reads the credentials again, so they can be rotated. */
import type { Connection } from '#clients/redis/connection.ts';
import { type Endpoint, type Login, withConnection } from '#clients/redis/endpoint.ts';
import { hostOf, openSocket, type TlsSettings } from '#clients/redis/socket.ts';
import type { LoginFiles, RedisSourceConfig } from '#protocol/replicator/config.ts';
import { readOptional } from '#replicator/spool/files.ts';

const REQUEST_TIMEOUT_MS = 5000;

export interface ConnectOptions {
  /** The connection closes after this time without traffic. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
}

export async function endpointOf(
  config: RedisSourceConfig,
  address: string,
  { signal, timeoutMs = REQUEST_TIMEOUT_MS }: ConnectOptions = {},
): Promise<Endpoint> {
  const { login, sentinel } = config;
  return {
    label: address,
    seeds: [address],
    ...(await readLogin(login)),
    sentinel: sentinel && { ...sentinel, login: await readLogin(sentinel.login) },
    async open() {
      const tls = await readTls(config, hostOf(address));
      const socket = await openSocket(address, tls, REQUEST_TIMEOUT_MS, signal);
      return socket.setTimeout(timeoutMs).on('timeout', () => socket.destroy(new Error('timeout')));
    },
  };
}

export async function withNode<T>(
  config: RedisSourceConfig,
  address: string,
  use: (connection: Connection) => Promise<T>,
): Promise<T> {
  return await withConnection(await endpointOf(config, address), address, use);
}

async function readLogin({ usernameFile, passwordFile }: LoginFiles): Promise<Login> {
  return {
    user: (await readOptional(usernameFile)).replace(/\r?\n$/, ''),
    password: (await readOptional(passwordFile)).replace(/\r?\n$/, ''),
  };
}

async function readTls(
  { tls, host }: RedisSourceConfig,
  nodeHost: string,
): Promise<TlsSettings | null> {
  if (tls === null) return null;
  const files = [tls.caFile, tls.certFile, tls.keyFile];
  const [ca, cert, key] = await Promise.all(
    files.map(async (file) => (await readOptional(file)) || undefined),
  );
  return { ca, cert, key, names: tls.serverName === '' ? [nodeHost, host] : [tls.serverName] };
}
