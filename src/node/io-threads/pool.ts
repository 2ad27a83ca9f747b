/**
 * Porters: threads that have the sockets of clients in place of the command thread, which then spends its time on
 * commands alone. That pays where a member has processors to spare: a command without pipelining costs its thread a
 * third.
 *
 * All else is as without them. The listener accepts each socket, and gives it to the porter that has the fewest, who
 * reads, writes and, with TLS, encrypts. The first few clients stay with the command thread, which answers them a
 * little sooner, so a member that hardly anybody uses has no porters. Bytes pass through shared memory (`pipe.ts`),
 * replies when their turn is over. Order, limits and withheld replies are the command thread's business as ever.
 *
 * A porter that dies takes its clients' connections with it; another one takes its place. Where a socket cannot be
 * given to a thread (an older Node), the command thread serves it.
 */
import type { Socket } from 'node:net';
import type { SocketTakers, TakenClient } from '#node/net/clients.ts';
import type { TlsFiles } from '#node/net/tls-files.ts';
import { Porter } from './io-thread.ts';

export interface PortersOptions {
  /** Threads; at least 1. */
  readonly count: number;
  /** So many clients are served without them. */
  readonly afterClients: number;
  /** null: plaintext. */
  readonly tls: TlsFiles | null;
  readonly clientAuth: 'none' | 'optional' | 'required';
  /** Longest TLS handshake. Default 10000. */
  readonly handshakeTimeoutMs?: number;
  /** As the listener's. Default 10000. */
  readonly closeTimeoutMs?: number;
  readonly onDied: (reason: string) => void;
}

/** Between the end of a thread and the start of the next. */
const RESTART_MS = 1000;

/** From so many processors on the command thread has some to spare. */
const MANY_PROCESSORS = 4;
/** More have nothing to do: the command thread is busy then. */
const MOST_BY_ITSELF = 4;
const FEW_CLIENTS = 8;

/**
 * What `io-threads` asks for, which counts the command thread; null: no porters. Who names a number has them for all
 * clients; 0 says that the number of processors decides, and that a few clients are served without.
 */
export function portersBy(
  ioThreads: number,
  processors: number,
): Pick<PortersOptions, 'count' | 'afterClients'> | null {
  if (ioThreads === 1 || (ioThreads === 0 && processors < MANY_PROCESSORS)) return null;
  if (ioThreads > 0) return { count: ioThreads - 1, afterClients: 0 };
  return { count: Math.min(MOST_BY_ITSELF, processors - 1), afterClients: FEW_CLIENTS };
}

export class Porters implements SocketTakers {
  readonly #options: PortersOptions;
  readonly #porters = new Set<Porter>();
  readonly #restarts = new Set<NodeJS.Timeout>();
  readonly #stopWatching: () => void;
  #opened: (client: TakenClient) => void = () => undefined;
  #started = false;
  #closed = false;

  constructor(options: PortersOptions) {
    this.#options = options;
    this.#stopWatching =
      options.tls?.onChange((certificates) => {
        for (const porter of this.#porters) porter.use(certificates);
      }) ?? (() => undefined);
  }

  get sockets(): number {
    let sockets = 0;
    for (const porter of this.#porters) sockets += porter.sockets;
    return sockets;
  }

  onOpened(listener: (client: TakenClient) => void): void {
    this.#opened = listener;
  }

  take(socket: Socket, clients: number): boolean {
    const { count, afterClients } = this.#options;
    if (clients < afterClients) return false;
    if (!this.#started) for (let i = 0; i < count; i++) this.#start();
    this.#started = true;
    let idlest: Porter | null = null;
    for (const porter of this.#porters) {
      if (idlest === null || porter.sockets < idlest.sockets) idlest = porter;
    }
    return idlest !== null && idlest.take(socket);
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#stopWatching();
    for (const restart of this.#restarts) clearTimeout(restart);
    await Promise.all([...this.#porters].map((porter) => porter.close()));
  }

  #start(): void {
    const { tls, clientAuth, handshakeTimeoutMs = 10_000, closeTimeoutMs = 10_000 } = this.#options;
    const porter = new Porter({
      tls: tls?.current ?? null,
      clientAuth,
      handshakeTimeoutMs,
      closeTimeoutMs,
      opened: (client) => this.#opened(client),
      died: (reason) => {
        this.#porters.delete(porter);
        this.#options.onDied(reason);
        const restart = setTimeout(() => {
          this.#restarts.delete(restart);
          if (!this.#closed) this.#start();
        }, RESTART_MS);
        this.#restarts.add(restart);
      },
    });
    this.#porters.add(porter);
  }
}
