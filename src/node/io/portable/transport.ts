/** Implements the transport with `node:net` and `node:tls`, for systems without the native I/O module. */
import { once } from 'node:events';
import net, { type AddressInfo, type Socket } from 'node:net';
import tls, { type SecureContext, type SecureContextOptions, type TLSSocket } from 'node:tls';
import { invariant } from '#base/invariant.ts';
import {
  type AcceptedSocket,
  type Acceptor,
  type AcceptorEvents,
  type Certificates,
  type Dialer,
  type Endpoint,
  type ListeningSocket,
  type ListenOptions,
  type Stream,
  type StreamSettings,
  timeoutError,
  type TlsSettings,
  type Transport,
} from '#node/io/transport.ts';
import { PortableStream, remoteOf } from './stream.ts';

export class PortableTransport implements Transport {
  readonly path = 'portable';

  async listen(
    options: ListenOptions,
    accept: (socket: AcceptedSocket) => void,
  ): Promise<ListeningSocket> {
    // A socket that has been read cannot be posted to another thread.
    const server = net.createServer({ allowHalfOpen: true, pauseOnConnect: true }, accept);
    // After an error such as EMFILE, the client sees a closed connection.
    server.on('error', () => undefined);
    server.listen(options);
    await once(server, 'listening');
    const { address: host, port } = server.address() as AddressInfo;
    return { host, port, close: () => void server.close() };
  }

  reject(socket: AcceptedSocket): void {
    socketOf(socket).destroy();
  }

  acceptor({ tls: settings, timeoutMs }: StreamSettings, events: AcceptorEvents): Acceptor {
    if (settings === null) {
      return {
        begin: (socket) => events.ready(new PortableStream(socketOf(socket))),
        use: () => undefined,
      };
    }
    // This server does not listen.
    const server = tls.createServer({
      ...contextOptions(settings, settings.certificates),
      requestCert: settings.peerCertificate !== 'none',
      rejectUnauthorized: settings.peerCertificate === 'required',
      handshakeTimeout: timeoutMs,
    });
    const fail = (error: Error, socket: TLSSocket): void => {
      const remote = remoteOf(socket);
      socket.on('error', () => undefined).destroy();
      events.failed(error, remote);
    };
    server.on('secureConnection', (socket) => {
      const fault = certificateFault(socket);
      const remote = remoteOf(socket);
      if (fault !== null) fail(new Error(fault), socket);
      else
        afterHandshake(socket, (result) =>
          result instanceof Error ? events.failed(result, remote) : events.ready(result),
        );
    });
    server.on('tlsClientError', fail);
    return {
      begin: (socket) => void server.emit('connection', socketOf(socket)),
      use: (certificates) => server.setSecureContext(contextOptions(settings, certificates)),
    };
  }

  dialer({ tls: settings, timeoutMs }: StreamSettings): Dialer {
    // A context costs milliseconds and memory, so all connections share one.
    const contextOf = (certificates: Certificates): SecureContext | null =>
      settings && tls.createSecureContext(contextOptions(settings, certificates));
    let context = settings && contextOf(settings.certificates);
    return {
      dial: (endpoint, done) => dial(endpoint, context, timeoutMs, done),
      use: (certificates) => {
        context = contextOf(certificates);
      },
    };
  }
}

/** Even an optional certificate must be valid. A resumed session has the result of its first handshake. */
function certificateFault(socket: TLSSocket): string | null {
  const certificate = socket.getPeerX509Certificate();
  if (certificate === undefined) return null;
  if (!socket.authorized) return String(socket.authorizationError);
  return certificate.validToDate.getTime() <= Date.now() ? 'CERT_HAS_EXPIRED' : null;
}

function dial(
  endpoint: Endpoint,
  secureContext: SecureContext | null,
  timeoutMs: number,
  done: Parameters<Dialer['dial']>[1],
): void {
  const socket =
    secureContext === null
      ? net.connect(endpoint)
      : // The caller checks the peer's names.
        tls.connect({ ...endpoint, secureContext, checkServerIdentity: () => undefined });
  const timer = setTimeout(() => socket.destroy(timeoutError()), timeoutMs);
  const onError = (error: NodeJS.ErrnoException): void => {
    clearTimeout(timer);
    socket.on('error', () => undefined).destroy();
    // System errors have codes such as ECONNRESET.
    const isTls = !/^E[A-Z]+$/.test(error.code ?? '');
    done(isTls ? Object.assign(new Error(error.message), { code: 'ERR_TLS_FAILED' }) : error);
  };
  socket.once('error', onError);
  socket.once(secureContext === null ? 'connect' : 'secureConnect', () => {
    clearTimeout(timer);
    socket.off('error', onError);
    afterHandshake(socket, done);
  });
}

/**
 * Node reports a handshake from inside OpenSSL's read. Using the socket at that moment can lose the first record, so
 * the stream starts later.
 */
function afterHandshake(socket: Socket, done: (result: Stream | Error) => void): void {
  let failure: Error | null = null;
  socket.allowHalfOpen = true;
  socket.on('error', (error) => {
    failure ??= error;
  });
  setImmediate(() => {
    if (failure === null && !socket.destroyed) {
      done(new PortableStream(socket));
      return;
    }
    socket.destroy();
    done(failure ?? new Error('the connection closed after its handshake'));
  });
}

function contextOptions(
  { minVersion }: TlsSettings,
  { cert, key, ca }: Certificates,
): SecureContextOptions {
  const trusted = ca === null ? {} : { ca: Buffer.from(ca) };
  return { cert: Buffer.from(cert), key: Buffer.from(key), ...trusted, minVersion };
}

function socketOf(socket: AcceptedSocket): Socket {
  invariant(typeof socket !== 'number', 'all threads use the same I/O path');
  // Clients often disconnect with a reset. A 'close' event follows.
  return socket.on('error', () => undefined);
}
