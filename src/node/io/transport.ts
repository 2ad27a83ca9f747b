/**
 * Declares the member's interface to TCP and TLS. `native/` implements it with the native I/O module, and `portable/`
 * with Node's public API. transport.test.ts is the contract that both must satisfy.
 *
 * A transport moves bytes and verifies certificate chains. Its callers decide about identities, limits and protocols.
 * Each thread has its own transport.
 */
import type { Socket } from 'node:net';
import type { SharedBytes } from '#base/bytes.ts';

export type IoPath = 'native' | 'portable';

export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

/** PEM texts, as in a Kubernetes TLS Secret. */
export interface Certificates {
  readonly cert: Uint8Array;
  readonly key: Uint8Array;
  /** The CA certificates for verifying peers. If it is null, Node's default CAs apply. */
  readonly ca: Uint8Array | null;
}

export interface TlsSettings {
  readonly certificates: Certificates;
  readonly minVersion: 'TLSv1.2' | 'TLSv1.3';
  /** Whether the peer is asked for a certificate. One that it presents must be valid. A dialer always requires one. */
  readonly peerCertificate: 'none' | 'optional' | 'required';
}

export interface StreamSettings {
  /** Null for plaintext. */
  readonly tls: TlsSettings | null;
  /** The longest time for connecting and for the TLS handshake. */
  readonly timeoutMs: number;
  /** The most that the native transport reads from one stream in an event-loop iteration. */
  readonly readBudgetBytes: number;
}

/** Receives the events of a stream. No event is delivered from within a method of the stream. */
export interface StreamHandler {
  /** bytes[start, end) arrived. They are valid only during the call, and `bytes` is never a Buffer. */
  data(bytes: Uint8Array, start: number, end: number): void;
  /** `pendingBytes` has become 0. This is guaranteed only if it had reached 64 KiB. */
  drained(): void;
  /** The peer has finished sending. The stream can still be written. */
  ended(): void;
  /** The last event, which occurs exactly once. `error` is null unless the connection failed. */
  closed(error: Error | null): void;
}

/** An established connection. It closes by itself when both sides have finished sending. */
export interface Stream {
  /** Set it in the callback that receives the stream. It can be replaced at any time. */
  handler: StreamHandler;
  /** The socket's descriptor, or -1 if the transport does not know it. */
  readonly fd: number;
  /** The host is `?` if the connection had already failed when it was opened. */
  readonly remote: Endpoint;
  readonly local: Endpoint;
  /** The name that a TLS client sent (SNI), or ''. */
  readonly serverName: string;
  /** The subject alternative names of the peer's certificate, in Node's text form. */
  peerNames(): string | undefined;
  /**
   * True if the peer has finished sending or the stream has closed, even before the event. The native transport makes a
   * system call, and also sees a close behind input that it has not read.
   */
  hasPeerClosed(): boolean;
  /** Bytes that the kernel has not taken yet. */
  readonly pendingBytes: number;
  /** The memory that those bytes occupy, and any input that was read after `pause`. */
  readonly memoryBytes: number;
  /** Sends bytes[start, end), which the caller may change afterwards. Output after `end` or `destroy` is dropped. */
  write(bytes: Uint8Array, start: number, end: number): void;
  /** Sends an array that the caller does not use any more, and frees its buffer afterwards. */
  writeOwned(bytes: Uint8Array<ArrayBuffer>): void;
  /** Sends bytes that other streams send too. Only the native transport avoids a copy for each. */
  writeShared(shared: SharedBytes): void;
  /**
   * Sends bytes[0, length) without copying them. Returns true if the kernel took them at once. Otherwise they must not
   * change until `onSent` is called, which does not happen if the stream closes first.
   */
  lend(bytes: Uint8Array, length: number, onSent: () => void): boolean;
  /** Calls `onSent`, possibly at once, when the kernel has taken all output so far, unless the stream closes first. */
  afterSent(onSent: () => void): void;
  /** Stops reading. Bytes that were already read in this event-loop iteration may still be delivered. */
  pause(): void;
  resume(): void;
  /** Finishes sending after the pending bytes. Input is still received. */
  end(): void;
  /** Closes at once and discards the pending bytes. Only `closed` follows. */
  destroy(): void;
  setKeepAlive(seconds: number): void;
  /** Limits each of the socket's two kernel buffers; 0 lets the kernel size them. Absent if the stream cannot. */
  limitBuffers?(bytes: number): void;
}

/**
 * An accepted socket that has not been read. It can be posted to another thread that uses the same I/O path. Pass it to
 * exactly one call of `Acceptor.begin` or `Transport.reject`.
 */
export type AcceptedSocket = number | Socket;

/** Exactly one of these is called for each socket. */
export interface AcceptorEvents {
  ready(stream: Stream): void;
  /** The socket is closed. */
  failed(error: Error, remote: Endpoint): void;
}

/** Turns accepted sockets into streams. */
export interface Acceptor {
  begin(socket: AcceptedSocket): void;
  /** Replaces the certificates for future handshakes. */
  use(certificates: Certificates): void;
}

export interface Dialer {
  /**
   * Connects to an IP address, and calls `done` once, never synchronously. The `code` of an error starts with `ERR_TLS`
   * if the peer was reached but TLS failed.
   */
  dial(endpoint: Endpoint, done: (result: Stream | NodeJS.ErrnoException) => void): void;
  /** Replaces the certificates for future connections. */
  use(certificates: Certificates): void;
}

export interface ListenOptions extends Endpoint {
  readonly backlog: number;
  readonly reusePort: boolean;
  /** The largest TCP segment of accepted connections, on the native path. If it is 0 or absent, the network decides. */
  readonly segmentBytes?: number;
}

/** A listening socket. It accepts at most one connection in each event-loop iteration. */
export interface ListeningSocket extends Endpoint {
  close(): void;
}

export interface Transport {
  readonly path: IoPath;
  /** An empty host means all addresses, and port 0 any free port. Rejects with the system error. */
  listen(
    options: ListenOptions,
    accept: (socket: AcceptedSocket) => void,
  ): Promise<ListeningSocket>;
  reject(socket: AcceptedSocket): void;
  acceptor(settings: StreamSettings, events: AcceptorEvents): Acceptor;
  dialer(settings: StreamSettings): Dialer;
}

export const UNKNOWN_ENDPOINT: Endpoint = { host: '?', port: 0 };

/** The handler of a stream whose events do not matter. */
export const IGNORE_STREAM: StreamHandler = {
  data: () => undefined,
  drained: () => undefined,
  ended: () => undefined,
  closed: () => undefined,
};

export function timeoutError(): NodeJS.ErrnoException {
  return Object.assign(new Error('timed out'), { code: 'ETIMEDOUT' });
}
