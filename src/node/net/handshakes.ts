/**
 * Performs the TLS handshake of accepted client sockets, or passes plaintext sockets straight through. It can run on
 * any thread, including for sockets that another thread accepted.
 */
import type { Socket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import { type Certificates, secureContext } from './tls-files.ts';

/** Some client libraries do not support TLS 1.3. */
const OLDEST_VERSION = 'TLSv1.2';

export interface HandshakeOptions {
  /** Null for plaintext. */
  readonly tls: Certificates | null;
  readonly clientAuth: 'none' | 'optional' | 'required';
  /** The handshake timeout. */
  readonly timeoutMs: number;
}

export class Handshakes {
  readonly #ready: (socket: Socket) => void;
  /** This server does not listen; {@link begin} passes sockets to it. */
  readonly #server: Server | null;

  /** `ready` is called for each socket that completes its handshake. Failed handshakes are not reported. */
  constructor({ tls, clientAuth, timeoutMs }: HandshakeOptions, ready: (socket: Socket) => void) {
    this.#ready = ready;
    if (tls === null) {
      this.#server = null;
      return;
    }
    const server = createServer({
      ...secureContext(tls, OLDEST_VERSION),
      requestCert: clientAuth !== 'none',
      rejectUnauthorized: clientAuth === 'required',
      handshakeTimeout: timeoutMs,
    });
    server.on('secureConnection', (socket) => {
      // Even if a certificate is optional, one that is presented must be valid.
      if (socket.authorized || !presentsCertificate(socket)) ready(socket);
      else socket.destroy();
    });
    // A failed handshake is a client error, so only close the socket.
    server.on('tlsClientError', (_, socket) => socket.destroy());
    this.#server = server;
  }

  /** The socket must not have been read, and must have been made with `allowHalfOpen`. */
  begin(socket: Socket): void {
    if (this.#server === null) this.#ready(socket);
    else this.#server.emit('connection', socket);
  }

  /** Replaces the certificates for future handshakes. */
  use(material: Certificates): void {
    this.#server?.setSecureContext(secureContext(material, OLDEST_VERSION));
  }
}

/** Also returns false if no certificate was requested. */
function presentsCertificate(socket: TLSSocket): boolean {
  return socket.getPeerX509Certificate() !== undefined;
}
