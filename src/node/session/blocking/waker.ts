/**
 * Manages blocked commands, such as BLPOP and WAIT. It retries them when their condition may be met, and ends them on a
 * timeout or CLIENT UNBLOCK.
 *
 * A command blocked on a key is normally retried before the execution unit that changed the key ends. Its effects are
 * then in the same batch as the change that woke it, so both are committed together (rules W4 and W10 in
 * docs/internals/write-path.md). If that batch is full, they follow in the next one. If too many commands are waiting,
 * or the shard cannot serve them now, they are retried later. The reply of a retried command waits for the hazards of
 * its own keys, not for those of the command that woke it.
 */
import type { BlockedCommand, KeyChanges } from '#engine/commands/blocked-command.ts';
import type { CommandEntry } from '#engine/commands/command-index.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import type { KeyType } from '#storage/keyspace/keyspace.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { slotOf } from '#node/session/checks.ts';
import { LEAVES_AT_ONCE, WAITS_FOR_LEASE } from '#node/session/connection/pending-replies.ts';
import type { ExecutionUnit } from '#node/session/execution-unit.ts';
import type { Scheduler, ShardState, UnitBoundaries } from '#node/session/host.ts';
import type { ClientTracking } from '#node/session/push/client-tracking.ts';
import type { Pushes } from '#node/session/push/pushes.ts';
import { denialOf } from '#node/session/admission/rejections.ts';
import type { Session } from '#node/session/session.ts';
import { withStoredNames } from '#node/session/stored-names.ts';
import { WaitQueues } from './wait-queues.ts';

export interface WakerHost
  extends Pick<ShardState, 'clock' | 'keyspace' | 'statistics' | 'waitsForCommit'>,
    Pick<Scheduler<Session>, 'awaitNoWake' | 'awaitTurn' | 'awaitWake' | 'resumeLater'>,
    Pick<Scheduler<Session>, 'countWokenReply' | 'isBatchFull' | 'servesWaiting'>,
    Pick<UnitBoundaries, 'beginUnit' | 'endUnit' | 'refreshTime'> {
  readonly clientTracking: ClientTracking;
  readonly pushes: Pushes;
  owns(slot: number): boolean;
}

/** The part of the runner that retries blocked commands. */
interface WakerRunner extends CommandContext {
  readonly scripts: { readonly paused: boolean };
  switchTo(session: Session, args: Arguments): number;
  retry(session: Session, command: BlockedCommand, entry: CommandEntry): boolean;
  countIfError(entry: CommandEntry, from: number): void;
}

export class Waker {
  readonly #host: WakerHost;
  readonly #runner: WakerRunner;
  readonly #unit: ExecutionUnit;
  readonly #waitQueues: WaitQueues;
  readonly #interrupted = new Map<Session, string | null>();

  constructor(host: WakerHost, runner: WakerRunner, unit: ExecutionUnit) {
    this.#host = host;
    this.#runner = runner;
    this.#unit = unit;
    this.#waitQueues = new WaitQueues(host.keyspace, () => host.servesWaiting);
  }

  /** The number of keys that commands are blocked on. */
  get awaitedKeys(): number {
    return this.#waitQueues.keyCount;
  }

  /** The number of those keys whose deletion also ends a wait, as it does for XREADGROUP. */
  get awaitedDeletions(): number {
    return this.#waitQueues.countWakingOnDelete();
  }

  /** Registers the running command as blocked. Its connection runs nothing else until the command replies. */
  add(session: Session, entry: CommandEntry, command: BlockedCommand): void {
    session.blockedEntry = entry;
    session.keepBlockedArgs(this.#runner.args);
    session.input.wait();
    this.#host.statistics.blocked(entry.id);
    this.#host.awaitWake(session, command);
    if ('type' in command.awaits) {
      this.#waitQueues.add(session, command.awaits, this.#storedArgs(session, entry));
    } else if ('cancel' in command.awaits) {
      command.awaits.onDone = () => {
        if (session.blockedCommand === command) this.wake(session, this.#host.clock.monotonicMs());
      };
    }
  }

  /** After SWAPDB, blocked commands may refer to different keys. Requeues them and marks those keys as changed. */
  databasesSwapped(): void {
    for (const session of this.#waitQueues.sessions()) {
      const { blockedCommand: command, blockedEntry: entry } = session;
      if (command === null || entry === null || !('type' in command.awaits)) continue;
      this.#waitQueues.delete(session);
      this.#waitQueues.add(session, command.awaits, this.#storedArgs(session, entry));
    }
    this.#host.keyspace.awaitedMayHaveChanged();
  }

  /** Returns the arguments of a blocked command, with keys named as they are stored in the keyspace. */
  #storedArgs({ blockedArgs, database }: Session, entry: CommandEntry): Arguments {
    return withStoredNames(
      entry,
      blockedArgs,
      this.#host.keyspace.databaseMap.physicalDbOf(database),
    );
  }

  /** True if a key of the session's blocked command has changed, and its waiters have not all been retried. */
  isWoken(session: Session): boolean {
    const { keyspace } = this.#host;
    if (!keyspace.awaitedHaveChanged) return false;
    return this.#waitQueues.keysOf(session).some((key) => keyspace.hasAwaitedChanged(key));
  }

  /** Unregisters the blocked command of a session. */
  forget(session: Session): void {
    session.blockedJob?.cancel();
    this.#waitQueues.delete(session);
    this.#interrupted.delete(session);
    this.#host.awaitNoWake(session);
    session.unblocked();
  }

  /**
   * Retries a command that waits for replicas or a job, as its own unit; the attempt at its deadline is the last. A
   * command blocked on keys is retried when they change, so only its deadline is checked here. Returns true if the
   * command replied.
   */
  wake(session: Session, nowMs: number): boolean {
    const { blockedCommand: command, blockedEntry: entry } = session;
    if (command === null || entry === null) return true;
    const isDue = nowMs >= session.blockedUntilMs;
    const awaitsKeys = 'type' in command.awaits;
    if (awaitsKeys && !isDue) return false;
    const from = this.#begin(session, entry);
    if (awaitsKeys) this.#giveUp(session, command, entry, from);
    else this.#retry(session, command, entry, from, isDue);
    return this.#finish(session, entry, from, false);
  }

  /** Ends a blocked command with an error that does not depend on the keyspace. */
  unblock(session: Session, error: string): void {
    const { blockedEntry } = session;
    const from = this.#runner.switchTo(session, session.blockedArgs);
    this.#runner.reply.error(error);
    if (blockedEntry !== null) this.#count(blockedEntry, from);
    this.forget(session);
    session.output.finish(from, LEAVES_AT_ONCE);
    this.#scheduleResume(session);
  }

  /**
   * Implements CLIENT UNBLOCK. After the running command has replied, the session's blocked command ends with `error`,
   * or as if it had timed out. Returns false if the session is not blocked.
   */
  interrupt(session: Session, error: string | null): boolean {
    if (session.blockedCommand === null || this.#interrupted.has(session)) return false;
    this.#interrupted.set(session, error);
    return true;
  }

  /** Interrupted commands can be ended now. Each is a unit, so they wait for the end of a paused script. */
  get hasInterrupted(): boolean {
    return this.#interrupted.size > 0 && !this.#runner.scripts.paused;
  }

  /** @param within true if called inside a unit that is still open. */
  endInterrupted(within: boolean): void {
    for (const [session, error] of this.#interrupted) {
      const { blockedCommand: command, blockedEntry: entry } = session;
      if (command === null || entry === null) continue;
      if (error !== null) {
        this.unblock(session, error);
        continue;
      }
      const from = this.#begin(session, entry);
      this.#giveUp(session, command, entry, from);
      this.#finish(session, entry, from, within);
    }
    this.#interrupted.clear();
  }

  /**
   * Serves, in new units, the commands whose keys changed while they could not be retried. See
   * {@link Scheduler.servesWaiting}.
   */
  serve(): void {
    const host = this.#host;
    while (host.keyspace.awaitedHaveChanged && host.servesWaiting) {
      host.beginUnit();
      this.serveWithin();
      const { isBatchFull } = host;
      host.endUnit(0);
      if (!isBatchFull) return;
    }
    if (!host.keyspace.awaitedHaveChanged) return;
    host.refreshTime();
    host.keyspace.deferChanged();
  }

  /** Like {@link serve}, but without a limit on the number of commands. Call it before a replicated change. */
  serveAll(): void {
    do this.serve();
    while (this.#host.keyspace.awaitedHaveChanged && this.#host.servesWaiting);
  }

  /** Serves the commands whose keys the open unit has changed. The keys of those that must wait are kept for them. */
  serveWithin(): void {
    // A key may have expired while the transaction or script that wrote it was running.
    this.#host.refreshTime();
    if (this.#host.servesWaiting) {
      this.#waitQueues.serve(
        (key, length) => this.#typeOf(key, length),
        (session) => this.#answerWithin(session),
      );
    }
    this.#host.keyspace.deferChanged();
  }

  #typeOf(key: Uint8Array, length: number): KeyType {
    const { keyspace, pushes, waitsForCommit } = this.#host;
    this.#host.beginUnit();
    const type = keyspace.peek(key, 0, length);
    // The lookup may have expired the key, which causes pushes.
    if (pushes.undecided) pushes.decide(waitsForCommit ? keyspace.awaitedBatch : WAITS_FOR_LEASE);
    return type;
  }

  /** Retries a command blocked on keys inside another command's unit. Returns true if it replied. */
  #answerWithin(session: Session): boolean {
    const { blockedCommand: command, blockedEntry: entry } = session;
    if (command === null || entry === null) return false;
    if (entry.isWrite && session.hasLeft) {
      this.forget(session);
      session.closeAfterPendingReplies();
      return false;
    }
    // The keys of an exported slot only look deleted. The command is redirected when the new owner is known.
    const slot = slotOf(entry, session.blockedArgs, this.#host.keyspace);
    if (slot >= 0 && !this.#host.owns(slot)) return false;
    const from = this.#begin(session, entry);
    const refusal = session.authRequired
      ? ERRORS.noAuth
      : denialOf(session, entry, session.blockedArgs);
    if (refusal === null) this.#retry(session, command, entry, from, false);
    else this.#refuse(session, command, entry, from, refusal);
    const replyBytes = this.#runner.reply.length - from;
    if (!this.#finish(session, entry, from, true)) return false;
    if (entry.isWrite) session.acknowledges = true;
    session.memory.measure();
    this.#host.countWokenReply(replyBytes);
    return true;
  }

  /** Switches the runner to this session and begins a unit, possibly nested. Returns the offset of the reply. */
  #begin(session: Session, entry: CommandEntry): number {
    const from = this.#runner.switchTo(session, session.blockedArgs);
    if (entry.touchesKeyspace) this.#unit.begin(entry);
    return from;
  }

  /** Completes a retry. Returns true if the command replied, after which the session's next commands may run. */
  #finish(session: Session, entry: CommandEntry, from: number, within: boolean): boolean {
    const awaited = this.#unit.finishReply(session, entry, from);
    if (entry.touchesKeyspace && !within) this.#host.endUnit(awaited);
    if (session.blocked) return false;
    this.#scheduleResume(session);
    return true;
  }

  #scheduleResume(session: Session): void {
    if (session.ended) return;
    this.#host.awaitTurn(session);
    this.#host.resumeLater(session);
  }

  /** Retries a command. It replies and stops blocking if its condition is met or if `isDue`. */
  #retry(
    session: Session,
    command: BlockedCommand,
    entry: CommandEntry,
    from: number,
    isDue: boolean,
  ): void {
    const runner = this.#runner;
    if (!runner.retry(session, command, entry)) {
      if (!isDue) return;
      command.onTimeout(runner);
    }
    if (session.tracking !== null) {
      this.#host.clientTracking.ran(session, session.tracking, entry, runner.args);
    }
    // Time spent blocked does not count for the slow log.
    const { slowCommands } = runner.node;
    if (slowCommands.thresholdMs === 0) {
      slowCommands.note(entry, runner.args, session, 0, this.#host.clock.wallMs());
    }
    this.#count(entry, from);
    this.forget(session);
  }

  /** Writes the timeout reply of a command. */
  #giveUp(session: Session, command: BlockedCommand, entry: CommandEntry, from: number): void {
    // A timeout reveals that the keys are empty, so it depends on the writes that emptied them (W2).
    if ('type' in command.awaits) this.#touchAwaitedKeys(session, entry, command.awaits);
    command.onTimeout(this.#runner);
    this.#count(entry, from);
    this.forget(session);
  }

  /**
   * Ends a command that is no longer permitted. The error reveals that a key has changed, so it waits for that change
   * (W10).
   */
  #refuse(
    session: Session,
    { awaits }: BlockedCommand,
    entry: CommandEntry,
    from: number,
    error: string,
  ): void {
    const { reply } = this.#runner;
    const { statistics } = this.#host;
    reply.error(error);
    if ('type' in awaits) this.#touchAwaitedKeys(session, entry, awaits);
    statistics.rejected[entry.id]++;
    statistics.countError(reply.bytes, from);
    this.forget(session);
  }

  /** Touches the keys that the command is blocked on, so that its reply waits for their hazards. */
  #touchAwaitedKeys(session: Session, entry: CommandEntry, { from, end }: KeyChanges): void {
    const { keyspace } = this.#host;
    const args = this.#storedArgs(session, entry);
    for (let i = from; i < end; i++) keyspace.peek(args.bytes, args.start(i), args.end(i));
  }

  /** Counts a command when it replies, because it was not counted when it blocked. */
  #count(entry: CommandEntry, from: number): void {
    this.#host.statistics.begin(entry.id, false);
    this.#runner.countIfError(entry, from);
  }
}
