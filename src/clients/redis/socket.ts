/** Opens TCP and TLS sockets to `host:port` addresses. */
import { once } from 'node:events';
import { connect, isIP, type Socket } from 'node:net';
import { checkServerIdentity, connect as connectTls, type ConnectionOptions } from 'node:tls';

export interface TlsSettings extends Pick<ConnectionOptions, 'ca' | 'cert' | 'key'> {
  /**
   * The certificate must have one of these names. A cluster may announce IP addresses, while its certificate has only
   * the name of the seed.
   */
  readonly names: readonly string[];
}

export function hostOf(address: string): string {
  return address.slice(0, address.lastIndexOf(':')).replace(/^\[|\]$/g, '');
}

/** `timeoutMs` limits only the time to connect, but `signal` also closes the open socket. */
export async function openSocket(
  address: string,
  tls: TlsSettings | null,
  timeoutMs: number,
  signal?: AbortSignal,
): Promise<Socket> {
  signal?.throwIfAborted();
  const target = { host: hostOf(address), port: Number(address.split(':').at(-1)) };
  const socket = tls === null ? connect(target) : connectTls({ ...target, ...tlsOptions(tls) });
  const abort = (): void => void socket.destroy(new Error('the connection was cancelled'));
  signal?.addEventListener('abort', abort);
  socket.once('close', () => signal?.removeEventListener('abort', abort));
  // The reader of the socket reports its errors.
  socket.on('error', () => {});
  const timer = setTimeout(() => socket.destroy(new Error('timeout')), timeoutMs);
  await once(socket, tls === null ? 'connect' : 'secureConnect').finally(() => clearTimeout(timer));
  return socket.setNoDelay();
}

function tlsOptions({ names, ...files }: TlsSettings): ConnectionOptions {
  return {
    ...files,
    servername: names.find((name) => isIP(name) === 0) ?? '',
    checkServerIdentity(_, certificate) {
      const errors = names.map((name) => checkServerIdentity(name, certificate));
      return errors.includes(undefined) ? undefined : errors[0];
    },
  };
}
