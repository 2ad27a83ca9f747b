/**
 * Defines the messages between the command thread and an I/O thread, sent through the shared-memory pipes or with
 * `postMessage`.
 */
import type { AcceptedSocket, Certificates, IoPath } from '#node/io/transport.ts';
import type { ClientAuth } from '#node/net/client-streams.ts';

// In both directions: bytes from or for a client.
export const BYTES = 0;

// From the I/O thread.
/** A client has connected. The payload is {@link Opened} as JSON. */
export const OPENED = 1;
/** The client has finished sending. */
export const ENDED = 2;
/** The kernel has accepted all bytes that were sent before {@link ASK}. */
export const TAKEN = 3;
/** The last message of a connection. */
export const CLOSED = 4;
/** A socket has closed, whether or not it completed its handshake. This message refers to no connection. */
export const GONE = 5;

// From the command thread. Each takes effect after the bytes that were sent before it.
export const ASK = 6;
export const PAUSE = 7;
export const RESUME = 8;
export const FINISH = 9;
export const CLOSE = 10;
export const DESTROY = 11;
/** The payload is the size for `Stream.limitBuffers` as text. */
export const LIMIT = 12;

export interface Opened {
  readonly remoteAddress: string;
  readonly localAddress: string;
  readonly serverName: string;
  readonly fd: number;
}

/** The `workerData` of an I/O thread. */
export interface IoThreadData {
  readonly toCommand: SharedArrayBuffer;
  readonly fromCommand: SharedArrayBuffer;
  /** Its only element counts the posted sockets for which the thread has become responsible. */
  readonly claimed: Int32Array<SharedArrayBuffer>;
  readonly ioPath: IoPath;
  /** Null for plaintext. */
  readonly tls: Certificates | null;
  readonly clientAuth: ClientAuth;
  readonly handshakeTimeoutMs: number;
  readonly closeTimeoutMs: number;
}

/** Wakes the other thread so that it checks its pipe. */
export const WAKE = 0;

/** The messages, other than {@link WAKE}, that are posted to an I/O thread. */
export type ToIoThread =
  | { readonly socket: AcceptedSocket; readonly keepAliveSeconds: number }
  | { readonly use: Certificates };
