/**
 * Declares the functions and events of the native I/O module (`c/`). A handle names a socket until it is closed, and
 * calls with the handle of a closed socket are ignored. A negative result is an errno value, unless stated otherwise.
 */
import { getSystemErrorMessage, getSystemErrorName } from 'node:util';
import type { Endpoint } from '#node/io/transport.ts';

/** An event is four integers: one of these kinds, a handle, `start` and `end`. */
export const EVENT = {
  /** input[start, end) arrived. */
  data: 0,
  /** An outgoing connection is established, or a TLS handshake is complete. */
  connected: 1,
  /** A socket that blocked a write accepts output again. */
  writable: 2,
  ended: 3,
  /** The socket's last event. It must still be closed. */
  failed: 4,
  /** A listening socket has a connection. */
  acceptable: 5,
  /** `writeFile` has finished. `start` is the number of bytes written, or a negative errno value. */
  written: 6,
} as const;

/** Results of `write` and `finish`. */
export const ALL_SENT = -1;
export const SOCKET_FAILED = -2;

/** The most bytes that one system call reads. */
export const READ_BYTES = 64 * 1024;
/** The low bits of a handle are the socket's descriptor. */
export const DESCRIPTOR_MASK = (1 << 20) - 1;

/** An OpenSSL context. It is freed when neither JavaScript nor a socket refers to it. */
export interface TlsContext {
  readonly isTlsContext: never;
}

export interface Binding {
  /** Call it once, first. `isLast` marks the last call of an event-loop iteration. */
  start(
    input: Uint8Array,
    events: Int32Array,
    onEvents: (count: number, isLast: boolean) => void,
  ): void;
  /** The first three arguments are PEM, and the last two are OpenSSL constants. Throws if they are unusable. */
  newContext(
    chain: Uint8Array,
    key: Uint8Array,
    trusted: Uint8Array,
    listsTrusted: boolean,
    tls12Ciphers: string,
    tls13Suites: string,
    minVersion: number,
    verifyMode: number,
  ): TlsContext;
  /** Returns a handle. */
  listen(
    ip: string,
    port: number,
    backlog: number,
    reusePort: boolean,
    segmentBytes: number,
  ): number;
  /** Returns a descriptor, which any thread can pass to `adopt` or `discard`. */
  accept(handle: number): number;
  discard(fd: number): void;
  /** Returns a handle, or closes `fd` and fails. `readBudget` is the number of reads in one iteration. */
  adopt(fd: number, context: TlsContext | null, readBudget: number): number;
  /** Returns a handle. */
  connect(ip: string, port: number, context: TlsContext | null, readBudget: number): number;
  keepAlive(handle: number, seconds: number): void;
  /** See `Stream.limitBuffers`. */
  limitBuffers(handle: number, bytes: number): void;
  /**
   * Returns ALL_SENT, SOCKET_FAILED, or, if the socket is blocked, the index of the first byte that must be offered
   * again after the `writable` event. That index can be `end`, because the module keeps bytes that it has encrypted.
   */
  write(handle: number, bytes: Uint8Array, start: number, end: number): number;
  /** Ends the output. Returns ALL_SENT, SOCKET_FAILED, or 0 if it must be called again after the `writable` event. */
  finish(handle: number): number;
  /** The size of the encrypted bytes that the module keeps for a blocked socket. */
  unsentBytes(handle: number): number;
  /** Returns 1 if the peer has finished sending or the socket is unusable, and otherwise 0. */
  hasPeerClosed(handle: number): number;
  /** The same for a socket of any thread. */
  hasPeerClosedDescriptor(fd: number): number;
  setPaused(handle: number, isPaused: boolean): void;
  close(handle: number): void;
  /** Returns OpenSSL's reason or a negative errno value. */
  failure(handle: number): string | number;
  endpoint(handle: number, isPeer: boolean): Endpoint | undefined;
  serverName(handle: number): string;
  /** DER. */
  peerCertificate(handle: number): Buffer | undefined;
  /** Starts the thread for `writeFile`, unless it runs. Returns 0. */
  startWriter(): number;
  /** Starts writing bytes[0, length), which must stay referenced until `written`. Returns 0. */
  writeFile(fd: number, bytes: Uint8Array, length: number, position: number): number;
  /** Sets O_DIRECT on an open file. Returns 0. */
  makeDirect(fd: number): number;
  /** Returns the address of bytes[0] modulo `alignment`. */
  misalignment(bytes: Uint8Array, alignment: number): number;
  /** Returns zlib's CRC-32 of bytes[start, end). */
  readonly crc32: (bytes: Uint8Array, start: number, end: number, seed: number) => number;
  /** Returns the free pages of the C heap to the kernel, which takes about 10 ms for each 100 MiB. */
  trimHeap(): void;
}

/** Returns an error like Node's for a negative errno value. */
export function systemError(errno: number, syscall: string, detail = ''): NodeJS.ErrnoException {
  const code = getSystemErrorName(errno);
  const message = `${syscall} ${code}: ${getSystemErrorMessage(errno)} ${detail}`.trimEnd();
  return Object.assign(new Error(message), { code, errno, syscall });
}
