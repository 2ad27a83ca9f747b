/** Implements a stream on one of Node's sockets. */
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import {
  type Endpoint,
  IGNORE_STREAM,
  type Stream,
  type StreamHandler,
} from '#node/io/transport.ts';
import { StreamWriter } from './stream-writer.ts';
import type { SharedBytes } from '#base/bytes.ts';

/**
 * Input is copied into this array, which all streams of a thread share. The parsers cache their view of an array, and
 * rely on slice() making a copy, which it does not for a Buffer.
 */
const INPUT = new Uint8Array(64 * 1024);
const NOTHING = new Uint8Array(0);
/**
 * Node allocates a buffer for each read. From the size of a full TLS record, it is freed at once, because bulk input
 * would otherwise keep V8 busy with full collections.
 */
const BULK_BYTES = 16 * 1024;

export function remoteOf({ remoteAddress = '?', remotePort = 0 }: Socket): Endpoint {
  return { host: remoteAddress, port: remotePort };
}

export class PortableStream implements Stream {
  handler: StreamHandler = IGNORE_STREAM;
  /** Node has no public API for it. */
  readonly fd = -1;
  readonly remote: Endpoint;
  readonly local: Endpoint;
  readonly serverName: string;
  readonly #socket: Socket;
  readonly #writer: StreamWriter;

  /** Takes over an established socket. */
  constructor(socket: Socket) {
    this.#socket = socket;
    this.#writer = new StreamWriter(socket);
    this.remote = remoteOf(socket);
    this.local = { host: socket.localAddress ?? '?', port: socket.localPort ?? 0 };
    const name = socket instanceof TLSSocket ? socket.servername : null;
    this.serverName = typeof name === 'string' ? name : '';
    let isReported = false;
    const report = (error: Error | null): void => {
      if (isReported) return;
      isReported = true;
      this.handler.closed(error);
    };
    socket.allowHalfOpen = true;
    socket.setNoDelay(true);
    socket.on('error', (error) => {
      // Node leaves a socket open after some TLS errors.
      socket.destroy();
      // The 'close' event would follow the later input of other streams.
      report(error);
    });
    socket.on('data', (chunk: Buffer) => this.#received(chunk));
    socket.on('drain', () => socket.destroyed || this.handler.drained());
    socket.on('end', () => socket.destroyed || this.handler.ended());
    socket.once('close', () => report(null));
    // A peer that sends nothing may have finished already. A later event could follow the close that `end` causes.
    if (socket.readableEnded) process.nextTick(() => socket.destroyed || this.handler.ended());
    socket.resume();
  }

  peerNames(): string | undefined {
    const socket = this.#socket;
    return socket instanceof TLSSocket
      ? socket.getPeerX509Certificate()?.subjectAltName
      : undefined;
  }

  hasPeerClosed(): boolean {
    return !this.#socket.readable;
  }

  get pendingBytes(): number {
    return this.#writer.pendingBytes;
  }

  get memoryBytes(): number {
    // Node goes on reading for a while after a pause, and TLS also keeps its last read in encrypted form. That read
    // can be large only after a full record. A short command must not make its client a candidate for eviction.
    const { readableLength } = this.#socket;
    return this.#writer.memoryBytes + readableLength + Math.min(4 * readableLength, INPUT.length);
  }

  write(bytes: Uint8Array, start: number, end: number): void {
    if (this.#socket.writable) this.#writer.write(bytes, start, end);
  }

  writeOwned(bytes: Uint8Array<ArrayBuffer>): void {
    if (this.#socket.writable) this.#writer.writeOwned(bytes);
  }

  writeShared({ bytes }: SharedBytes): void {
    this.write(bytes, 0, bytes.length);
  }

  lend(bytes: Uint8Array, length: number, onSent: () => void): boolean {
    if (!this.#socket.writable) return true;
    this.#socket.write(bytes.subarray(0, length), this.#unlessFailed(onSent));
    return false;
  }

  afterSent(onSent: () => void): void {
    const socket = this.#socket;
    if (socket.destroyed) return;
    if (this.pendingBytes === 0) onSent();
    // Writes complete in order, including this empty one.
    else if (socket.writable) socket.write(NOTHING, this.#unlessFailed(onSent));
    else socket.once('finish', onSent);
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  end(): void {
    if (this.#socket.writable) this.#socket.end();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  setKeepAlive(seconds: number): void {
    if (seconds > 0) this.#socket.setKeepAlive(true, seconds * 1000);
  }

  #unlessFailed(onSent: () => void): (error?: Error | null) => void {
    return (error) => {
      if (!error && !this.#socket.destroyed) onSent();
    };
  }

  #received(chunk: Buffer): void {
    const { length } = chunk;
    if (this.#socket.destroyed) return;
    if (length > INPUT.length) {
      this.handler.data(new Uint8Array(chunk.buffer, chunk.byteOffset, length), 0, length);
    } else {
      INPUT.set(chunk);
      this.handler.data(INPUT, 0, length);
    }
    const { buffer } = chunk;
    const isWhole = length === buffer.byteLength && buffer instanceof ArrayBuffer;
    if (length >= BULK_BYTES && isWhole) buffer.transfer(0);
  }
}
