/** Represents, on the command thread, a client connection whose socket is owned by an I/O thread. */
import { utf8 } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import type { HeldConnection } from '#node/net/client-socket.ts';
import type { ConnectionIdentity } from '#node/net/connection.ts';
import type { ClientHandler } from '#node/shard/ports.ts';
import {
  ASK,
  BYTES,
  CLOSE,
  DESTROY,
  FINISH,
  LIMIT,
  type Opened,
  PAUSE,
  RESUME,
} from './messages.ts';
import { hasPeerClosed } from '#node/io/paths.ts';

/**
 * After this many bytes, the command thread asks the I/O thread to confirm that the kernel has accepted them. Fewer
 * unconfirmed bytes do not count as buffered output.
 */
const ASK_BYTES = 16 * 1024;
/** The most memory that a write occupies in an I/O thread, besides its bytes. */
const PENDING_WRITE_BYTES = 1024;
const NOTHING = new Uint8Array(0);

export interface IoThreadConnectionOptions extends Opened, ConnectionIdentity {
  readonly events: { reads: number; writes: number };
  /** Sends a message about this connection to the I/O thread. */
  readonly post: (kind: number, bytes: Uint8Array, start: number, end: number) => void;
}

export class IoThreadConnection implements HeldConnection {
  readonly id: number;
  readonly remoteAddress: string;
  readonly localAddress: string;
  readonly serverName: string;
  readonly fd: number;
  readonly fixedBytes: number;
  readonly tls: boolean;
  readonly listener: string;
  readonly proxiedBy = null;
  readonly gone: Promise<void>;
  hasEnded = false;
  readonly #stats: IoThreadConnectionOptions['stats'];
  readonly #events: IoThreadConnectionOptions['events'];
  readonly #post: IoThreadConnectionOptions['post'];
  #state: 'open' | 'closing' | 'closed' = 'open';
  #handler: ClientHandler | null = null;
  #onGone = (): void => undefined;
  #onDismissed = (): void => this.close();
  #resolveGone = (): void => undefined;
  /** Bytes that the I/O thread has not yet confirmed as accepted by the kernel. */
  #unconfirmed = 0;
  /** Unconfirmed bytes covered by the outstanding ASK, or 0 if there is none. */
  #asked = 0;
  /** The same two counters, measured in writes. */
  #unconfirmedWrites = 0;
  #askedWrites = 0;

  constructor(options: IoThreadConnectionOptions) {
    this.id = options.id;
    this.fixedBytes = options.fixedBytes ?? 0;
    this.remoteAddress = options.remoteAddress;
    this.localAddress = options.localAddress;
    this.serverName = options.serverName;
    this.fd = options.fd;
    this.tls = options.tls;
    this.listener = options.listener;
    this.#stats = options.stats;
    this.#events = options.events;
    this.#post = options.post;
    this.gone = new Promise((resolve) => {
      this.#resolveGone = resolve;
    });
  }

  begin(handler: ClientHandler, onGone: () => void): void {
    invariant(this.#handler === null, 'begin() is called only once for a connection');
    this.#handler = handler;
    this.#onGone = onGone;
  }

  follow(handler: ClientHandler, onDismissed: () => void): void {
    this.#handler = handler;
    this.#onDismissed = onDismissed;
  }

  send(bytes: Uint8Array, start: number, end: number): void {
    if (this.#state !== 'open' || end <= start) return;
    this.#stats.outputBytes += end - start;
    this.#events.writes++;
    this.#post(BYTES, bytes, start, end);
    this.#unconfirmed += end - start;
    this.#unconfirmedWrites++;
    if (this.#asked === 0 && this.#unconfirmed > ASK_BYTES) this.#ask();
  }

  /** The I/O thread's report of a close can arrive after another thread's later input. */
  hasPeerClosed(): boolean {
    return this.hasEnded || hasPeerClosed(this.fd);
  }

  get bufferedBytes(): number {
    return this.#asked === 0 ? 0 : this.#unconfirmed;
  }

  get memoryBytes(): number {
    return this.#asked === 0
      ? 0
      : this.#unconfirmed + this.#unconfirmedWrites * PENDING_WRITE_BYTES;
  }

  close(): void {
    if (this.#state !== 'open') return;
    this.#state = 'closing';
    this.#postControl(CLOSE);
  }

  destroy(): void {
    if (this.#state === 'closed') return;
    this.#state = 'closing';
    this.#postControl(DESTROY);
  }

  finish(): void {
    if (this.#state === 'open') this.#postControl(FINISH);
  }

  dismiss(): void {
    this.#onDismissed();
  }

  pause(): void {
    if (this.#state === 'open') this.#postControl(PAUSE);
  }

  resume(): void {
    if (this.#state === 'open') this.#postControl(RESUME);
  }

  limitBuffers(bytes: number): void {
    const size = utf8(String(bytes));
    if (this.#state === 'open') this.#post(LIMIT, size, 0, size.length);
  }

  // Events from the I/O thread.

  /** bytes[start, end) arrived. */
  received(bytes: Uint8Array, start: number, end: number): void {
    if (this.#state !== 'open') return;
    this.#stats.inputBytes += end - start;
    this.#events.reads++;
    this.#handler?.data(bytes, start, end);
  }

  /** The kernel has accepted all bytes that the ASK covered. */
  taken(): void {
    this.#unconfirmed -= this.#asked;
    this.#unconfirmedWrites -= this.#askedWrites;
    this.#asked = 0;
    if (this.#state !== 'open') return;
    if (this.#unconfirmed > ASK_BYTES) this.#ask();
    else this.#handler?.drained();
  }

  ended(): void {
    this.hasEnded = true;
    if (this.#state !== 'open') return;
    if (this.#handler?.ended) this.#handler.ended();
    else this.close();
  }

  /** The final event of a connection. It also occurs if the I/O thread dies. */
  closed(): void {
    this.#state = 'closed';
    this.#onGone();
    this.#handler?.closed();
    this.#resolveGone();
  }

  #ask(): void {
    this.#asked = this.#unconfirmed;
    this.#askedWrites = this.#unconfirmedWrites;
    this.#postControl(ASK);
  }

  #postControl(kind: number): void {
    this.#post(kind, NOTHING, 0, 0);
  }
}
