/**
 * Accepts and dials the connections between members. With TLS, it passes on a connection only if the peer's
 * certificate is that of a member of this cluster (identity.ts).
 */
import type { Dialer, Endpoint, Stream, StreamSettings, Transport } from '#node/io/transport.ts';
import { memberUri, subjectUris } from './identity.ts';
import { Listener } from './listener.ts';
import type { TlsFiles } from './tls-files.ts';

/** A replica must keep up with its primary even if clients make its event-loop iterations long. */
const READ_BUDGET_BYTES = 2 * 1024 * 1024;

export interface PeerStreamsOptions extends Endpoint {
  readonly transport: Transport;
  readonly clusterId: string;
  /** Null for unauthenticated plaintext. */
  readonly tls: TlsFiles | null;
  readonly timeoutMs: number;
  readonly accepted: (stream: Stream) => void;
  readonly refused: (remote: Endpoint, reason: string) => void;
}

export class PeerStreams {
  readonly #options: PeerStreamsOptions;
  readonly #listener: Listener;
  readonly #dialer: Dialer;
  readonly #stopWatching: () => void;

  constructor(options: PeerStreamsOptions) {
    const { transport, tls, timeoutMs, accepted, refused } = options;
    const settings: StreamSettings = {
      tls: tls && { certificates: tls.current, minVersion: 'TLSv1.3', peerCertificate: 'required' },
      timeoutMs,
      readBudgetBytes: READ_BUDGET_BYTES,
    };
    const acceptor = transport.acceptor(settings, {
      ready: (stream) => {
        const error = this.#identityError(stream);
        if (error === null) accepted(stream);
        else refused(stream.remote, error.message);
      },
      failed: (error, remote) => refused(remote, `TLS handshake: ${error.message}`),
    });
    this.#options = options;
    this.#listener = new Listener({ ...options, width: 1 }, (socket) => acceptor.begin(socket));
    this.#dialer = transport.dialer(settings);
    this.#stopWatching =
      tls?.onChange((certificates) => {
        acceptor.use(certificates);
        this.#dialer.use(certificates);
      }) ?? (() => undefined);
  }

  /** Resolves with the port. Rejects with the system error. */
  listen(): Promise<number> {
    return this.#listener.open();
  }

  /** See {@link Dialer.dial}. A peer with another identity also counts as a failure of TLS. */
  dial(endpoint: Endpoint, done: (result: Stream | NodeJS.ErrnoException) => void): void {
    this.#dialer.dial(endpoint, (result) =>
      done(result instanceof Error ? result : (this.#identityError(result) ?? result)),
    );
  }

  /** Stops accepting. */
  close(): void {
    this.#stopWatching();
    this.#listener.close();
  }

  /** Returns null if the peer is a member. Otherwise it closes the stream. */
  #identityError(stream: Stream): NodeJS.ErrnoException | null {
    if (this.#options.tls === null) return null;
    const wanted = memberUri(this.#options.clusterId);
    const uris = subjectUris(stream.peerNames());
    if (uris.includes(wanted)) return null;
    stream.destroy();
    const error = new Error(`the certificate is for ${uris.join(', ') || 'no URI'}, not ${wanted}`);
    return Object.assign(error, { code: 'ERR_TLS_IDENTITY' });
  }
}
