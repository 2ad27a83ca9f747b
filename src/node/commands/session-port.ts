/** What commands may read of, and do to, the connection that they run on; implemented by `#node/session`. */

import type { User } from '#node/acl/users.ts';
import type { Subscribed, SubscriptionKind } from '#node/pubsub/subscriptions.ts';
import type { BlockedCommand } from './blocked-command.ts';
import type { TrackingMode, TrackingState } from './connection/tracking-mode.ts';
import type { CommandLimits } from './memory-limits.ts';

export type ReplyMode = 'on' | 'off' | 'skip';

export interface SessionPort {
  /** CLIENT ID: unique for the life of the process, rising. */
  readonly id: number;
  readonly protocol: 2 | 3;
  /** The memory that one command may use. */
  readonly limits: CommandLimits;
  /** Name of the authenticated user, or '' before authentication. */
  readonly userName: string;
  /** The user whose rights the connection has. */
  readonly user: User;
  /** Commands are refused until AUTH: the connection has not authenticated, and the default user is not open. */
  readonly authRequired: boolean;
  readonly clientName: string;
  /** The listener it came by (see `ClientConnection.listener`). */
  readonly listener: string;
  readonly remoteAddress: string;
  readonly localAddress: string;
  /** SELECT: the number of the database that commands are about. */
  readonly database: number;
  /** READONLY was sent: a replica may answer reads. */
  readonly readOnly: boolean;
  readonly inTransaction: boolean;
  /** A command may {@link block}: it is no part of an EXEC or a script. */
  readonly mayBlock: boolean;
  /** The batch with the last effects of this connection's commands (see `NodePort.holds`); 0 before the first. */
  readonly lastWrite: number;

  readonly subscribed: Subscribed;
  /** It is subscribed to something and speaks RESP2, where a message looks like a reply: few commands are allowed. */
  readonly inSubscribedMode: boolean;
  subscribe(kind: SubscriptionKind, name: string): void;
  unsubscribe(kind: SubscriptionKind, name: string): void;
  /** What the running command answers is sent whatever CLIENT REPLY says. */
  answerAlways(): void;
  /**
   * The running command turns pushes to this connection on or off, or changes how they look: those of before leave
   * before its reply, later ones after it. Call it before anything is answered.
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
  setLibrary(attribute: 'lib-name' | 'lib-ver', value: string): void;
  select(database: number): void;
  setReadOnly(on: boolean): void;
  setReplyMode(mode: ReplyMode): void;
  setNoEvict(on: boolean): void;
  setNoTouch(on: boolean): void;
  /** Tries to become `userName`; false when user or password is wrong or the user is off. */
  authenticate(userName: string, password: Uint8Array): boolean;
  /** RESET: back to the state of a new connection. */
  reset(): void;
  /** QUIT: closes when the replies before it have left. */
  closeAfterReply(): void;
  /** One line of CLIENT LIST, without the newline. */
  describe(): string;

  /**
   * The command that runs, and {@link mayBlock}, has written no reply: `command` will, at the latest when `timeoutMs`
   * (0: never) have passed. Nothing else of this connection runs until then.
   */
  block(command: BlockedCommand, timeoutMs: number): void;

  beginTransaction(): void;
  discardTransaction(): void;
  /** Memory of the watched keys, in bytes. */
  readonly watchBytes: number;
  /** WATCH of bytes[start, end). */
  watch(bytes: Uint8Array, start: number, end: number): void;
  unwatch(): void;
}
