/**
 * Executes all commands: a client's command, each command of an EXEC or a script, and a blocked command that is
 * retried. The runner is the {@link CommandContext} that commands receive. {@link ExecutionUnit} decides which commit
 * their replies wait for, and {@link Waker} manages blocked commands.
 *
 * All sessions of a member share one runner, so commands run one at a time.
 */
import { text } from '#base/bytes.ts';
import { PatternTooCostlyError } from '#base/glob.ts';
import { invariant } from '#base/invariant.ts';
import type { BlockedCommand } from '#engine/commands/blocked-command.ts';
import type { CommandEntry } from '#engine/commands/command-index.ts';
import { growsFullCollection, MAX_ELEMENTS } from '#engine/commands/element-limit.ts';
import type { NodePort } from '#engine/commands/node-port.ts';
import { checkPermissions, type DeniedAt } from '#engine/commands/permissions.ts';
import type { HotKeys } from '#engine/commands/server/hot-keys/tracker.ts';
import type { SlowCommands } from '#engine/commands/server/slow-commands.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { KeyNotAdmittedError } from '#storage/keyspace/admitted-keys.ts';
import { storedNameIn } from '#storage/keyspace/databases.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { MEMORY_ERRORS } from '#protocol/resp/memory-errors.ts';
import type { ReplyWriter } from '#protocol/resp/reply.ts';
import { LoadRefusedError, type Tier } from '#storage/keyspace/tier/tier.ts';
import { admitCapturedKeys } from './admission/captured-keys.ts';
import { ColdKeys } from './admission/cold-keys.ts';
import { Waker, type WakerHost } from './blocking/waker.ts';
import { admitKeys } from './checks.ts';
import { ExecutionUnit, type UnitHost } from './execution-unit.ts';
import type { Scheduler, ShardState, UnitBoundaries } from './host.ts';
import type { Monitors } from './push/monitors.ts';
import type { Push } from './push/push-queue.ts';
import { type ScriptHost, ScriptRunner } from './scripting/script-runner.ts';
import type { Session } from './session.ts';
import { withStoredNames } from './stored-names.ts';

export interface RunnerHost
  extends UnitHost,
    WakerHost,
    ScriptHost,
    Pick<ShardState, 'replies' | 'turnMs' | 'waits'>,
    Pick<Scheduler<Session>, 'resumeLater'>,
    Pick<UnitBoundaries, 'scriptPaused'> {
  readonly monitors: Monitors;
  /** All connections by their ids. */
  readonly sessions: ReadonlyMap<number, Session>;
}

const MINUS = 0x2d;
/** A command with more arguments than this is always timed. */
const MANY_ARGUMENTS = 64;
/** After a command that took this long, the next unit reads the clock again. */
const SLOW_MS = 0.5;
/** When the slow commands of all clients have taken this long, other commands wait for the next tick. */
const MAX_SLOW_MS_PER_TICK = 100;
const NS_PER_MS = 1e6;
const NO_ARGUMENTS = new Arguments();

const deniedAt: DeniedAt = { argument: 0 };

/** A command whose script is paused. */
interface PausedCommand {
  readonly session: Session;
  readonly entry: CommandEntry;
  readonly args: Arguments;
  /** The pushes that the script has created so far. Their batch is not decided yet. */
  readonly pushes: readonly Push[];
}

/** The reply for an exception that refuses a command. Throws any other exception again. */
function errorLineOf(error: unknown, { fullName }: CommandEntry, host: RunnerHost): string {
  if (error instanceof LoadRefusedError) {
    const isFull = host.keyspace.tier?.refusesLoads === true;
    return isFull ? ERRORS.tierFull : MEMORY_ERRORS.coldValues(host.limits.overshootBytes);
  }
  if (error instanceof KeyNotAdmittedError) return ERRORS.keyNotAdmitted(fullName);
  if (error instanceof PatternTooCostlyError) return ERRORS.patternTooCostly;
  throw error;
}

function execAbort(error: string): string {
  return `EXECABORT Transaction discarded because of: ${error}`;
}

/** Returns the error of the last reply, which starts at `at` and has exceeded the budget. */
function budgetErrorAt({ bytes, length, maxBytes, overflowed }: ReplyWriter, at: number): string {
  if (overflowed) return MEMORY_ERRORS.reply(maxBytes);
  // BF.MADD and BF.INSERT return an array with a result for each item.
  return bytes[at] === MINUS ? text(bytes, at + 1, length - 2) : MEMORY_ERRORS.transaction;
}

export class Runner implements CommandContext {
  readonly keyspace: Keyspace;
  readonly node: NodePort;
  args = NO_ARGUMENTS;
  reply: ReplyWriter;
  /** Manages blocked commands. */
  readonly waker: Waker;
  readonly scripts: ScriptRunner;
  /** Null without data tiering. */
  readonly coldKeys: ColdKeys<Session> | null;
  readonly #host: RunnerHost;
  readonly #unit: ExecutionUnit;
  readonly #slowCommands: SlowCommands;
  readonly #hotKeys: HotKeys;
  #session: Session | null = null;
  /** The command that runs. */
  #entry: CommandEntry | null = null;
  #paused: PausedCommand | null = null;
  /** The arguments as the client sent them, while {@link args} has the stored key names. */
  #given: Arguments | null = null;
  #slowMsSinceTick = 0;

  constructor(host: RunnerHost) {
    this.#host = host;
    this.keyspace = host.keyspace;
    this.node = host.node;
    this.#slowCommands = host.node.slowCommands;
    this.#hotKeys = host.node.hotKeys;
    this.reply = host.replies;
    this.#unit = new ExecutionUnit(host);
    this.waker = new Waker(host, this, this.#unit);
    this.scripts = new ScriptRunner(host, this);
    const { tier } = host.keyspace;
    this.coldKeys = tier === null ? null : new ColdKeys(tier, host);
  }

  get session(): Session {
    const session = this.#session;
    invariant(session !== null, 'a command runs only for a session');
    return session;
  }

  get given(): Arguments {
    return this.#given ?? this.args;
  }

  /** Commands that touch the keyspace must wait, for a paused script or for the next tick. */
  get holdsCommands(): boolean {
    return this.scripts.holdsOthers || this.#slowMsSinceTick > MAX_SLOW_MS_PER_TICK;
  }

  /** Call on each tick of the member. */
  ticked(): void {
    this.#slowMsSinceTick = 0;
    this.scripts.ticked();
    this.#hotKeys.expire();
  }

  get physicalDb(): number {
    return this.keyspace.databaseMap.physicalDbOf(this.session.database);
  }

  /** The connection whose write command is running; null if there is none. */
  get writer(): Session | null {
    return this.#entry !== null && this.#entry.isWrite ? this.#session : null;
  }

  /** Runs a command that has passed all checks, as a unit. */
  run(session: Session, entry: CommandEntry, args: Arguments): void {
    const reply = session.output.writer;
    const from = reply.length;
    this.#session = session;
    this.args = args;
    this.reply = reply;
    reply.exceededLimit = null;
    if (entry.touchesKeyspace) this.#unit.begin(entry);
    this.#call(session, entry);
    if (this.scripts.paused && entry.touchesKeyspace) this.#pause(session, entry, args.copy());
    else this.#finish(session, entry, args, from);
  }

  /** Ends the unit of a command that has finished or blocked. */
  #finish(session: Session, entry: CommandEntry, args: Arguments, from: number): void {
    const { waker } = this;
    const touches = entry.touchesKeyspace;
    if (this.scripts.failedRollback !== null)
      this.#discardUnit(entry, from, this.scripts.failedRollback);
    if (session.blockedCommand !== null) waker.add(session, entry, session.blockedCommand);
    const awaited = this.#unit.finishReply(session, entry, from);
    if (waker.hasInterrupted) {
      waker.endInterrupted(touches);
      this.switchTo(session, args);
    }
    if (!touches) return;
    if (this.keyspace.awaitedHaveChanged) {
      waker.serveWithin();
      this.switchTo(session, args);
    }
    const needsNextBatch = this.keyspace.awaitedHaveChanged && this.#host.isBatchFull;
    this.#host.endUnit(awaited);
    if (!needsNextBatch) return;
    waker.serve();
    this.switchTo(session, args);
  }

  /**
   * Handles a terminated script that could not be rolled back: nothing of the unit is logged, and the reply is the
   * error.
   */
  #discardUnit(entry: CommandEntry, from: number, error: string): void {
    this.scripts.failedRollback = null;
    this.#unit.discard();
    if (this.session.ended) return;
    this.reply.truncate(from);
    this.reply.error(entry.isExec ? execAbort(error) : error);
  }

  #pause(session: Session, entry: CommandEntry, args: Arguments): void {
    this.#paused = { session, entry, args, pushes: this.#host.pushes.detachUndecided() };
    session.inLongScript = true;
    session.input.wait();
    this.#host.scriptPaused();
  }

  /** Runs the next time slice of the paused script. */
  resumeScript(): void {
    const paused = this.#paused;
    if (paused === null) return;
    const { session, entry, args } = paused;
    this.#paused = null;
    this.#host.pushes.reattachUndecided(paused.pushes);
    const from = this.switchTo(session, args);
    this.reply.exceededLimit = null;
    this.scripts.resume();
    if (this.scripts.paused) {
      this.#pause(session, entry, args);
      return;
    }
    session.inLongScript = false;
    this.#unit.timeIsOld = true;
    if (session.tracking !== null)
      this.#host.clientTracking.ran(session, session.tracking, entry, args);
    this.countIfError(entry, from);
    // The client has disconnected.
    if (session.ended) this.reply.truncate(from);
    this.#finish(session, entry, args, from);
    if (session.ended) return;
    this.#host.awaitTurn(session);
    this.#host.resumeLater(session);
  }

  /** Abandons the paused script before its effects are undone, and closes its connection without a reply. */
  abandonScript(): void {
    const paused = this.#paused;
    if (paused === null) return;
    this.#paused = null;
    this.scripts.abandon();
    paused.session.inLongScript = false;
    paused.session.abort();
  }

  /** Runs a command that a script calls, which has passed all checks, as a part of the unit. */
  callWithin(entry: CommandEntry, args: Arguments, reply: ReplyWriter): void {
    const { session, args: outerArgs, reply: outerReply } = this;
    const outer = this.#entry;
    this.args = args;
    this.reply = reply;
    if (entry.readsWhole) this.#unit.readsWhole = true;
    if (this.#mayLoad(session, entry)) this.#call(session, entry);
    this.#entry = outer;
    this.args = outerArgs;
    this.reply = outerReply;
  }

  /** Runs a command of a followed database as a part of the caller's unit. `entry` may be from another table. */
  runReplicated(session: Session, entry: CommandEntry, args: Arguments, reply: ReplyWriter): void {
    invariant(entry.run !== undefined, 'a write command has an implementation');
    this.#session = session;
    this.args = args;
    this.reply = reply;
    this.keyspace.beginLookUps(false, true);
    if (this.#mayLoad(session, entry)) this.#runOnKeys(session, entry, entry.run);
    this.args = NO_ARGUMENTS;
  }

  /** The newest batch whose data the running unit has read or written. */
  get seenBatch(): number {
    return this.#unit.seenBatch;
  }

  /** See `SessionPort.timeMicros`. */
  timeMicros(): number {
    const isInUnit = this.scripts.running || this.session.inTransaction;
    return isInUnit ? this.#unit.timeMicros : this.#unit.currentTimeMicros();
  }

  /** The arguments of the command whose script is paused. */
  get pausedArgs(): Arguments {
    return this.#paused?.args ?? this.args;
  }

  /** Switches the runner to this session and these arguments. Returns the offset at which the reply starts. */
  switchTo(session: Session, args: Arguments): number {
    this.#session = session;
    this.args = args;
    // Other sessions may have written to the shared reply buffer in the meantime.
    if (!session.ended) session.output.begin();
    this.reply = session.output.writer;
    return this.reply.length;
  }

  /** Retries a blocked command of the session selected by {@link switchTo}. Returns true if it replied. */
  retry(session: Session, command: BlockedCommand, entry: CommandEntry): boolean {
    this.keyspace.beginLookUps(!entry.isWrite, !session.noTouch);
    this.#entry = entry;
    // If the command throws, the error is its reply.
    let hasAnswered = true;
    this.#runOnKeys(session, entry, () => {
      hasAnswered = command.tryAnswer(this);
    });
    this.#entry = null;
    return hasAnswered;
  }

  /** EXEC: see {@link CommandContext}. */
  runQueued(): void {
    const { session, reply, args } = this;
    const { transaction } = session;
    if (transaction.broken) {
      reply.error(ERRORS.execAborted);
      session.discardTransaction();
      return;
    }
    const modified = transaction.anyModified(this.keyspace);
    session.unwatch();
    if (modified) {
      reply.nullArray();
      session.discardTransaction();
      return;
    }
    const { entries } = transaction;
    const { tier } = this.keyspace;
    const loadsBefore = tier === null ? 0 : tier.blockingLoads;
    const from = reply.length;
    const { database } = session;
    let isReadOnly: boolean | null = null;
    reply.array(entries.length);
    for (let at = 0; at < entries.length; at++) {
      const errorAt = reply.length;
      this.args = transaction.argsAt(at);
      reply.exceededLimit = null;
      this.#callQueued(session, entries[at], tier !== null && tier.blockingLoads !== loadsBefore);
      if (!reply.exceedsBudget) continue;
      isReadOnly ??= !transaction.writes && !transaction.mayReplicate;
      if (isReadOnly) continue;
      this.#abortTransaction(from, errorAt);
      session.select(database);
      break;
    }
    this.args = args;
    transaction.close();
  }

  /** Replaces the reply at `from` with the error at `errorAt`. Applications do not expect EXEC to run in part. */
  #abortTransaction(from: number, errorAt: number): void {
    const { reply, session } = this;
    const error = budgetErrorAt(reply, errorAt);
    reply.overflowed = false;
    reply.exceededLimit ??= 'budget';
    reply.replaceWithError(from, execAbort(error));
    if (this.scripts.failedRollback === null) this.#unit.rollBack();
    // The client would not know that it has subscribed.
    if (session.output.ordersPushes) session.closeAfterReply();
    if (!session.transaction.entries.some(({ name }) => name === 'swapdb')) return;
    for (const { transaction } of this.#host.sessions.values()) transaction.swapUndone();
    this.waker.databasesSwapped();
  }

  /**
   * Runs one command of a transaction. Permissions may have changed since it was queued.
   * @param hasLoaded the transaction has loaded cold values. Even a deletion then takes memory, because the undo log
   * keeps the loaded value, which can no longer spill.
   */
  #callQueued(session: Session, entry: CommandEntry, hasLoaded: boolean): void {
    const { args } = this;
    const denial = checkPermissions(session.user, entry, args, deniedAt);
    if (denial !== null) {
      session.logDenied(denial, entry, args, deniedAt.argument);
      this.reply.error(ERRORS.permissionsChanged(denial));
      this.#host.statistics.rejected[entry.id]++;
      return;
    }
    const refusal = entry.isWrite ? this.node.memory.unitError(entry.denyOom || hasLoaded) : null;
    if (refusal !== null) {
      this.reply.limitError(refusal);
      this.#host.statistics.rejected[entry.id]++;
      return;
    }
    if (entry.readsWhole) this.#unit.readsWhole = true;
    if (this.#mayLoad(session, entry)) this.#call(session, entry);
  }

  /** Checks the cold values of a command that admission has not seen. Replies with an error if they do not fit. */
  #mayLoad(session: Session, entry: CommandEntry): boolean {
    const refusal = this.coldKeys?.refusalOf(session, entry, this.args) ?? null;
    if (refusal === null) return true;
    this.reply.limitError(refusal);
    this.#host.statistics.rejected[entry.id]++;
    return false;
  }

  /** Calls the command's function and counts it. */
  #call(session: Session, entry: CommandEntry): void {
    const { statistics, monitors } = this.#host;
    const { reply } = this;
    const from = reply.length;
    if (monitors.any && entry.callsOthers) monitors.show(session, entry, this.args, false);
    const slow = this.#slowCommands;
    const long = entry.mayTakeLong || this.args.count > MANY_ARGUMENTS;
    const weight = statistics.begin(entry.id, long || slow.timesAll || this.#hotKeys.isActive);
    const { run } = entry;
    invariant(run !== undefined, 'an admitted command has an implementation');
    this.keyspace.beginLookUps(!entry.isWrite, !session.noTouch);
    this.#entry = entry;
    if (weight > 0) this.#runTimed(session, entry, run, weight);
    else this.#runOnKeys(session, entry, run);
    this.#entry = null;
    if (monitors.any && !entry.callsOthers) {
      monitors.show(session, entry, this.args, this.scripts.running);
    }
    if (session.tracking !== null && !(entry.callsOthers && this.scripts.paused)) {
      this.#host.clientTracking.ran(session, session.tracking, entry, this.args);
    }
    this.countIfError(entry, from);
  }

  /** Separate from {@link #call}, where V8 has no inlining budget left for the clock and would box its readings. */
  #runTimed(
    session: Session,
    entry: CommandEntry,
    run: (context: CommandContext) => void,
    weight: number,
  ): void {
    const { statistics, clock } = this.#host;
    const slow = this.#slowCommands;
    const from = this.reply.length;
    const startMs = clock.monotonicMs();
    this.#runOnKeys(session, entry, run);
    const tookMs = clock.monotonicMs() - startMs;
    statistics.observe(entry.id, tookMs, weight);
    if (this.#hotKeys.isActive) this.#noteKeys(entry, Math.round(tookMs * NS_PER_MS), from);
    if (tookMs >= SLOW_MS) {
      this.#unit.timeIsOld = true;
      // Scripts have their own time budget, and the commands of a transaction count individually.
      const isScript = entry.spec.group === 'scripting' || this.scripts.running;
      if (!isScript && !entry.isExec) {
        session.slowCommandMs += Math.ceil(tookMs);
        this.#slowMsSinceTick += Math.ceil(tookMs);
      }
    }
    if (tookMs >= slow.thresholdMs && session.blockedCommand === null) {
      slow.note(entry, this.args, session, tookMs, clock.wallMs());
    }
  }

  /** The commands of a transaction count individually, and a script counts as one command on its declared keys. */
  #noteKeys(entry: CommandEntry, tookNs: number, from: number): void {
    if (entry.isExec || (this.scripts.running && !entry.callsOthers)) return;
    this.#hotKeys.note(entry, this.args, tookNs, Math.max(0, this.reply.length - from));
  }

  /**
   * Calls the command's function with the stored key names of the connection's database, and lets it touch only the
   * keys that admission checked.
   */
  #runOnKeys(session: Session, entry: CommandEntry, run: (context: CommandContext) => void): void {
    const { keyspace, reply, args: given } = this;
    if (keyspace.captures.isInUse && !admitCapturedKeys(keyspace, session, entry, given, reply))
      return;
    const { database } = session;
    const from = reply.length;
    const isRenamed = entry.looksUpKeys && (database !== 0 || keyspace.databaseMap.isStored);
    if (isRenamed) {
      this.#given = given;
      this.args = withStoredNames(entry, given, keyspace.databaseMap.physicalDbOf(database));
    }
    if (!entry.mayTouchAnyKey) admitKeys(entry, given, this.args, keyspace.admitted);
    keyspace.setCompactEffects(true);
    const { tier } = keyspace;
    if (tier !== null) tier.beginCommand(this.#host.limits.overshootBytes);
    try {
      // Each element takes at least one byte, so a smaller keyspace needs no lookup.
      const mayBeFull = entry.addsElements && keyspace.arenaBytes >= MAX_ELEMENTS;
      if (mayBeFull && growsFullCollection(entry.spec, this.args, keyspace))
        reply.error(MEMORY_ERRORS.elements(MAX_ELEMENTS));
      else run(this);
    } catch (error) {
      const line = errorLineOf(error, entry, this.#host);
      reply.truncate(from);
      if (error instanceof LoadRefusedError) reply.limitError(line);
      else reply.error(line);
    }
    keyspace.admitted.end();
    keyspace.setCompactEffects(false);
    this.args = given;
    this.#given = null;
    if (tier !== null) this.#relieve(tier, entry);
  }

  /** Lets values spill after a command, and counts its waits for the disk as a slow command. */
  #relieve(tier: Tier, { isWrite }: CommandEntry): void {
    const blockedMs = tier.endCommand(isWrite);
    if (blockedMs === 0 || this.scripts.running) return;
    this.#unit.timeIsOld = true;
    this.session.slowCommandMs += blockedMs;
    this.#slowMsSinceTick += blockedMs;
  }

  keyInDatabase(at: number, database: number): Uint8Array {
    const { args, keyspace } = this;
    keyspace.admitted.check(args.bytes, args.start(at), args.end(at));
    const name = storedNameIn(keyspace.databaseMap.physicalDbOf(database), this.given.view(at));
    keyspace.admitted.addName(name);
    return name;
  }

  swapDatabases(one: number, other: number): void {
    const { databaseMap } = this.keyspace;
    const [onePhysicalDb, otherPhysicalDb] = [
      databaseMap.physicalDbOf(one),
      databaseMap.physicalDbOf(other),
    ];
    for (const { transaction } of this.#host.sessions.values()) {
      transaction.databasesSwap(this.keyspace, onePhysicalDb, otherPhysicalDb);
    }
    databaseMap.swap(one, other);
    this.waker.databasesSwapped();
  }

  /** Counts the reply at offset `from` if it is an error. */
  countIfError(entry: CommandEntry, from: number): void {
    const { reply } = this;
    if (reply.length === from || reply.bytes[from] !== MINUS) return;
    const { statistics } = this.#host;
    statistics.failed[entry.id]++;
    statistics.countError(reply.bytes, from);
  }
}
