/**
 * The interface through which commands read and change the state of their connection. `#node/session` implements it.
 */

import type { User } from '#protocol/acl/users.ts';
import type { Subscribed, SubscriptionKind } from '#engine/pubsub/subscriptions.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import type { BlockedCommand } from './blocked-command.ts';
import type { TrackingMode, TrackingState } from './connection/tracking-mode.ts';
import type { CommandLimits } from './memory-limits.ts';

export type ReplyMode = 'on' | 'off' | 'skip';

export interface SessionPort {
  /** CLIENT ID: increasing, and unique for the life of the process. */
  readonly id: number;
  readonly protocol: 2 | 3;
  /** The name that the client sent with CLIENT SETINFO LIB-NAME; '' if none. */
  readonly libraryName: string;
  /** The memory that one command may use. */
  readonly limits: CommandLimits;
  /** Name of the authenticated user, or '' before authentication. */
  readonly userName: string;
  /** The user whose permissions the connection has. */
  readonly user: User;
  /**
   * True if commands are rejected until AUTH: the connection has not authenticated, and the default user requires it.
   */
  readonly authRequired: boolean;
  readonly clientName: string;
  /** The listener that accepted the connection (see `ClientConnection.listener`). */
  readonly listener: string;
  readonly remoteAddress: string;
  readonly localAddress: string;
  /** The index of the database chosen with SELECT. */
  readonly database: number;
  /** READONLY was sent, so a replica may serve reads. */
  readonly readOnly: boolean;
  readonly inTransaction: boolean;
  /** True if the command may {@link block}, which it may not inside EXEC or a script. */
  readonly mayBlock: boolean;
  /** The batch that has this connection's latest effects (see `NodePort.holds`), or 0 before its first write. */
  readonly lastWrite: number;

  readonly subscribed: Subscribed;
  /** True for a subscribed RESP2 connection. Messages look like replies there, so only a few commands are allowed. */
  readonly inSubscribedMode: boolean;
  subscribe(kind: SubscriptionKind, name: string): void;
  unsubscribe(kind: SubscriptionKind, name: string): void;
  /** Sends the running command's reply regardless of CLIENT REPLY. */
  answerAlways(): void;
  /**
   * Orders pushes around the running command's reply: earlier pushes are sent before it and later ones after it. A
   * command that turns pushes on or off, or changes their format, must call this before it writes a reply.
   */
  orderPushes(): void;
  /** CLIENT TRACKING; null when it is off. */
  readonly tracking: TrackingState | null;
  track(mode: TrackingMode | null): void;
  /** CLIENT CACHING. */
  setCaching(): void;
  /** MONITOR was sent. */
  readonly monitoring: boolean;
  monitor(): void;
  setProtocol(protocol: 2 | 3): void;
  setClientName(name: string): void;
  /** The shard time in microseconds since the Unix epoch. It does not advance within a script or a transaction. */
  timeMicros(): number;
  setLibrary(attribute: 'lib-name' | 'lib-ver', value: string): void;
  select(database: number): void;
  setReadOnly(on: boolean): void;
  setReplyMode(mode: ReplyMode): void;
  setNoEvict(on: boolean): void;
  setNoTouch(on: boolean): void;
  /** Authenticates as `userName`. Returns false if the user or password is wrong or the user is disabled. */
  authenticate(userName: string, password: Uint8Array): boolean;
  /** Records in ACL LOG and the audit trail that access to the object in this argument was denied. */
  logDenied(
    reason: 'key',
    command: { readonly fullName: string },
    args: Arguments,
    argument: number,
  ): void;
  /** RESET: restores the state of a new connection. */
  reset(): void;
  /** QUIT: closes the connection after the earlier replies are sent. */
  closeAfterReply(): void;
  /** One line of CLIENT LIST, without the newline. */
  describe(): string;

  /**
   * Blocks the running command, which must have {@link mayBlock} and must not have written a reply. `command` writes
   * the reply later, at the latest after `timeoutMs` (0 means no timeout). The connection runs nothing else until then.
   */
  block(command: BlockedCommand, timeoutMs: number): void;

  beginTransaction(): void;
  discardTransaction(): void;
  /** Memory of the watched keys, in bytes. */
  readonly watchBytes: number;
  /** Watches the key bytes[start, end). */
  watch(bytes: Uint8Array, start: number, end: number): void;
  /** False if the watched keys of all connections take too much of the client memory. */
  readonly mayWatchMany: boolean;
  /** Releases the watched keys, and makes the next EXEC abort. */
  abortWatch(): void;
  unwatch(): void;
}
