/**
 * Runs scripts and functions within the execution unit of the calling command. Each command that a script calls is
 * checked (permissions, slot, memory limits) and then executed by the same runner as a client's command. As in Redis,
 * an ordinary error after a write does not undo the write.
 *
 * A long-running script is paused repeatedly, so that the member can read its sockets, answer heartbeats and accept
 * SCRIPT KILL. The script stays atomic: no other command may touch the keyspace while it is paused. Such commands wait
 * at first and get BUSY after `busy-reply-threshold`. A script is not paused inside EXEC, or at a point where the
 * interpreter cannot pause it (see `LuaHost.check`).
 *
 * A script that is killed, or terminated for exceeding its time or memory limit ({@link ScriptBudget}), is rolled back
 * completely.
 */
import { compareBytes, text } from '#base/bytes.ts';
import { invariant } from '#base/invariant.ts';
import type { CommandEntry } from '#engine/commands/command-index.ts';
import { checkPermissions, type DeniedAt } from '#engine/commands/permissions.ts';
import type { KillOutcome, RunningScript } from '#engine/commands/scripting/scripts-port.ts';
import { LuaEngine, type LuaHost, type LuaOutcome, SCRIPT_FLAGS } from '#engine/lua/engine.ts';
import { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS, MEMORY_ERRORS } from '#protocol/resp/errors.ts';
import { ReplyWriter } from '#protocol/resp/reply.ts';
import {
  CROSS_SLOT,
  errorCode,
  growsLongKey,
  namesReservedKey,
  NO_SLOT,
  slotOf,
} from '#node/session/checks.ts';
import type { Router, ShardState, Shortage } from '#node/session/host.ts';
import type { Pushes } from '#node/session/push/pushes.ts';
import { whyDenied } from '#node/session/admission/rejections.ts';
import type { Session } from '#node/session/session.ts';
import { keyBytesInEffects } from '#node/session/transaction.ts';
import { hasBlockOption, isAfter72, refusalOfSize } from '#node/session/admission/script.ts';
import { ScriptBudget } from './script-budget.ts';

export interface ScriptHost
  extends Pick<
      ShardState,
      | 'clock'
      | 'clusterMode'
      | 'formatLevel'
      | 'gate'
      | 'keyspace'
      | 'limits'
      | 'lua'
      | 'node'
      | 'statistics'
    >,
    Pick<Router<Session>, 'owns'> {
  readonly pushes: Pushes;
}

/** The part of the runner that executes the commands that a script calls. */
interface CommandRunner {
  readonly session: Session;
  readonly args: Arguments;
  readonly pausedArgs: Arguments;
  readonly reply: ReplyWriter;
  readonly seenBatch: number;
  callWithin(entry: CommandEntry, args: Arguments, reply: ReplyWriter): void;
}

/** An interpreter may use one eighth of `maxmemory`, clamped to these bounds. It does not count toward `maxmemory`. */
const MIN_LIMIT_BYTES = 8 * 1024 * 1024;
const MAX_LIMIT_BYTES = 64 * 1024 * 1024;

const NO_WRITES = 1 << SCRIPT_FLAGS.indexOf('no-writes');
const ALLOW_OOM = 1 << SCRIPT_FLAGS.indexOf('allow-oom');
const NO_CLUSTER = 1 << SCRIPT_FLAGS.indexOf('no-cluster');
const ALLOW_CROSS_SLOT = 1 << SCRIPT_FLAGS.indexOf('allow-cross-slot-keys');

/** An interpreter whose memory grows beyond this during a run is replaced afterwards. */
const LARGE_ENGINE_BYTES = 16 * 1024 * 1024;
/** The time is checked after a command with a larger reply. */
const LARGE_REPLY_BYTES = 64 * 1024;

/** Lua's fixed message for a failed allocation. A script may catch the error and raise the message again. */
const INTERPRETER_FULL = /^ERR (?:user_\w+:\d+: )?not enough memory/;

/** Clients retry after these errors, so a script that has already written is rolled back. */
const TRANSIENT_REFUSALS: ReadonlySet<string> = new Set([
  ERRORS.lossBound,
  ERRORS.scriptMovingSlot,
]);

const MINUS = 0x2d;
const NO_ERROR = new Uint8Array();

const deniedAt: DeniedAt = { argument: 0 };

/** The newest batch that the state kept by a library's functions between calls may depend on (W2). */
export interface ScriptMemory {
  seenBatch: number;
}

/** A compiled script or function. One object serves all its runs, to avoid allocations. */
export interface ScriptCall {
  readonly engine: LuaEngine;
  readonly handle: number;
  /** Bits of {@link SCRIPT_FLAGS}; null for a script without a shebang line. */
  readonly flags: number | null;
  /** Discards the interpreter after it has broken or grown large. */
  readonly discardEngine: () => void;
  /** The function; null for an EVAL script, which keeps no state. */
  readonly called: { readonly name: string; readonly memory: ScriptMemory } | null;
}

export class ScriptRunner implements LuaHost {
  readonly reply: ReplyWriter;
  /** A script is paused: its unit is open while the member does other work. */
  paused = false;
  /**
   * The error of a script that was ended and could not be undone. The keyspace still has its changes, so the runner
   * must discard the whole unit and reset this to null.
   */
  failedRollback: string | null = null;
  readonly #budget: ScriptBudget;
  readonly #host: ScriptHost;
  readonly #runner: CommandRunner;
  readonly #args = new Arguments();
  #call: ScriptCall | null = null;
  /** The script was started by a read-only command such as EVAL_RO. */
  #readOnly = false;
  #session: Session | null = null;
  #slot = NO_SLOT;
  /** The connection's database, which is restored after the script in case it called SELECT. */
  #database = 0;
  #shortage: Shortage | null = null;
  /** The script has called a write command. As in Redis, `maxmemory` then no longer stops it halfway. */
  #calledWrite = false;
  #mayPause = false;
  /** A script has left much memory for the garbage collector. */
  #leftGarbage = false;
  #engineBytesAtStart = 0;
  /** The error that the script is being ended with; null while it may continue. */
  #endedWith: string | null = null;
  /** The number of pushes from earlier commands in the same EXEC. */
  #pushesBefore = 0;
  /** The state of the keyspace when the script was paused. */
  readonly #atPause = { awaitedBatch: 0, nowMs: 0, rewinds: 0 };
  #loadingEndsMs = 0;
  /** The last error that a command returned to the script, without the line ending. It has already been counted. */
  #lastError = NO_ERROR;

  constructor(host: ScriptHost, runner: CommandRunner) {
    this.#host = host;
    this.#runner = runner;
    this.reply = new ReplyWriter(Math.min(MAX_LIMIT_BYTES, host.limits.replyBytes));
    this.#budget = new ScriptBudget(host);
  }

  /** The memory limit of an interpreter, in bytes. It depends on `maxmemory`. */
  get limitBytes(): number {
    const eighth = (this.#host.node.settings.maxmemoryBytes || Infinity) / 8;
    return Math.floor(Math.max(MIN_LIMIT_BYTES, Math.min(MAX_LIMIT_BYTES, eighth)));
  }

  /** Creates an interpreter. Requires lua.wasm. */
  newEngine(): LuaEngine {
    const { lua, node, clock } = this.#host;
    const { program } = lua;
    invariant(program !== null, 'creating an interpreter requires lua.wasm');
    this.#collectGarbage();
    const { name, version, redisVersion } = node.engine;
    const options = { limitBytes: this.limitBytes, version: redisVersion };
    if (!isAfter72(node.engine)) return new LuaEngine(program, this, options);
    const server = { name, version, clockSeconds: () => clock.monotonicMs() / 1000 };
    return new LuaEngine(program, this, { ...options, server });
  }

  /** Call on each tick of the member. */
  ticked(): void {
    this.#budget.ticked();
    this.#collectGarbage();
  }

  #collectGarbage(): void {
    if (this.#leftGarbage) this.#host.lua.collectGarbage();
    this.#leftGarbage = false;
  }

  /** A script or function runs now. */
  get running(): boolean {
    return this.#call !== null && !this.paused;
  }

  /** The paused script has run for so long that other commands get BUSY. */
  get isLong(): boolean {
    const { clock, node } = this.#host;
    const thresholdMs = node.settings.number('busy-reply-threshold');
    return this.paused && clock.monotonicMs() - this.#budget.startedMs >= thresholdMs;
  }

  /** Commands that touch the keyspace must wait. */
  get holdsOthers(): boolean {
    return this.paused ? !this.isLong : this.#budget.awaitsTick;
  }

  /**
   * Runs a script for the current command and writes its reply, unless the script is paused. The command has `keys` key
   * arguments from position `firstKey`, followed by the other arguments.
   */
  run(call: ScriptCall, firstKey: number, keys: number, readOnly: boolean): void {
    const { reply, args, session } = this.#runner;
    const { called } = call;
    const { keyspace, clusterMode } = this.#host;
    const refusal = this.#refusalOfScript(call, readOnly);
    if (refusal !== null) {
      reply.error(refusal);
      return;
    }
    this.#call = call;
    this.#readOnly = readOnly;
    this.#session = session;
    this.#database = session.database;
    this.#slot =
      keys === 0 || !clusterMode
        ? NO_SLOT
        : keyspace.slotOf(args.bytes, args.start(firstKey), args.end(firstKey));
    if (called !== null && called.memory.seenBatch > keyspace.awaitedBatch) {
      keyspace.awaitedBatch = called.memory.seenBatch;
    }
    this.#shortage = this.#host.gate.findShortage();
    this.#calledWrite = false;
    this.#endedWith = null;
    this.#mayPause = !session.inTransaction;
    this.#pushesBefore = session.inTransaction ? this.#host.pushes.undecidedCount : 0;
    this.#engineBytesAtStart = call.engine.bytes.length;
    this.#budget.start();
    keyspace.setSavepoint();
    this.#execute(call, args, firstKey, keys);
  }

  /**
   * Runs the next time slice of the paused script. If the script finishes, its reply is written to the runner's buffer.
   */
  resume(): void {
    const call = this.#call;
    if (call === null) return;
    const { keyspace } = this.#host;
    const before = this.#atPause;
    // Committed entries and snapshots may have been applied during the pause.
    const slotLeft = this.#slot !== NO_SLOT && !this.#host.owns(this.#slot);
    if (slotLeft || keyspace.rewinds !== before.rewinds) this.end(ERRORS.scriptOutdated);
    keyspace.awaitedBatch = Math.max(keyspace.awaitedBatch, before.awaitedBatch);
    // As in Redis, no key expires in the middle of a script.
    const { nowMs } = keyspace;
    keyspace.nowMs = before.nowMs;
    this.#budget.resume();
    this.#execute(call, null, 0, 0);
    keyspace.nowMs = nowMs;
  }

  /** Ends the paused script with this error when it is next resumed. */
  end(error: string): void {
    this.#endedWith ??= error;
  }

  /** Ends the paused script without a reply. The caller undoes its effects. */
  abandon(): void {
    if (this.paused) this.#call?.engine.abandon();
    this.#cleanUp();
  }

  /** The error that other commands get while {@link isLong} is true. */
  get busyError(): string {
    const called = this.#call?.called ?? null;
    return called === null ? ERRORS.busyScript : ERRORS.busyFunction;
  }

  /** The running or paused script; null if there is none. */
  get current(): RunningScript | null {
    const call = this.#call;
    if (call === null) return null;
    const forMs = this.#host.clock.monotonicMs() - this.#budget.startedMs;
    return { functionName: call.called?.name ?? null, command: this.#runner.pausedArgs, forMs };
  }

  kill(kind: 'script' | 'function'): KillOutcome {
    if (this.#call === null) return 'no-script';
    if ((this.#call.called === null) !== (kind === 'script')) return 'other-kind';
    this.end(ERRORS.scriptKilled);
    return 'killed';
  }

  /** Starts the script with the client's arguments, or resumes it if `args` is null. */
  #execute(call: ScriptCall, args: Arguments | null, firstKey: number, keys: number): void {
    const { reply } = this.#runner;
    const { engine, handle } = call;
    let outcome: LuaOutcome;
    try {
      this.paused = false;
      outcome =
        args === null ? engine.resume() : engine.run(handle, args, firstKey, keys, reply.protocol);
    } catch {
      // The stack overflowed, memory ran out, or C code was aborted because it ignored a kill.
      call.discardEngine();
      this.#leftGarbage = true;
      this.#fail(this.#endedWith ?? ERRORS.scriptBroke);
      return;
    }
    this.paused = outcome === 'paused';
    if (this.paused) {
      const { keyspace } = this.#host;
      this.#atPause.awaitedBatch = keyspace.awaitedBatch;
      this.#atPause.nowMs = keyspace.nowMs;
      this.#atPause.rewinds = keyspace.rewinds;
      return;
    }
    this.#releaseMemory(call, outcome);
    if (this.#endedWith !== null) {
      // After a kill the interpreter's error also names the script and the line, as in Redis.
      const isKill = this.#endedWith === ERRORS.scriptKilled;
      const { bytes, replyStart, replyEnd } = engine;
      this.#fail(isKill ? text(bytes, replyStart + 1, replyEnd - 2) : this.#endedWith);
      return;
    }
    if (outcome === 'failed' && this.#budget.hasWritten) {
      const error = text(engine.bytes, engine.replyStart + 1, engine.replyEnd - 2);
      // Redis has no such limit, so a script cannot be expected to be safe when it fails there.
      if (INTERPRETER_FULL.test(error)) {
        this.#fail(error);
        return;
      }
    }
    if (this.#repeatsError(engine)) {
      this.#host.statistics.uncountError(errorCode(engine.bytes, engine.replyStart));
    }
    this.#cleanUp();
    reply.raw(engine.bytes, engine.replyStart, engine.replyEnd);
  }

  /**
   * An interpreter's memory never shrinks, so a large one is discarded. The interpreter for functions holds their state
   * and is discarded only after a failure.
   */
  #releaseMemory({ engine, called, discardEngine }: ScriptCall, outcome: LuaOutcome): void {
    const hasGrown = engine.bytes.length > Math.max(this.#engineBytesAtStart, LARGE_ENGINE_BYTES);
    const discards = hasGrown && (called === null || outcome === 'failed');
    if (discards) discardEngine();
    if (discards || this.#endedWith === ERRORS.scriptTooLarge) this.#leftGarbage = true;
  }

  /** Whether the script's reply is the error that its last failed command returned. */
  #repeatsError({ bytes, replyStart }: LuaEngine): boolean {
    const { length } = this.#lastError;
    if (length === 0) return false;
    return compareBytes(bytes, replyStart, replyStart + length, this.#lastError, 0, length) === 0;
  }

  /** Rolls the script back and replies with the error. */
  #fail(error: string): void {
    const { keyspace, pushes } = this.#host;
    if (keyspace.canRollBack) keyspace.rollBack();
    else this.failedRollback ??= error;
    pushes.cancel(this.#pushesBefore);
    this.#cleanUp();
    this.#runner.reply.error(error);
  }

  #cleanUp(): void {
    this.#host.keyspace.forgetSavepoint();
    const memory = this.#call?.called?.memory;
    if (memory !== undefined) memory.seenBatch = this.#runner.seenBatch;
    this.paused = false;
    this.#session?.select(this.#database);
    this.#call = null;
    this.#session = null;
    this.#lastError = NO_ERROR;
    this.reply.clear();
    this.#args.reset(this.reply.bytes);
  }

  /** Why the script may not start; null if it may. */
  #refusalOfScript({ flags }: ScriptCall, readOnly: boolean): string | null {
    if (this.#budget.timeIsUp) return ERRORS.scriptTooLong(this.#host.limits.scriptStallMs);
    if (flags === null) return null;
    if ((flags & NO_CLUSTER) !== 0 && this.#host.clusterMode) return ERRORS.scriptNotInCluster;
    if ((flags & NO_WRITES) !== 0) return null;
    if (this.#host.node.role !== 'master') return ERRORS.writingScriptAtReplica;
    const shortage = (flags & ALLOW_OOM) === 0 ? this.#host.gate.findShortage() : null;
    if (shortage !== null) return shortage === 'disk' ? ERRORS.diskFull : ERRORS.outOfMemory;
    return readOnly ? ERRORS.writingScriptReadOnly : null;
  }

  // LuaHost

  call(
    memory: Uint8Array,
    ranges: Int32Array,
    at: number,
    count: number,
    protocol: 2 | 3,
  ): boolean {
    const { reply } = this;
    const { pushes } = this.#host;
    const args = this.#argumentsOf(memory, ranges, at, count);
    reply.clear();
    reply.protocol = protocol;
    const entry = this.#endedWith ?? this.#find(args);
    if (typeof entry === 'string') {
      reply.error(entry);
      return this.#endedWith !== null;
    }
    const pushedBefore = pushes.madeBytes;
    const { session } = this.#runner;
    session.exceededLimits = false;
    const refusal = this.#refusalOf(entry, args);
    if (refusal === null) {
      this.#calledWrite ||= entry.isWrite;
      this.#runner.callWithin(entry, args, reply);
    } else {
      this.#host.statistics.rejected[entry.id]++;
      reply.error(refusal);
      this.#host.statistics.countError(errorCode(reply.bytes, 0));
      if (this.#budget.hasWritten && TRANSIENT_REFUSALS.has(refusal)) this.end(refusal);
    }
    if (reply.bytes[0] === MINUS) {
      this.#lastError = reply.bytes.slice(0, Math.min(reply.length - 2, LARGE_REPLY_BYTES));
      // The command itself refused to exceed the limits. Earlier writes are rolled back as if the script had exceeded
      // them.
      if (session.exceededLimits && this.#budget.hasWritten) this.end(ERRORS.scriptTooLarge);
    }
    const isLarge = reply.length > LARGE_REPLY_BYTES;
    if (reply.overflowed || (isLarge && reply.length > this.limitBytes)) {
      reply.clear();
      reply.error(ERRORS.replyTooLargeForScript);
    }
    const pushedBytes = pushes.madeBytes - pushedBefore;
    if ((entry.isWrite || pushedBytes > 0) && !this.#budget.checkMemory(entry, pushedBytes)) {
      this.end(ERRORS.scriptTooLarge);
    }
    return this.#endedWith !== null || entry.mayTakeLong || isLarge;
  }

  mayRun(
    memory: Uint8Array,
    ranges: Int32Array,
    at: number,
    count: number,
  ): 'yes' | 'no' | 'unknown' {
    const args = this.#argumentsOf(memory, ranges, at, count);
    const entry = this.#find(args);
    if (typeof entry === 'string' || this.#session === null) return 'unknown';
    return checkPermissions(this.#session.user, entry, args, deniedAt) === null ? 'yes' : 'no';
  }

  /** Limits the compilation, or the loading of a library, that follows. */
  limitLoading(maxMs: number): void {
    this.#loadingEndsMs = this.#host.clock.monotonicMs() + maxMs;
  }

  check(): 'go-on' | 'kill' | 'pause' {
    const nowMs = this.#host.clock.monotonicMs();
    if (!this.running) return this.#checkLoading(nowMs);
    if (this.#endedWith !== null) return 'kill';
    const answer = this.#budget.checkTime(nowMs, this.#mayPause);
    if (answer === 'kill') this.end(ERRORS.scriptTooLong(this.#host.limits.scriptStallMs));
    return answer;
  }

  #checkLoading(nowMs: number): 'go-on' | 'kill' {
    if (this.#loadingEndsMs === Number.POSITIVE_INFINITY) return 'go-on';
    return this.#budget.allowsMore(nowMs) && nowMs < this.#loadingEndsMs ? 'go-on' : 'kill';
  }

  log(level: number, text: string): void {
    this.#host.lua.log(level, text);
  }

  sha1(bytes: Uint8Array): string {
    return this.#host.lua.sha1(bytes);
  }

  #argumentsOf(memory: Uint8Array, ranges: Int32Array, at: number, count: number): Arguments {
    const args = this.#args;
    const own = args.prepare(memory, count);
    for (let i = 0; i < 2 * count; i++) own[i] = ranges[at + i];
    return args;
  }

  /** Looks up the command that the arguments name. Returns an error line on failure. */
  #find(args: Arguments): CommandEntry | string {
    const command = this.#host.node.commands.find(args);
    if (command === undefined) return ERRORS.unknownToScript;
    const isContainer = command.subcommands.length > 0 && args.count > 1;
    const entry = isContainer ? command.subcommand(args) : command;
    if (entry === undefined) return ERRORS.unknownToScript;
    return entry.allowsCount(args.count) && entry.run !== undefined ? entry : ERRORS.scriptArity;
  }

  /** Returns the error if the script may not run this command; otherwise null. */
  #refusalOf(entry: CommandEntry, args: Arguments): string | null {
    const session = this.#session;
    if (session === null || (entry.notInScripts && !this.#isDebug(entry))) {
      return ERRORS.notFromScript;
    }
    const why = session.user.unrestricted ? null : whyDenied(session, entry, args);
    if (why !== null) return ERRORS.deniedToScript(why);
    if (entry.formatLevel > this.#host.formatLevel) return ERRORS.olderMembers;
    const { limits } = this.#host;
    if (growsLongKey(entry, args, limits)) return MEMORY_ERRORS.keyName(limits.keyBytes);
    if (keyBytesInEffects(entry, args, this.#host.formatLevel) > limits.queryBufferBytes)
      return ERRORS.tooManyForKey;
    const tooLarge = refusalOfSize(args, this.#host.limits);
    if (tooLarge !== null) return tooLarge;
    if ((entry.isWrite || entry.mayReplicate) && this.#mayOnlyRead) return ERRORS.readOnlyScript;
    if (hasBlockOption(entry, args) && !isAfter72(this.#host.node.engine))
      return ERRORS.blockFromScript(args.text(0));
    const refusal = entry.isWrite ? this.#refusalOfWrite(session, entry) : null;
    if (refusal !== null || !entry.hasKeys) return refusal;
    if (namesReservedKey(entry, args)) return ERRORS.reservedKeyPrefix;
    if (!this.#host.clusterMode) return null;
    return this.#refusalOfSlot(slotOf(entry, args, this.#host.keyspace));
  }

  /** Redis' test suites call DEBUG PROTOCOL from scripts. */
  #isDebug(entry: CommandEntry): boolean {
    return entry.name === 'debug' && this.#host.node.tests?.scriptsMayDebug === true;
  }

  get #mayOnlyRead(): boolean {
    return this.#readOnly || ((this.#call?.flags ?? 0) & NO_WRITES) !== 0;
  }

  #refusalOfWrite(session: Session, entry: CommandEntry): string | null {
    const flags = this.#call?.flags ?? 0;
    const refusal = this.#host.gate.admitWrite(session);
    if (refusal !== null) return refusal.line;
    if (!entry.hasKeys && this.#host.gate.holdsWrites(NO_SLOT)) return ERRORS.scriptMovingSlot;
    if (entry.denyOom && this.#shortage !== null && (flags & ALLOW_OOM) === 0) {
      if (this.#shortage === 'disk') return ERRORS.diskFull;
      if (!this.#calledWrite) return ERRORS.outOfMemory;
    }
    return null;
  }

  #refusalOfSlot(slot: number): string | null {
    if (slot === NO_SLOT || slot === this.#slot) return null;
    const flags = this.#call?.flags ?? 0;
    const allowsAny = (flags & ALLOW_CROSS_SLOT) !== 0;
    if (slot === CROSS_SLOT || (this.#slot !== NO_SLOT && !allowsAny))
      return ERRORS.scriptCrossSlot;
    if (!this.#host.owns(slot)) return ERRORS.scriptForeignSlot;
    if (this.#host.gate.holdsWrites(slot)) return ERRORS.scriptMovingSlot;
    this.#slot = slot;
    return null;
  }
}
