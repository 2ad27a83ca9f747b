/** One client's connection as this shell has it, whichever thread has the socket. */
import type { ClientConnection, ClientHandler } from '#node/shard/ports.ts';

export interface HeldConnection extends ClientConnection {
  /** memberId of the member that passes the client on; null: he is at the other end himself. */
  readonly passedOnBy: string | null;
  /** Resolves when the socket is closed and the handler has been told. */
  readonly gone: Promise<void>;
  /** The client will send no more. */
  readonly hasEnded: boolean;
  /** Starts reading; to be called once. `onGone` is called before the handler hears that it is closed. */
  begin(handler: ClientHandler, onGone: () => void): void;
  /**
   * From now on another handler hears of it, and the former no more. `onDismissed` is called when the listener closes,
   * and then closes this connection.
   */
  follow(handler: ClientHandler, onDismissed: () => void): void;
  /** Says that nothing more will be sent; what comes is still taken. */
  finish(): void;
  /** The listener closes. */
  dismiss(): void;
}

/** The shard gives back what it was given, by the type that it knows. */
export function isHeld(connection: ClientConnection): connection is HeldConnection {
  return 'follow' in connection;
}
