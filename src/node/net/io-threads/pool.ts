/**
 * Manages the pool of I/O threads, which take the work on client sockets off the command thread. This helps if a member
 * has spare CPUs: an unpipelined command then costs the command thread a third as much.
 *
 * The listener accepts each socket and transfers it to the I/O thread with the fewest sockets, which reads, writes and,
 * with TLS, encrypts. If the number of threads is chosen automatically, the first few clients stay on the command
 * thread, which replies slightly sooner, so a lightly used member starts no I/O threads. Bytes pass through shared
 * memory (`pipe.ts`), and replies are flushed once per event-loop iteration. The command thread still orders the
 * replies, enforces the limits and holds the pending replies.
 *
 * If an I/O thread dies, its connections are closed and a new thread replaces it. If a socket cannot be transferred to
 * a thread (on older Node versions), the command thread serves it.
 */
import type { AcceptedSocket, Transport } from '#node/io/transport.ts';
import type { ClientAuth } from '#node/net/client-streams.ts';
import type { SocketThreads, TakenClient } from '#node/net/clients.ts';
import { CLOSE_STALL_MS } from '#node/net/connection.ts';
import type { TlsFiles } from '#node/net/tls-files.ts';
import { IoThread } from './io-thread.ts';
import { HANDSHAKE_TIMEOUT_MS } from '#node/net/handshake-queue.ts';

export interface IoThreadPoolOptions {
  /** The command thread's transport. The I/O threads use the same I/O path. */
  readonly transport: Transport;
  /** The number of I/O threads; at least 1. */
  readonly count: number;
  /** The number of clients that the command thread serves before I/O threads are used. */
  readonly afterClients: number;
  /** Null for plaintext. */
  readonly tls: TlsFiles | null;
  readonly clientAuth: ClientAuth;
  /** Longest TLS handshake. Default {@link HANDSHAKE_TIMEOUT_MS}. */
  readonly handshakeTimeoutMs?: number;
  /** The same as the listener's `closeTimeoutMs`. */
  readonly closeTimeoutMs?: number;
  readonly onDied: (reason: string) => void;
}

/** The delay before a dead thread is replaced. */
const RESTART_MS = 1000;

/** The minimum number of CPUs at which I/O threads are enabled automatically. */
const MIN_CPUS = 4;
/**
 * The most threads that are started automatically. More would be idle, because the command thread is then saturated.
 */
const MAX_AUTOMATIC_THREADS = 4;
const FEW_CLIENTS = 8;

/**
 * Returns the pool settings for the `io-threads` option, which includes the command thread, or null for no I/O threads.
 * An explicit number applies to all clients. With 0, the CPU count decides, and the first few clients stay on the
 * command thread.
 */
export function ioThreadSettings(
  ioThreads: number,
  cpus: number,
): Pick<IoThreadPoolOptions, 'count' | 'afterClients'> | null {
  if (ioThreads === 1 || (ioThreads === 0 && cpus < MIN_CPUS)) return null;
  if (ioThreads > 0) return { count: ioThreads - 1, afterClients: 0 };
  return { count: Math.min(MAX_AUTOMATIC_THREADS, cpus - 1), afterClients: FEW_CLIENTS };
}

export class IoThreadPool implements SocketThreads {
  readonly events = { reads: 0, writes: 0 };
  readonly #options: IoThreadPoolOptions;
  readonly #ioThreads = new Set<IoThread>();
  readonly #restarts = new Set<NodeJS.Timeout>();
  readonly #stopWatching: () => void;
  #opened: (client: TakenClient, localAddress: string) => void = () => undefined;
  #started = false;
  #closed = false;

  constructor(options: IoThreadPoolOptions) {
    this.#options = options;
    this.#stopWatching =
      options.tls?.onChange((certificates) => {
        for (const ioThread of this.#ioThreads) ioThread.use(certificates);
      }) ?? (() => undefined);
  }

  get count(): number {
    return this.#options.count;
  }

  get sockets(): number {
    let sockets = 0;
    for (const ioThread of this.#ioThreads) sockets += ioThread.sockets;
    return sockets;
  }

  onOpened(listener: (client: TakenClient, localAddress: string) => void): void {
    this.#opened = listener;
  }

  take(socket: AcceptedSocket, clients: number, keepAliveSeconds: number): boolean {
    const { count, afterClients } = this.#options;
    if (clients < afterClients) return false;
    if (!this.#started) for (let i = 0; i < count; i++) this.#start();
    this.#started = true;
    let idlest: IoThread | null = null;
    for (const ioThread of this.#ioThreads) {
      if (idlest === null || ioThread.sockets < idlest.sockets) idlest = ioThread;
    }
    return idlest !== null && idlest.take(socket, keepAliveSeconds);
  }

  async close(): Promise<void> {
    this.#closed = true;
    this.#stopWatching();
    for (const restart of this.#restarts) clearTimeout(restart);
    await Promise.all([...this.#ioThreads].map((ioThread) => ioThread.close()));
  }

  #start(): void {
    const {
      tls,
      clientAuth,
      handshakeTimeoutMs = HANDSHAKE_TIMEOUT_MS,
      closeTimeoutMs = CLOSE_STALL_MS,
    } = this.#options;
    const ioThread = new IoThread({
      transport: this.#options.transport,
      tls: tls?.current ?? null,
      clientAuth,
      handshakeTimeoutMs,
      closeTimeoutMs,
      events: this.events,
      opened: (client, localAddress) => this.#opened(client, localAddress),
      died: (reason) => {
        this.#ioThreads.delete(ioThread);
        this.#options.onDied(reason);
        const restart = setTimeout(() => {
          this.#restarts.delete(restart);
          if (!this.#closed) this.#start();
        }, RESTART_MS);
        this.#restarts.add(restart);
      },
    });
    this.#ioThreads.add(ioThread);
  }
}
