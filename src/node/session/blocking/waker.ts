/**
 * Commands that have blocked, until they answer: asked again when what they wait for may be there, and ended when their
 * time is over or somebody says so.
 *
 * Who waits for a key that a unit has changed is asked before that unit ends, so that what he takes is in the same
 * batch as what he was waiting for (W4, W10). His reply waits for what he himself has touched.
 */
import type { BlockedCommand, KeyChanges } from '#node/commands/blocked-command.ts';
import type { CommandEntry } from '#node/commands/command-index.ts';
import type { CommandContext } from '#node/commands/spec.ts';
import type { KeyType } from '#node/keyspace/keyspace.ts';
import type { Arguments } from '#node/resp/arguments.ts';
import { ERRORS } from '#node/resp/errors.ts';
import { errorCode } from '#node/session/checks.ts';
import type { Scheduler, ShardState, UnitBoundaries } from '#node/session/host.ts';
import type { Caches } from '#node/session/push/client-tracking.ts';
import type { Pushes } from '#node/session/push/pushes.ts';
import { KeyLines } from './wait-queues.ts';
import { denialOf } from '#node/session/rejections.ts';
import type { Session } from '#node/session/session.ts';
import { withStoredNames } from '#node/session/stored-names.ts';
import type { Unit } from '#node/session/execution-unit.ts';
import { LEAVES_AT_ONCE, WAITS_FOR_LEASE } from '#node/session/connection/pending-replies.ts';

export interface WakerHost
  extends Pick<ShardState, 'clock' | 'keyspace' | 'statistics' | 'waitsForCommit'>,
    Pick<Scheduler<Session>, 'awaitNoWake' | 'awaitTurn' | 'awaitWake' | 'resumeLater'>,
    Pick<UnitBoundaries, 'beginUnit' | 'endUnit'> {
  readonly caches: Caches;
  readonly pushes: Pushes;
}

/** The part of the runner that retries blocked commands. */
interface WakerRunner extends CommandContext {
  readonly scripts: { readonly paused: boolean };
  goTo(session: Session, args: Arguments): number;
  ask(session: Session, command: BlockedCommand, entry: CommandEntry): boolean;
  countIfError(entry: CommandEntry, from: number): void;
}

export class Waker {
  readonly #host: WakerHost;
  readonly #runner: WakerRunner;
  readonly #unit: Unit;
  readonly #keyLines: KeyLines;
  readonly #interrupted = new Map<Session, string | null>();

  constructor(host: WakerHost, runner: WakerRunner, unit: Unit) {
    this.#host = host;
    this.#runner = runner;
    this.#unit = unit;
    this.#keyLines = new KeyLines(host.keyspace);
  }

  /** Keys that commands wait for. */
  get awaitedKeys(): number {
    return this.#keyLines.keyCount;
  }

  /** The command that runs has not answered: nothing else of its connection runs until it has. */
  add(session: Session, entry: CommandEntry, command: BlockedCommand): void {
    session.blockedEntry = entry;
    session.keepBlockedArgs(this.#runner.args);
    session.input.wait();
    this.#host.statistics.blocked(entry.id);
    this.#host.awaitWake(session, command);
    if ('type' in command.awaits) {
      this.#keyLines.add(session, command.awaits, this.#storedArgs(session, entry));
    }
  }

  /** The keys that commands wait for may be others: these are asked as if they had changed. */
  databasesSwapped(): void {
    for (const session of this.#keyLines.sessions()) {
      const { blockedCommand: command, blockedEntry: entry } = session;
      if (command === null || entry === null || !('type' in command.awaits)) continue;
      this.#keyLines.delete(session);
      this.#keyLines.add(session, command.awaits, this.#storedArgs(session, entry));
    }
    this.#host.keyspace.awaitedMayHaveChanged();
  }

  /** The arguments of a command that has blocked, with the names that its keys have in the keyspace. */
  #storedArgs({ blockedArgs, database }: Session, entry: CommandEntry): Arguments {
    return withStoredNames(entry, blockedArgs, this.#host.keyspace.places.of(database));
  }

  /** The command of this connection will not be asked any more. */
  forget(session: Session): void {
    this.#keyLines.delete(session);
    this.#interrupted.delete(session);
    this.#host.awaitNoWake(session);
    session.unblocked();
  }

  /**
   * Asks a command, as a unit, whether the copies are there that it waits for, and at its deadline for the last time.
   * One that waits for keys was asked when they changed: its time may be over. True when it has answered.
   */
  wake(session: Session, nowMs: number): boolean {
    const { blockedCommand: command, blockedEntry: entry } = session;
    if (command === null || entry === null) return true;
    const isDue = nowMs >= session.blockedUntilMs;
    const awaitsKeys = 'type' in command.awaits;
    if (awaitsKeys && !isDue) return false;
    const from = this.#begin(session, entry);
    if (awaitsKeys) this.#giveUp(session, command, entry, from);
    else this.#ask(session, command, entry, from, isDue);
    return this.#finish(session, entry, from, false);
  }

  /** Ends a command with an error that says nothing of the keyspace. */
  unblock(session: Session, error: string): void {
    const { blockedEntry } = session;
    const from = this.#runner.goTo(session, session.blockedArgs);
    this.#runner.reply.error(error);
    if (blockedEntry !== null) this.#count(blockedEntry, from);
    this.forget(session);
    session.output.finish(from, LEAVES_AT_ONCE);
    this.#goOn(session);
  }

  /**
   * CLIENT UNBLOCK: ends the command that the session waits for, with this error or as at its deadline, when the one
   * that runs has replied. False when it waits for none.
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

  /** @param within a unit that is not over */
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

  /** Asks, as a unit, those whose keys have changed when they could not be asked; see {@link Scheduler.servesWaiting}. */
  serve(): void {
    if (!this.#host.keyspace.awaitedHaveChanged) return;
    this.#host.beginUnit();
    this.serveWithin();
    this.#host.endUnit(0);
  }

  /** Asks those whose keys the unit has changed that is not over. */
  serveWithin(): void {
    this.#keyLines.serve(
      (key, length) => this.#typeOf(key, length),
      (session) => this.#answerWithin(session),
    );
  }

  #typeOf(key: Uint8Array, length: number): KeyType {
    const { keyspace, pushes, waitsForCommit } = this.#host;
    this.#host.beginUnit();
    const type = keyspace.peek(key, 0, length);
    // its time may have been over, which is told
    if (pushes.undecided) pushes.decide(waitsForCommit ? keyspace.awaitedBatch : WAITS_FOR_LEASE);
    return type;
  }

  /** Asks a command that waits for keys within the unit of another; true when it has answered. */
  #answerWithin(session: Session): boolean {
    const { blockedCommand: command, blockedEntry: entry } = session;
    if (command === null || entry === null) return false;
    const from = this.#begin(session, entry);
    const refusal = session.authRequired
      ? ERRORS.noAuth
      : denialOf(session, entry, session.blockedArgs);
    if (refusal === null) this.#ask(session, command, entry, from, false);
    else this.#refuse(session, command, entry, from, refusal);
    if (!this.#finish(session, entry, from, true)) return false;
    if (entry.isWrite) session.acknowledges = true;
    return true;
  }

  /** What runs now runs for this connection, as a unit or within one; where its reply begins. */
  #begin(session: Session, entry: CommandEntry): number {
    const from = this.#runner.goTo(session, session.blockedArgs);
    if (entry.touchesKeyspace) this.#unit.begin(entry);
    return from;
  }

  /** The command was asked; true when it has answered. Then what came after it may run. */
  #finish(session: Session, entry: CommandEntry, from: number, within: boolean): boolean {
    const awaited = this.#unit.finishReply(session, entry, from);
    if (entry.touchesKeyspace && !within) this.#host.endUnit(awaited);
    if (session.blocked) return false;
    this.#goOn(session);
    return true;
  }

  #goOn(session: Session): void {
    if (session.ended) return;
    this.#host.awaitTurn(session);
    this.#host.resumeLater(session);
  }

  /** Has a command write its reply, if it can or `isDue`: then it blocks no more. */
  #ask(
    session: Session,
    command: BlockedCommand,
    entry: CommandEntry,
    from: number,
    isDue: boolean,
  ): void {
    const runner = this.#runner;
    if (!runner.ask(session, command, entry)) {
      if (!isDue) return;
      command.giveUp(runner);
    }
    if (session.tracking !== null) {
      this.#host.caches.ran(session, session.tracking, entry, runner.args);
    }
    // the time that it has waited does not count
    const { slowCommands } = runner.node;
    if (slowCommands.leastMs === 0) {
      slowCommands.note(entry, runner.args, session, 0, this.#host.clock.wallMs());
    }
    this.#count(entry, from);
    this.forget(session);
  }

  /** Has a command write the reply for when its time is over. */
  #giveUp(session: Session, command: BlockedCommand, entry: CommandEntry, from: number): void {
    // that nothing was there is an answer, which depends on who took it (W2)
    if ('type' in command.awaits) this.#see(session, entry, command.awaits);
    command.giveUp(this.#runner);
    this.#count(entry, from);
    this.forget(session);
  }

  /** Ends a command that may not run now. That it was asked at all shows that a key has changed (W10). */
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
    if ('type' in awaits) this.#see(session, entry, awaits);
    statistics.rejected[entry.id]++;
    statistics.countError(errorCode(reply.bytes, from));
    this.forget(session);
  }

  /** Looks at the keys that the command waits for, so that its reply waits for their hazards. */
  #see(session: Session, entry: CommandEntry, { from, end }: KeyChanges): void {
    const { keyspace } = this.#host;
    const args = this.#storedArgs(session, entry);
    for (let i = from; i < end; i++) keyspace.peek(args.bytes, args.start(i), args.end(i));
  }

  /** Counts a command that has answered now, as it was not when it blocked. */
  #count(entry: CommandEntry, from: number): void {
    this.#host.statistics.begin(entry.id, false);
    this.#runner.countIfError(entry, from);
  }
}
