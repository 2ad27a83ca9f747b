/**
 * One accepted client connection. What is sent goes to the kernel at once, as far as it takes it: the shard
 * sends once a turn, all replies of the turn together.
 *
 * Invariants: the handler hears `closed` exactly once and nothing after it; what is sent after `close`
 * or `destroy` is dropped; a connection that is closing is gone `LINGER_MS` after its last bytes have left, which may
 * take `closeTimeoutMs`.
 */
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { invariant } from '#base/invariant.ts';
import type { ClientHandler } from '#node/shard/ports.ts';
import type { HeldConnection } from './client-socket.ts';
import { hostAndPort } from './host-and-port.ts';
import type { Origin } from './proxy-handshake.ts';
import { RawStream } from './raw-stream.ts';
import { StreamWriter } from './stream-writer.ts';

/**
 * How long a client may take to close his end when he has been sent everything. Who rests in a pool does not look, and
 * would keep a member from ending.
 */
const LINGER_MS = 1000;

/** As much as the kernel gives in one read under load. */
const READ_BUFFER_BYTES = 64 * 1024;
/**
 * What all sockets of a thread are read into. No Buffer: slice() of a Buffer does not copy, and pure rooms rely on
 * copies.
 */
const READ_BUFFER = new Uint8Array(READ_BUFFER_BYTES);
const NOTHING = new Uint8Array(0);

/** What the listener says of a connection. */
export interface ConnectionIdentity {
  readonly id: number;
  readonly tls: boolean;
  readonly listener: string;
  /** What this connection adds its traffic to. */
  readonly stats: { inputBytes: number; outputBytes: number };
}

export interface ConnectionOptions extends ConnectionIdentity {
  readonly socket: Socket;
  readonly closeTimeoutMs: number;
  /** Of a client that another member passes on: the socket leads there. */
  readonly origin?: Origin;
  /** Its bytes go through the socket's stream, as they do where Node knows no shorter way. */
  readonly byStream: boolean;
}

export class Connection implements HeldConnection {
  readonly id: number;
  readonly remoteAddress: string;
  readonly localAddress: string;
  readonly tls: boolean;
  readonly listener: string;
  /** memberId of the member that passes the client on; null: he is at the other end himself. */
  readonly passedOnBy: string | null;
  /** Resolves when the socket is closed and the handler has been told. */
  readonly gone: Promise<void>;
  readonly #socket: Socket;
  readonly #stats: ConnectionOptions['stats'];
  readonly #closeTimeoutMs: number;
  /** What reads the socket; null: its stream. */
  readonly #reader: RawStream | null;
  /** TLS takes one write at a time, so it needs the socket's stream. */
  readonly #writer: RawStream | StreamWriter;
  #handler: ClientHandler | null = null;
  #state: 'open' | 'closing' | 'closed' = 'open';
  /** The client will send no more. */
  hasEnded = false;
  #closeTimer: NodeJS.Timeout | null = null;
  #onDismissed = (): void => this.close();

  constructor(options: ConnectionOptions) {
    const { socket, origin } = options;
    this.id = options.id;
    this.tls = options.tls;
    this.listener = options.listener;
    this.passedOnBy = origin?.from ?? null;
    this.remoteAddress =
      origin?.remoteAddress ?? hostAndPort(socket.remoteAddress, socket.remotePort);
    this.localAddress = origin?.localAddress ?? hostAndPort(socket.localAddress, socket.localPort);
    this.#socket = socket;
    this.#stats = options.stats;
    this.#closeTimeoutMs = options.closeTimeoutMs;
    this.gone = new Promise((resolve) => socket.once('close', () => resolve()));
    const raw = options.byStream ? null : RawStream.of(socket, () => this.#drained());
    this.#reader = raw;
    this.#writer = socket instanceof TLSSocket || raw === null ? new StreamWriter(socket) : raw;
  }

  /** Starts reading. */
  begin(handler: ClientHandler, onGone: () => void): void {
    invariant(this.#handler === null, 'a connection begins once');
    this.#handler = handler;
    const socket = this.#socket;
    this.#reader?.readInto(READ_BUFFER, (bytes, count) => this.#received(bytes, count));
    // also what came with the end of a handshake, before there was a reader
    socket.on('data', ({ buffer, byteOffset, length }: Buffer) =>
      this.#received(new Uint8Array(buffer, byteOffset, length), length),
    );
    socket.on('drain', () => this.#drained());
    socket.on('end', () => this.#ended());
    socket.once('close', () => {
      this.#state = 'closed';
      if (this.#closeTimer !== null) clearTimeout(this.#closeTimer);
      onGone();
      this.#handler?.closed();
    });
    socket.resume();
  }

  /**
   * From now on another handler hears of it, and the former no more. `onDismissed` is called when the listener closes,
   * and then closes this connection.
   */
  follow(handler: ClientHandler, onDismissed: () => void): void {
    this.#handler = handler;
    this.#onDismissed = onDismissed;
  }

  /** bytes[0, count) arrived. */
  #received(bytes: Uint8Array, count: number): void {
    if (this.#state !== 'open' || this.#handler === null) return;
    this.#stats.inputBytes += count;
    this.#handler.data(bytes, 0, count);
  }

  send(bytes: Uint8Array, start: number, end: number): void {
    if (this.#state !== 'open' || end <= start) return;
    this.#stats.outputBytes += end - start;
    this.#writer.write(bytes, start, end);
  }

  give(bytes: Uint8Array<ArrayBuffer>): void {
    if (this.#state !== 'open') return;
    this.#stats.outputBytes += bytes.length;
    this.#writer.writeOwned(bytes);
  }

  get fd(): number {
    // of the socket below, where there is TLS; private to Node
    const { _handle: handle } = this.#socket as unknown as { readonly _handle?: { fd?: number } };
    return handle?.fd ?? -1;
  }

  get bufferedBytes(): number {
    return this.#writer.pendingBytes;
  }

  get memoryBytes(): number {
    return this.#writer.memoryBytes;
  }

  close(): void {
    if (this.#state !== 'open') return;
    this.#state = 'closing';
    this.#read();
    this.#destroyAfter(this.#closeTimeoutMs);
    if (this.#socket.writableFinished) this.#destroyAfter(LINGER_MS);
    else this.#socket.once('finish', () => this.#destroyAfter(LINGER_MS));
    this.#socket.end();
  }

  #destroyAfter(ms: number): void {
    if (this.#closeTimer !== null) clearTimeout(this.#closeTimer);
    this.#closeTimer = setTimeout(() => this.#socket.destroy(), ms);
  }

  /** Says that nothing more will be sent; what comes is still taken. */
  finish(): void {
    if (this.#state === 'open') this.#socket.end();
  }

  /** The listener closes. */
  dismiss(): void {
    this.#onDismissed();
  }

  destroy(): void {
    if (this.#state === 'closed') return;
    this.#state = 'closing';
    this.#socket.destroy();
  }

  pause(): void {
    if (this.#state !== 'open') return;
    if (this.#reader === null) this.#socket.pause();
    else this.#reader.pause();
  }

  resume(): void {
    if (this.#state === 'open') this.#read();
  }

  #read(): void {
    this.#socket.resume();
    this.#reader?.resume();
  }

  /** Calls `onTaken` when the kernel has taken all that was sent until now; never if the connection ends before. */
  afterSent(onTaken: () => void): void {
    if (this.bufferedBytes === 0) onTaken();
    // writes end in their order, also this one that has nothing to send
    else this.#socket.write(NOTHING, (error) => (error ? undefined : onTaken()));
  }

  #drained(): void {
    if (this.#state === 'open') this.#handler?.drained();
  }

  #ended(): void {
    this.hasEnded = true;
    if (this.#state !== 'open') return;
    if (this.#handler?.ended) this.#handler.ended();
    else this.close();
  }
}
