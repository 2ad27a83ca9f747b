/**
 * Reads from and writes to one accepted client socket. Output goes to the kernel immediately, as far as the kernel
 * accepts it; the shard already combines the replies of each event-loop iteration into one send.
 *
 * Invariants: the handler receives `closed` exactly once and as its last event; output after `close` or `destroy` is
 * dropped; a closing connection is destroyed `LINGER_MS` after its last bytes are sent, which may take up to
 * `closeTimeoutMs`.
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
 * How long a client may take to close its side after all output has been sent. An idle pooled connection does not
 * notice the close and would delay the member's shutdown.
 */
const LINGER_MS = 1000;

/** The most that the kernel returns in one read under load. */
const READ_BUFFER_BYTES = 64 * 1024;
/**
 * The read buffer for all sockets of a thread. It is not a Buffer, because Buffer's slice() does not copy and the pure
 * modules rely on it copying.
 */
const READ_BUFFER = new Uint8Array(READ_BUFFER_BYTES);
const NOTHING = new Uint8Array(0);

/** The attributes that the listener assigns to a connection. */
export interface ConnectionIdentity {
  readonly id: number;
  readonly tls: boolean;
  readonly listener: string;
  /** The counters to which this connection adds its traffic. */
  readonly stats: { inputBytes: number; outputBytes: number };
}

export interface ConnectionOptions extends ConnectionIdentity {
  readonly socket: Socket;
  readonly closeTimeoutMs: number;
  /** Set for a proxied client. The socket then leads to the proxying member. */
  readonly origin?: Origin;
  /** Forces the use of the socket's stream API, which is also the fallback if the fast path is unavailable. */
  readonly byStream: boolean;
}

export class Connection implements HeldConnection {
  readonly id: number;
  readonly remoteAddress: string;
  readonly localAddress: string;
  readonly serverName: string;
  readonly tls: boolean;
  readonly listener: string;
  /** The memberId of the member that proxies this client, or null for a direct connection. */
  readonly proxiedBy: string | null;
  /** Resolves after the socket has closed and the handler has been notified. */
  readonly gone: Promise<void>;
  readonly #socket: Socket;
  readonly #stats: ConnectionOptions['stats'];
  readonly #closeTimeoutMs: number;
  /** The fast-path reader, or null if the socket's stream is used. */
  readonly #reader: RawStream | null;
  /** TLS takes one write at a time, so it needs the socket's stream. */
  readonly #writer: RawStream | StreamWriter;
  #handler: ClientHandler | null = null;
  #state: 'open' | 'closing' | 'closed' = 'open';
  /** True once the client has finished sending. */
  hasEnded = false;
  #closeTimer: NodeJS.Timeout | null = null;
  #onDismissed = (): void => this.close();

  constructor(options: ConnectionOptions) {
    const { socket, origin } = options;
    this.id = options.id;
    this.tls = options.tls;
    this.listener = options.listener;
    this.proxiedBy = origin?.from ?? null;
    this.remoteAddress =
      origin?.remoteAddress ?? hostAndPort(socket.remoteAddress, socket.remotePort);
    this.localAddress = origin?.localAddress ?? hostAndPort(socket.localAddress, socket.localPort);
    const sent = socket instanceof TLSSocket && origin === undefined ? socket.servername : null;
    this.serverName = typeof sent === 'string' ? sent : '';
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
    invariant(this.#handler === null, 'begin() is called only once for a connection');
    this.#handler = handler;
    const socket = this.#socket;
    this.#reader?.readInto(READ_BUFFER, (bytes, count) => this.#received(bytes, count));
    // This also receives data that arrived with the end of the handshake, before the reader was installed.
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

  /** Replaces the handler. `onDismissed` is called when the listener closes, and must then close this connection. */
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
    // `_handle` is private to Node. With TLS, this is the descriptor of the underlying socket.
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

  /** Half-closes the connection: sending ends, but input is still received. */
  finish(): void {
    if (this.#state === 'open') this.#socket.end();
  }

  /** Called when the listener closes. */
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

  /**
   * Calls `onTaken` once the kernel has accepted all output sent so far. It is not called if the connection ends first.
   */
  afterSent(onTaken: () => void): void {
    if (this.bufferedBytes === 0) onTaken();
    // Writes complete in order, including this empty one.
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
