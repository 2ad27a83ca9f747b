/** Describes how to reach one side of a copy, and opens authenticated connections to its servers. */
import { once } from 'node:events';
import { connect, isIP } from 'node:net';
import { unescape as unescapeUrl } from 'node:querystring';
import type { Duplex } from 'node:stream';
import { checkServerIdentity, connect as connectTls, type ConnectionOptions } from 'node:tls';
import { RefusedError, TransientError } from '#clients/redis/errors.ts';
import { Connection } from './connection.ts';

const CONNECT_TIMEOUT_MS = 10_000;

export interface Endpoint {
  /** Identifies the side in messages and in the saved state. */
  readonly label: string;
  /** The addresses from which the primaries are discovered. */
  readonly seeds: readonly string[];
  readonly user: string;
  readonly password: string;
  /** Set if the seeds are Sentinels. */
  readonly sentinel: { readonly masterName: string; readonly password: string } | null;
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
    sentinel: masterName === null ? null : { masterName, password: sentinelPassword },
    open: (address) =>
      openSocket(address, usesTls ? tlsOptions([address, seed].map(hostOf), ca) : null),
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

export function hostOf(address: string): string {
  return address.slice(0, address.lastIndexOf(':')).replace(/^\[|\]$/g, '');
}

/** A cluster may announce IP addresses, while its certificate has only the name of the seed. */
function tlsOptions(hosts: readonly string[], ca: string): ConnectionOptions {
  return {
    ca: ca || undefined,
    servername: hosts.find((host) => isIP(host) === 0) ?? '',
    checkServerIdentity(_, certificate) {
      const errors = hosts.map((host) => checkServerIdentity(host, certificate));
      return errors.includes(undefined) ? undefined : errors[0];
    },
  };
}

async function openSocket(address: string, tls: ConnectionOptions | null): Promise<Duplex> {
  const options = { host: hostOf(address), port: Number(address.split(':').at(-1)) };
  const socket = tls === null ? connect(options) : connectTls({ ...options, ...tls });
  try {
    const signal = AbortSignal.timeout(CONNECT_TIMEOUT_MS);
    await once(socket, tls === null ? 'connect' : 'secureConnect', { signal });
    return socket.setNoDelay().setKeepAlive(true, CONNECT_TIMEOUT_MS);
  } catch (error) {
    socket.destroy();
    throw error;
  }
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
    await connection.call(['AUTH', ...words.map((word) => Buffer.from(word).toString('latin1'))]);
    return connection;
  } catch (error) {
    connection.close();
    throw error;
  }
}
