/** Declares the network layer's interface to a client connection, independent of which thread owns the socket. */
import type { ClientConnection, ClientHandler } from '#node/shard/ports.ts';

export interface HeldConnection extends ClientConnection {
  /** The memberId of the member that proxies this client, or null for a direct connection. */
  readonly proxiedBy: string | null;
  /** Resolves after the socket has closed and the handler has been notified. */
  readonly gone: Promise<void>;
  /** True once the client has finished sending. */
  readonly hasEnded: boolean;
  /** Starts reading. Call it only once. `onGone` is called before the handler's `closed`. */
  begin(handler: ClientHandler, onGone: () => void): void;
  /** Replaces the handler. `onDismissed` is called when the listener closes, and must then close this connection. */
  follow(handler: ClientHandler, onDismissed: () => void): void;
  /** Half-closes the connection: sending ends, but input is still received. */
  finish(): void;
  /** See `Stream.limitBuffers`. */
  limitBuffers(bytes: number): void;
  /** Called when the listener closes. */
  dismiss(): void;
}

/** Narrows a connection that the shard passes back to the network layer's type. */
export function isHeld(connection: ClientConnection): connection is HeldConnection {
  return 'follow' in connection;
}
