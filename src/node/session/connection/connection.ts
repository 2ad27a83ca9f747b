/**
 * Defines the interface through which a session uses an accepted client connection. The network layer implements it.
 */
import type { SharedBytes } from '#base/bytes.ts';

/** The listener for clients outside Kubernetes. They must authenticate with a password, whatever the ACL allows. */
export const EXTERNAL_LISTENER = 'external';

export interface ClientConnection {
  /** Unique for the life of the process, rising from 1. */
  readonly id: number;
  /** `address:port` of the client. */
  readonly remoteAddress: string;
  readonly localAddress: string;
  readonly tls: boolean;
  /** The memory of the idle connection with its session; absent if it has no socket. */
  readonly fixedBytes?: number;
  /** The host name that the client sent in its TLS handshake (SNI); absent or '' if it sent none. */
  readonly serverName?: string;
  /** The file descriptor, if the connection has one. */
  readonly fd?: number;
  /** The listener that accepted the connection. Redirects and CLUSTER replies use that listener's endpoints. */
  readonly listener: string;
  /**
   * Sends bytes[start, end), which the caller may change afterwards. For speed, call it at most once per event-loop
   * iteration.
   */
  send(bytes: Uint8Array, start: number, end: number): void;
  /** As {@link send}, but takes over the array's whole buffer instead of copying it. Absent if it cannot. */
  give?(bytes: Uint8Array<ArrayBuffer>): void;
  /** As {@link send}, for bytes that other connections send too. Absent if it would copy them anyway. */
  share?(shared: SharedBytes): void;
  /** True if the client has closed, even if no event has reported that yet. Absent if only events report it. */
  hasPeerClosed?(): boolean;
  /** Bytes sent here and not yet taken by the kernel. */
  readonly bufferedBytes: number;
  /** The memory of those bytes and of undelivered input; absent if it equals {@link bufferedBytes}. */
  readonly memoryBytes?: number;
  /** Closes after everything queued has been sent. */
  close(): void;
  /** Closes at once. */
  destroy(): void;
  /** Stops and restarts reading from the socket (TCP pushes back on the client). */
  pause(): void;
  resume(): void;
}

/** Memory of the output that the kernel has not taken yet, in bytes. */
export function unsentMemory(connection: ClientConnection): number {
  return connection.memoryBytes ?? connection.bufferedBytes;
}
