/**
 * Runs scripts and functions within the execution unit of the calling command. Each command that a script calls is
 * checked ({@link ScriptAdmission}) and then executed by the same runner as a client's command. As in Redis, an
 * ordinary error after a write does not undo the write.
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
import { LuaEngine, type LuaHost, type LuaOutcome } from '#engine/lua/engine.ts';
import type { Savepoint } from '#storage/keyspace/effects/savepoint.ts';
import { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { MEMORY_ERRORS } from '#protocol/resp/memory-errors.ts';
import { ReplyWriter } from '#protocol/resp/reply.ts';
import {
  isAfter72,
  ScriptAdmission,
  type ScriptAdmissionHost,
} from '#node/session/admission/script.ts';
import { errorCode, NO_SLOT } from '#node/session/checks.ts';
import type { ShardState } from '#node/session/host.ts';
import type { Pushes } from '#node/session/push/pushes.ts';
import type { Session } from '#node/session/session.ts';
import { ScriptBudget } from './script-budget.ts';

export interface ScriptHost
  extends ScriptAdmissionHost,
    Pick<ShardState, 'clientMemory' | 'clock' | 'lua' | 'statistics'> {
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

/** An interpreter whose memory grows beyond this during a run is replaced afterwards. */
const LARGE_ENGINE_BYTES = 16 * 1024 * 1024;
/** The size of an interpreter that has reached its limit, as a multiple of that limit. */
const HEAP_OVERHEAD = 1.5;
/** The time is checked after a command with a larger reply. */
const LARGE_REPLY_BYTES = 64 * 1024;

/** Clients retry after errors with these codes, so a script that has already written is rolled back. */
const RETRIED_CODES: ReadonlySet<string> = new Set(['NOREPLICAS', 'TRYAGAIN']);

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
  /** Bits of `SCRIPT_FLAGS`; null for a script without a shebang line. */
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
  readonly #admission: ScriptAdmission;
  readonly #budget: ScriptBudget;
  readonly #savepoint: Savepoint;
  readonly #host: ScriptHost;
  readonly #runner: CommandRunner;
  readonly #args = new Arguments();
  #call: ScriptCall | null = null;
  #session: Session | null = null;
  /** The connection's database, which is restored after the script in case it called SELECT. */
  #database = 0;
  #mayPause = false;
  /** A script has left much memory for the garbage collector. */
  #leftGarbage = false;
  #engineBytesAtStart = 0;
  /** The unused memory that a script may borrow, as of the last tick. */
  #spareBytes = 0;
  /** The error that the script is being ended with; null while it may continue. */
  #endedWith: string | null = null;
  /** SCRIPT KILL or FUNCTION KILL has set {@link #endedWith}. */
  #isKilled = false;
  /** The script or one of its commands has exceeded a limit that Redis does not have. */
  #hasExceeded = false;
  #hasPublished = false;
  #isInCommand = false;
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
    this.#admission = new ScriptAdmission(host);
    this.#budget = new ScriptBudget(host);
    this.#savepoint = host.keyspace.newSavepoint();
  }

  /** The memory limit of an interpreter, in bytes. It depends on `maxmemory`. */
  get limitBytes(): number {
    const eighth = (this.#host.node.settings.residentLimitBytes || Infinity) / 8;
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
    const { limits, node } = this.#host;
    this.#spareBytes = node.memory.spareLuaBytes;
    this.reply.maxBytes = Math.min(
      Math.min(this.limitBytes, limits.replyBytes) + this.#spareBytes,
      node.memory.affordableLuaReplyBytes,
    );
  }

  #collectGarbage(): void {
    if (!this.#leftGarbage) return;
    this.#leftGarbage = false;
    this.#host.lua.collectGarbage();
    this.#host.clientMemory.measure();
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
    const slot =
      keys === 0 || !clusterMode
        ? NO_SLOT
        : keyspace.slotOf(args.bytes, args.start(firstKey), args.end(firstKey));
    const refusal = this.#budget.timeIsUp
      ? ERRORS.scriptTooLong(this.#host.limits.scriptStallMs)
      : this.#admission.admitScript(call.flags, readOnly, slot);
    if (refusal !== null) {
      if (this.#budget.timeIsUp) reply.limitError(refusal);
      else reply.error(refusal);
      return;
    }
    this.#collectGarbage();
    this.#call = call;
    this.#session = session;
    this.#database = session.database;
    if (called !== null && called.memory.seenBatch > keyspace.awaitedBatch) {
      keyspace.awaitedBatch = called.memory.seenBatch;
    }
    this.#endedWith = null;
    this.#isKilled = false;
    this.#hasExceeded = false;
    this.#hasPublished = false;
    this.#mayPause = !session.inTransaction;
    this.#pushesBefore = session.inTransaction ? this.#host.pushes.undecidedCount : 0;
    this.#engineBytesAtStart = call.engine.bytes.length;
    call.engine.borrow(this.#spareBytes);
    this.#budget.start();
    this.#savepoint.set();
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
    const isOutdated = this.#admission.hasLostSlot || keyspace.rewinds !== before.rewinds;
    if (isOutdated) this.end(ERRORS.scriptOutdated);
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
    if (this.#endedWith === null) this.#isKilled = true;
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
    } catch (error) {
      // No undo is reliable after half a command. As outside a script, the member exits before it logs anything.
      if (this.#isInCommand) throw error;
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
    this.#hasExceeded ||= outcome === 'out-of-memory' || outcome === 'recovered';
    if (this.#endedWith !== null) {
      // After a kill the interpreter's error also names the script and the line, as in Redis.
      this.#fail(this.#isKilled ? errorOf(engine) : this.#endedWith);
      return;
    }
    // Redis has no such limit, so neither the script's writes nor the rest of its transaction are prepared for it.
    if (this.#hasExceeded && (this.#hasActed || this.#runner.session.inTransaction)) {
      const hasReturned = outcome === 'done' || outcome === 'recovered';
      this.#fail(hasReturned ? ERRORS.scriptTooLarge : errorOf(engine));
      return;
    }
    if (this.#repeatsError(engine)) {
      this.#host.statistics.countError(engine.bytes, engine.replyStart, -1);
    }
    reply.raw(engine.bytes, engine.replyStart, engine.replyEnd);
    if (reply.overflowed && this.#hasActed) {
      reply.overflowed = false;
      this.#hasExceeded = true;
      this.#fail(MEMORY_ERRORS.reply(reply.maxBytes));
      return;
    }
    this.#cleanUp();
  }

  /**
   * An interpreter's memory never shrinks, so a large one is discarded. The interpreter for functions holds their state
   * and is discarded only after a failure, or to return borrowed memory.
   */
  #releaseMemory({ engine, called, discardEngine }: ScriptCall, outcome: LuaOutcome): void {
    const hasGrown = engine.bytes.length > Math.max(this.#engineBytesAtStart, LARGE_ENGINE_BYTES);
    if (!hasGrown) return;
    const hasBorrowed =
      this.#spareBytes > 0 && engine.bytes.length > engine.limitBytes * HEAP_OVERHEAD;
    if (called !== null && outcome === 'done' && !hasBorrowed) return;
    discardEngine();
    this.#leftGarbage = true;
    // The next tick frees the interpreter.
    this.#budget.awaitsTick = true;
  }

  /** The script has done something that a rollback undoes. */
  get #hasActed(): boolean {
    return this.#hasPublished || this.#budget.hasWritten;
  }

  #endAsTooLarge(): void {
    this.end(ERRORS.scriptTooLarge);
    this.#hasExceeded = true;
    this.#leftGarbage = true;
  }

  /** Whether the script's reply is the error that its last failed command returned. */
  #repeatsError({ bytes, replyStart }: LuaEngine): boolean {
    const { length } = this.#lastError;
    if (length === 0) return false;
    return compareBytes(bytes, replyStart, replyStart + length, this.#lastError, 0, length) === 0;
  }

  /** Rolls the script back and replies with the error. */
  #fail(error: string): void {
    const { pushes } = this.#host;
    if (this.#savepoint.canRollBack) this.#savepoint.rollBack();
    else this.failedRollback ??= error;
    pushes.cancel(this.#pushesBefore);
    this.#cleanUp();
    this.#runner.reply.error(error);
  }

  #cleanUp(): void {
    this.#savepoint.forget();
    const memory = this.#call?.called?.memory;
    if (memory !== undefined) memory.seenBatch = this.#runner.seenBatch;
    this.paused = false;
    this.#session?.select(this.#database);
    // An enclosing transaction reads this.
    if (this.#hasExceeded) this.#runner.reply.exceededLimit = 'budget';
    this.#call = null;
    this.#session = null;
    this.#lastError = NO_ERROR;
    this.reply.clear();
    this.#args.reset(this.reply.bytes);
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
    const entry = this.#endedWith ?? this.#admission.find(args);
    if (typeof entry === 'string') {
      reply.error(entry);
      return this.#endedWith !== null;
    }
    const pushedBefore = pushes.madeBytes;
    const { tier } = this.#host.keyspace;
    const loadsBefore = tier === null ? 0 : tier.blockingLoads;
    const { session } = this.#runner;
    const refusal =
      this.#session === null
        ? ERRORS.notFromScript
        : this.#admission.admitCommand(session, entry, args);
    if (refusal === null) {
      this.#isInCommand = true;
      this.#runner.callWithin(entry, args, reply);
      this.#isInCommand = false;
      this.#hasPublished ||= entry.isAboutChannels && entry.mayReplicate;
    } else {
      this.#host.statistics.rejected[entry.id]++;
      const { isTooLarge } = this.#admission;
      if (isTooLarge) reply.limitError(refusal);
      else reply.error(refusal);
      const code = errorCode(reply.bytes, 0);
      this.#host.statistics.countError(reply.bytes, 0);
      // Redis never stops a script for OOM after its first write, so scripts are not prepared for a full disk.
      const undoesScript = isTooLarge || RETRIED_CODES.has(code) || refusal === ERRORS.diskFull;
      if (this.#budget.hasWritten && undoesScript) this.end(refusal);
    }
    if (reply.bytes[0] === MINUS) {
      this.#lastError = reply.bytes.slice(0, Math.min(reply.length - 2, LARGE_REPLY_BYTES));
    }
    if (reply.exceededLimit === 'capture') {
      this.end(text(reply.bytes, 1, reply.length - 2));
      this.#hasExceeded = true;
      return true;
    }
    const isLarge = reply.length > LARGE_REPLY_BYTES;
    if (reply.overflowed || (isLarge && reply.length > this.limitBytes + this.#spareBytes)) {
      reply.clear();
      reply.limitError(ERRORS.replyTooLargeForScript);
      if (this.#hasActed) this.end(ERRORS.replyTooLargeForScript);
    }
    // Redis has no such limit, so no write is safe, even after the script has caught the error.
    this.#hasExceeded ||= reply.exceedsBudget;
    if (this.#hasExceeded && this.#hasActed) this.#endAsTooLarge();
    const pushedBytes = pushes.madeBytes - pushedBefore;
    if ((entry.isWrite || pushedBytes > 0) && !this.#budget.checkMemory(entry, pushedBytes)) {
      this.#endAsTooLarge();
    }
    const hasBlocked = tier !== null && tier.blockingLoads !== loadsBefore;
    return this.#endedWith !== null || entry.mayTakeLong || isLarge || hasBlocked;
  }

  mayRun(
    memory: Uint8Array,
    ranges: Int32Array,
    at: number,
    count: number,
  ): 'yes' | 'no' | 'unknown' {
    const args = this.#argumentsOf(memory, ranges, at, count);
    const entry = this.#admission.find(args);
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
    if (answer !== 'kill') return answer;
    this.end(ERRORS.scriptTooLong(this.#host.limits.scriptStallMs));
    this.#hasExceeded = true;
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
}

/** Returns the interpreter's error reply without the `-` and the line ending. */
function errorOf({ bytes, replyStart, replyEnd }: LuaEngine): string {
  return text(bytes, replyStart + 1, replyEnd - 2);
}
