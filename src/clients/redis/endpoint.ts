/** Describes how to reach a standalone server, a Sentinel setup or a cluster, and opens authenticated connections. */
import { unescape as unescapeUrl } from 'node:querystring';
import type { Duplex } from 'node:stream';
import { argumentOf } from './base-connection.ts';
import { Connection } from './connection.ts';
import { RefusedError, TransientError } from './errors.ts';
import { hostOf, openSocket } from './socket.ts';

const CONNECT_TIMEOUT_MS = 10_000;
const KEEP_ALIVE_MS = 10_000;

export interface Login {
  readonly user: string;
  readonly password: string;
}

export interface Endpoint extends Login {
  /** Identifies the endpoint in messages and in saved state. */
  readonly label: string;
  /** The addresses from which the primaries are discovered. */
  readonly seeds: readonly string[];
  /** Set if the seeds are Sentinels. */
  readonly sentinel: { readonly masterName: string; readonly login: Login } | null;
  open(address: string): Promise<Duplex>;
}

export interface Access {
  readonly user?: string;
  readonly password?: string;
  readonly sentinelPassword?: string;
  /** PEM certificates that replace the system's CAs. */
  readonly ca?: string;
}

/** Accepts `redis[s]://[USER@]HOST[:PORT][?master=NAME]`. */
export function urlEndpoint(text: string, access: Access = {}): Endpoint {
  const url = parseUrl(text);
  const { user = '', password = '', sentinelPassword = '', ca = '' } = access;
  const usesTls = url.protocol === 'rediss:';
  if (ca !== '' && !usesTls) throw new RefusedError('a CA file requires a rediss:// URL');
  const masterName = url.searchParams.get('master');
  const seed = `${url.hostname}:${url.port || (masterName === null ? 6379 : 26379)}`;
  return {
    label: `${url.protocol}//${seed}${url.search}`,
    seeds: [seed],
    user: user || unescapeUrl(url.username),
    password,
    sentinel:
      masterName === null ? null : { masterName, login: { user: '', password: sentinelPassword } },
    async open(address) {
      const tls = usesTls ? { ca: ca || undefined, names: [address, seed].map(hostOf) } : null;
      return (await openSocket(address, tls, CONNECT_TIMEOUT_MS)).setKeepAlive(true, KEEP_ALIVE_MS);
    },
  };
}

function parseUrl(text: string): URL {
  const url = URL.parse(text);
  const hasUnknownOption = url?.searchParams.keys().some((name) => name !== 'master') === true;
  if (url === null || !/^rediss?:$/.test(url.protocol) || url.host === '' || hasUnknownOption) {
    throw new RefusedError('invalid URL: expected redis[s]://[USER@]HOST[:PORT][?master=NAME]');
  }
  if (url.password !== '') {
    throw new RefusedError(
      'other processes can read a password in a URL: use a file or the environment',
    );
  }
  if (url.pathname.length > 1) {
    throw new RefusedError('remove the database from the URL: all databases are included');
  }
  return url;
}

export async function logIn(endpoint: Endpoint, address: string): Promise<Connection> {
  const { label, user, password } = endpoint;
  const stream = await endpoint.open(address).catch((error: Error) => {
    throw new TransientError(`cannot connect to ${label}: ${error.message || error.name}`);
  });
  const connection = new Connection(stream, label);
  if (user === '' && password === '') return connection;
  const words = user === '' ? [password] : [user, password];
  try {
    await connection.call(['AUTH', ...words.map(argumentOf)]);
    return connection;
  } catch (error) {
    connection.close();
    throw error;
  }
}

export async function withConnection<T>(
  endpoint: Endpoint,
  address: string,
  use: (connection: Connection) => Promise<T>,
): Promise<T> {
  const connection = await logIn(endpoint, address);
  return await use(connection).finally(() => connection.close());
}
