/**
 * Defines the interfaces through which sessions use their shard, which this module calls the host. Each file of the
 * module picks the properties and methods that it needs. The shard implements all of them.
 *
 * One command, or one EXEC with all its commands, is one execution unit. The order of calls for it is:
 * `route` (repeated if the command has to wait) → `beginUnit` → the commands run on `keyspace` →
 * `endUnit(awaitedBatch)`.
 *
 * The host must not start a new batch between `beginUnit` and `endUnit`, so that the unit's effects are committed
 * atomically (rule W4 in docs/internals/write-path.md). A command that does not touch the keyspace needs no unit. Its
 * reply waits for the connection's earlier pending replies and, for some commands, for the connection's own writes.
 *
 * A session calls `awaitTurn` after it has consumed its input. At the end of that event-loop iteration, the host sends
 * the replies that no longer have to wait.
 */
import type { Clock } from '#base/clock.ts';
import type { AclLog } from '#protocol/acl/log.ts';
import type { UserTable } from '#protocol/acl/users.ts';
import type { BlockedCommand } from '#engine/commands/blocked-command.ts';
import type { CommandEntry } from '#engine/commands/command-index.ts';
import type { CommandLimits } from '#engine/commands/memory-limits.ts';
import type { NodePort } from '#engine/commands/node-port.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import type { ReplyWriter } from '#protocol/resp/reply.ts';
import type { SearchService } from '#engine/search/distributed/service.ts';
import type { ClientMemory } from './connection/client-memory.ts';
import type { Logins } from './connection/logins.ts';
import type { PushLimits } from './push/push-queue.ts';
import type { CommandStatistics } from './statistics.ts';
import type { Waits } from './connection/waits.ts';

/** The platform functions that scripts need. */
export interface LuaParts {
  /** lua.wasm, compiled on first use; null if it is unavailable. */
  readonly program: WebAssembly.Module | null;
  /** 40 lower-case hexadecimal digits. */
  sha1(bytes: Uint8Array): string;
  /** redis.log; `level` is 0 (debug) to 3 (warning). */
  log(level: number, text: string): void;
  /** Nothing else frees the memory of an interpreter that was discarded. */
  collectGarbage(): void;
}

/**
 * Writes are refused. The error is treated like a rejection by Redis' `processCommand`, so EXEC reports it as
 * EXECABORT.
 */
export interface Denial {
  readonly kind: 'denied';
  readonly line: string;
}

/** The reason why a command cannot run on this member now. Hosts reuse these objects. */
export type Refusal =
  /** Redis' `MOVED slot endpoint`; `endpoint` is `host:port` for the listener that accepted the client. */
  | { readonly kind: 'moved'; readonly endpoint: string }
  /** An error line without the leading `-` and the line ending, such as `CLUSTERDOWN …`. */
  | { readonly kind: 'error'; readonly line: string }
  | Denial
  /**
   * No member can run the command now. The connection closes after the earlier replies, without a reply to this one.
   */
  | { readonly kind: 'close' }
  /** The session keeps the command and retries it when `Session.resume` is called. */
  | { readonly kind: 'park' };

export interface SessionLimits extends Pick<CommandLimits, 'bulkBytes' | 'queryBufferBytes'> {
  /** The two limits come from the memory budget, so a larger request gets an error and its connection stays open. */
  readonly skipsLargeRequests?: boolean;
  /** The maximum size of an incomplete request before authentication. */
  readonly unauthenticatedQueryBufferBytes: number;
  /** A session stops reading when its pending and unsent replies exceed this many bytes (W9). */
  readonly pendingReplyBytes: number;
  readonly pushes: PushLimits;
  /** A connection is closed when its unsent replies reach this many bytes; infinite for no limit. */
  readonly maxUnreadBytes: number;
  /** The memory limit for all subscriptions together. */
  readonly subscriptionBytes: number;
  /** A script is terminated if it runs this long at a point where it cannot be paused. */
  readonly scriptStallMs: number;
}

/** The part of a session that {@link WriteRules.admitWrite} updates. */
export interface Writing {
  acknowledges: boolean;
}

/** The questions that sessions ask the shard's write gate. */
export interface WriteRules {
  /** A paused script has its unit open. Nothing else may touch the keyspace, and the open batch must not close. */
  readonly isLocked: boolean;
  /** The mode of the current CLIENT PAUSE; null if there is none. */
  readonly pauseMode: 'write' | 'all' | null;
  /** Whether this writer may change the keyspace or the stored scripts now. */
  allows(writer: 'blockedCommands' | 'scriptFlush' | 'scriptLoad'): boolean;
  /** Returns null if the session may run a write command now. */
  admitWrite(session: Writing): Denial | null;
  /** Whether writes to this slot, or to all keys (-1), must wait for a slot migration. A script cannot wait. */
  holdsWrites(slot: number): boolean;
  /**
   * Returns the error for commands with the flag `denyoom`, if the disks are at their reserve or memory is full and no
   * key can be evicted. Call it only before a command that may need memory, because it evicts keys.
   */
  findShortage(): string | null;
}

/** The shard's data, settings and counters. */
export interface ShardState {
  readonly keyspace: Keyspace;
  readonly node: NodePort;
  /** False in standalone mode, in which commands have no slot and can combine any keys. */
  readonly clusterMode: boolean;
  readonly clock: Clock;
  /** The approximate monotonic time, in milliseconds, cached for this event-loop iteration. */
  readonly turnMs: number;
  /**
   * The shared buffer for replies that can be sent at the end of this iteration. The host clears it after it sends
   * them.
   */
  readonly replies: ReplyWriter;
  readonly clientMemory: ClientMemory;
  readonly lua: LuaParts;
  readonly limits: SessionLimits & CommandLimits;
  readonly statistics: CommandStatistics;
  readonly aclLog: AclLog;
  readonly logins: Logins;
  readonly waits: Waits;
  readonly search: SearchService;
  /** Replaced as a whole when a SETTINGS entry is applied; then `Session.usersChanged` of every session is called. */
  readonly users: UserTable;
  /**
   * False until the member has recovered. Until then, commands without the `loading` flag get `LOADING`. While
   * `users.revision` is 0 (no settings yet), all commands do.
   */
  readonly loaded: boolean;
  readonly gate: WriteRules;
  /** A limit of rule W9 is reached: sessions stop consuming input until `Session.resume` is called. */
  readonly overloaded: boolean;
  /** The highest format level that a command's effects may require. */
  readonly formatLevel: number;
  /** The number of the newest batch with effects, including the open batch if it is not empty. */
  readonly newestBatch: number;
  /** False with `durability: async`: replies wait for the lease alone (lifts W1 and W2). */
  readonly waitsForCommit: boolean;
  /** Reports that a client wants replica reads (READONLY). */
  replicaRead(): void;
  /** Reports that an HTTP request from `address`, probably a browser, was rejected and its connection closed. */
  webRequestRefused(address: string): void;
}

/** Decides where and when a command of session `S` may run. */
export interface Router<S> {
  /**
   * Returns null if a command that reads (or, if `write`, changes) `slot` may run on this member now. `slot` is -1 for
   * a command that touches the keyspace without naming keys (DBSIZE, FLUSHALL), and for all commands in standalone
   * mode.
   */
  route(slot: number, write: boolean, session: S, entry: CommandEntry): Refusal | null;
  /**
   * In standalone mode, routes a command that may need the primary. Returns null if it runs on this member. After
   * `park`, the host either proxies the connection to the primary (`Session.leave`) or retries the command.
   */
  routeToPrimary(session: S, entry: CommandEntry): Refusal | null;
  /** Whether this shard owns a slot that a command reached without naming it in its keys. */
  owns(slot: number): boolean;
}

/** Keeps the effects of an execution unit in one batch. */
export interface UnitBoundaries {
  /** Sets the keyspace's time to the current shard time. Otherwise it is set once per event-loop iteration. */
  refreshTime(): void;
  /** Starts a unit: calls `keyspace.beginCommand()` with the time of this event-loop iteration. */
  beginUnit(): void;
  /**
   * Ends the unit, after which the host may close the batch. `awaitedBatch` is the newest batch that the reply depends
   * on, or 0 if it depends only on the lease.
   */
  endUnit(awaitedBatch: number): void;
  /**
   * Reports that a long-running script was paused. The host must call `runner.resumeScript` in each event-loop
   * iteration until the script ends, and `runner.abandonScript` before a step-down.
   */
  scriptPaused(): void;
  /**
   * The keyspace has changes that are not in the recorded effects and cannot be undone. No reply may be sent and no
   * other unit may start until the host has reloaded the keyspace from the log.
   */
  reloadKeyspace(): void;
}

/** Calls sessions of type `S` back later. */
export interface Scheduler<S> {
  /**
   * Whether commands blocked on keys may be retried now. If some were deferred, because this was false or there were
   * too many, the host calls `runner.waker.serve` at the end of an event-loop iteration.
   */
  readonly servesWaiting: boolean;
  /** The open batch closes when its unit ends. Blocked commands must not add to it, so they need another unit. */
  readonly isBatchFull: boolean;
  /** Counts the reply of a woken command as pending, because one write can cause any number of those (W9). */
  countWokenReply(bytes: number): void;
  /**
   * Schedules the session's `release` for the end of this event-loop iteration. After that call, the session has
   * nothing in `replies`.
   */
  awaitTurn(session: S): void;
  /**
   * Registers a blocked command. The host calls `runner.waker.wake` when the awaited replicas may have the write and at
   * the deadline, or ends the command with `runner.waker.unblock`. The waker itself handles key changes.
   */
  awaitWake(session: S, command: BlockedCommand): void;
  /** Cancels {@link awaitWake}. */
  awaitNoWake(session: S): void;
  /** Schedules the session's `resume` for a later iteration, after the session had stopped at its own limit. */
  resumeLater(session: S): void;
  /** Called once when the connection ends for any reason. The host drops the session. */
  ended(session: S): void;
}
