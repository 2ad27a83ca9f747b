/**
 * Listens on a port with several sockets, so that many connections can be accepted at once.
 *
 * A transport accepts one connection per listening socket in each event-loop iteration, and each iteration also
 * serves all active clients. With one socket, the time to accept a connection storm after a failover would grow
 * quadratically with its size. With `SO_REUSEPORT`, each of several sockets accepts one connection per iteration.
 *
 * Invariant: opening fails if anything already listens on the port, even a listener that allows sharing.
 */
import type { AcceptedSocket, ListeningSocket, Transport } from '#node/io/transport.ts';

/** The number of listening sockets for a port on which all clients may connect at once. */
export const STORM_SOCKETS = 32;
/** The listen backlog of each socket. */
const BACKLOG = 511;

export interface ListenerOptions {
  readonly transport: Transport;
  readonly host: string;
  /** 0: any free port. */
  readonly port: number;
  /** The number of listening sockets, at least 1. Only one is opened if the system does not support port sharing. */
  readonly width: number;
  /** See `ListenOptions.segmentBytes`. */
  readonly segmentBytes?: number;
}

export class Listener {
  readonly #options: ListenerOptions;
  readonly #accept: (socket: AcceptedSocket) => void;
  readonly #sockets: ListeningSocket[] = [];
  #closed = false;

  constructor(options: ListenerOptions, accept: (socket: AcceptedSocket) => void) {
    this.#options = options;
    this.#accept = accept;
  }

  /** Starts accepting and resolves with the port. Rejects with the system error, such as `EADDRINUSE`. */
  async open(): Promise<number> {
    const { host, port, width } = this.#options;
    if (width === 1) return (await this.#add(host, port, false)).port;
    // Probe without SO_REUSEPORT, because only then does a port that is in use always cause an error.
    if (port !== 0) (await this.#listen(host, port, false)).close();
    const first = await this.#add(host, port, true).catch(() => null);
    if (first === null) return (await this.#add(host, port, false)).port;
    try {
      // Use the resolved address, because the name may resolve differently next time.
      for (let count = 1; count < width; count++) await this.#add(first.host, first.port, true);
    } catch {
      // The process is out of file descriptors. Continue with fewer sockets.
    }
    return first.port;
  }

  /** Stops accepting. Accepted connections continue. */
  close(): void {
    this.#closed = true;
    for (const socket of this.#sockets.splice(0)) socket.close();
  }

  async #add(host: string, port: number, reusePort: boolean): Promise<ListeningSocket> {
    const socket = await this.#listen(host, port, reusePort);
    if (this.#closed) socket.close();
    else this.#sockets.push(socket);
    return socket;
  }

  #listen(host: string, port: number, reusePort: boolean): Promise<ListeningSocket> {
    return this.#options.transport.listen(
      { host, port, backlog: BACKLOG, reusePort, segmentBytes: this.#options.segmentBytes ?? 0 },
      this.#accept,
    );
  }
}
