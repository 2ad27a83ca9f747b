/**
 * The interfaces through which sessions use their shard. Each part of this module picks the members that it needs.
 * The shard implements all of them, and so does `testing/host.ts`.
 *
 * The order of calls for one command (or one EXEC, which is one unit, rule W4):
 * `route`* → `beginUnit` → the commands run on `keyspace` → `endUnit(awaitedBatch)`. Between `beginUnit` and
 * `endUnit` the host must not close the open batch: everything recorded there is one unit. Commands that
 * never reach the keyspace are not announced: their replies leave at once (rule W1), behind what is withheld.
 * When a session has consumed its input it calls `awaitTurn`; at the end of the turn the host lets go what may.
 */
import type { Clock } from '#base/clock.ts';
import type { AclLog } from '#node/acl/log.ts';
import type { UserTable } from '#node/acl/users.ts';
import type { BlockedCommand } from '#node/commands/blocked-command.ts';
import type { CommandEntry } from '#node/commands/command-index.ts';
import type { CommandLimits } from '#node/commands/memory-limits.ts';
import type { NodePort } from '#node/commands/node-port.ts';
import type { Keyspace } from '#node/keyspace/keyspace.ts';
import type { ReplyWriter } from '#node/resp/reply.ts';
import type { ClientMemory } from './connection/client-memory.ts';
import type { PushLimits } from './push/push-queue.ts';
import type { CommandStatistics } from './statistics.ts';

/** What scripts need of the shell. */
export interface LuaParts {
  /** lua.wasm, compiled when it is first asked for; null where there is none. */
  readonly program: WebAssembly.Module | null;
  /** 40 lower-case hexadecimal digits. */
  sha1(bytes: Uint8Array): string;
  /** redis.log; `level` is 0 (debug) to 3 (warning). */
  log(level: number, text: string): void;
  /** Nothing else frees the memory of an interpreter that was discarded. */
  collectGarbage(): void;
}

/** Why a command cannot run here now. Hosts keep these objects and hand out the same ones again. */
export type Refusal =
  /** Redis' `MOVED slot endpoint`; `endpoint` is `host:port` for the listener that the client came by. */
  | { readonly kind: 'moved'; readonly endpoint: string }
  /** Not here or not now: an error line, without the leading `-` and the line end: `CLUSTERDOWN …`. */
  | { readonly kind: 'error'; readonly line: string }
  /** No writes here: an error line as Redis' `processCommand` refuses by, so that EXEC answers EXECABORT with it. */
  | { readonly kind: 'denied'; readonly line: string }
  /** Nowhere now: the connection ends without an answer, behind the replies to what came before. */
  | { readonly kind: 'close' }
  /** Run it later: the session keeps the command and goes on with it when `Session.resume` is called. */
  | { readonly kind: 'park' };

export interface SessionLimits extends Pick<CommandLimits, 'bulkBytes' | 'queryBufferBytes'> {
  /** Most bytes of one unfinished request before authentication. */
  readonly unauthenticatedQueryBufferBytes: number;
  /** Withheld and unsent reply bytes of one connection above which its session stops reading (rule W9). */
  readonly withheldReplyBytes: number;
  readonly pushes: PushLimits;
  /** Bytes of replies that have not left at which the connection is cut off; infinite for never. */
  readonly mostUnreadBytes: number;
  /** What all subscriptions together may take. */
  readonly subscriptionBytes: number;
  /** A script that runs this long where it cannot be paused is ended. */
  readonly scriptStallMs: number;
}

/** The shard's data, settings and counters. */
export interface ShardState {
  readonly keyspace: Keyspace;
  readonly node: NodePort;
  /** False: clients see a plain Redis. No command has a slot, so any keys go together. */
  readonly clusterMode: boolean;
  readonly clock: Clock;
  /** Monotonic time of this turn, in milliseconds: for what need not be exact. */
  readonly turnMs: number;
  /** Where sessions write what may leave when this turn ends; the host clears it when it has released them. */
  readonly replies: ReplyWriter;
  readonly clientMemory: ClientMemory;
  readonly lua: LuaParts;
  readonly limits: SessionLimits & CommandLimits;
  readonly statistics: CommandStatistics;
  readonly aclLog: AclLog;
  /** Replaced as a whole when a SETTINGS entry is applied; then `Session.usersChanged` of every session is called. */
  readonly users: UserTable;
  /**
   * False until the member has recovered: everything without the `loading` flag is answered `LOADING`. While
   * `users.revision` is 0 (no settings yet) everything is.
   */
  readonly loaded: boolean;
  /**
   * True when `maxmemory` is reached, and no key may be evicted, or the disk is at its soft limit: commands with
   * `denyoom` are refused. Asked before each of these alone, as asking evicts.
   */
  readonly outOfMemory: boolean;
  /** Of the two, it is the disk: the text of the refusal says so. */
  readonly diskFull: boolean;
  /** A limit of rule W9 is reached: sessions stop consuming input until `Session.resume` is called. */
  readonly overloaded: boolean;
  /** What commands may make must be of this format level at most. */
  readonly formatLevel: number;
  /** The newest index that has or will have effects (the open batch counts when it is not empty). */
  readonly newestBatch: number;
  /** False with `durability: async`: replies wait for the lease alone (lifts W1 and W2). */
  readonly waitsForCommit: boolean;
  /** A client is about to read here as at a replica (READONLY). */
  replicaRead(): void;
  /** A browser was made to send commands from `address`; its connection is closed. */
  webRequestRefused(address: string): void;
}

/** Decides where and when a command of session `S` may run. */
export interface Router<S> {
  /**
   * May a command that reads (or, if `write`, changes) `slot` run here now? `slot` is -1 for a command that
   * touches the keyspace without naming keys (DBSIZE, FLUSHALL), and for all without cluster mode. null means
   * yes. `readOnly` is the session's READONLY state; `entry` is for hosts that want to know more.
   */
  route(slot: number, write: boolean, session: S, entry: CommandEntry): Refusal | null;
  /**
   * Without cluster mode: a command that not any member may answer has come. Null: it runs here. `park`: its
   * connection is led to the primary, by `Session.leave`, or the command is asked for again.
   */
  leadOn(session: S, entry: CommandEntry): Refusal | null;
  /** Does a slot that a command has come by without naming it belong to this shard? */
  owns(slot: number): boolean;
  /** Writes to this slot, or to all keys (-1), have to wait until slots have moved; a script cannot. */
  holdsWrites(slot: number): boolean;
  /** Why a script of this connection may not write here now: an error; null when it may. */
  refusalOfWrite(session: S): string | null;
}

/** Keeps the effects of an execution unit in one batch. */
export interface UnitBoundaries {
  /** A unit starts: calls `keyspace.beginCommand()`, at this turn's time. */
  beginUnit(): void;
  /**
   * The unit ended. `awaitedBatch` is the highest index that its reply depends on, 0 when it depends on nothing but
   * the lease. The host may close the batch now.
   */
  endUnit(awaitedBatch: number): void;
  /**
   * A script takes long: its unit stays open, and nothing else may touch the keyspace, while `runner.scripts.paused`.
   * Call `runner.resumeScript` in each turn until it is over, and `runner.abandonScript` before a step-down.
   */
  scriptPaused(): void;
  /**
   * The keyspace has changes that are not in the recorded effects and cannot be undone. No reply may leave and no other
   * unit may start until the host has reloaded the keyspace from the log.
   */
  reloadKeyspace(): void;
}

/** Calls sessions of type `S` back later. */
export interface Scheduler<S> {
  /**
   * Commands that wait for keys may run now. When they may again, or there were many, the host calls
   * `runner.waker.serve` at the end of a turn.
   */
  readonly servesWaiting: boolean;
  /** Call the session's `release(index)` at the end of this turn, after which nothing of it is in `replies`. */
  awaitTurn(session: S): void;
  /**
   * The session's command is blocked: ask it by `runner.waker.wake` when the copies that it waits for may be there, and
   * at its deadline; or end it by `runner.waker.unblock`. The waker itself sees to those that wait for keys.
   */
  awaitWake(session: S, command: BlockedCommand): void;
  /** The session has answered: forget what {@link awaitWake} said. */
  awaitNoWake(session: S): void;
  /** Call the session's `resume` in a later turn: it had stopped at its own limit and may go on. */
  resumeLater(session: S): void;
  /** The connection is over, for whatever reason; called once. The host forgets the session. */
  ended(session: S): void;
}
