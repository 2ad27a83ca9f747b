/**
 * Implements the state machine of one client connection. It decides when input is consumed and when replies are sent,
 * and passes each request to `admission.ts`, which checks it and has it run.
 *
 * This code does no I/O of its own: the clock, the keyspace and the log come from the {@link SessionHost}. It adds no
 * allocation and no clock reading to a command that can run immediately.
 *
 * Invariants:
 * - Complete requests are answered in order, unless CLIENT REPLY is OFF or SKIP or the connection is closed first.
 * - A reply may have to wait until a batch is committed. No later reply overtakes it, not even an error that waits for
 *   no batch.
 * - Input is consumed only while the connection and the member are below their limits. Otherwise it is buffered and the
 *   socket is paused, so that memory stays bounded (rule W9 in docs/internals/write-path.md).
 * - No client input makes `feed` throw.
 */
import { utf8 } from '#base/bytes.ts';
import type { BackgroundJob } from '#engine/commands/blocked-command.ts';
import type { CommandEntry } from '#engine/commands/command-index.ts';
import type { TrackingMode } from '#engine/commands/connection/tracking-mode.ts';
import { HEAP_BYTES_PER_KEY } from '#engine/commands/memory-limits.ts';
import type { SessionPort } from '#engine/commands/session-port.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import type { RequestDecoder } from '#protocol/resp/decoder.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { MEMORY_ERRORS } from '#protocol/resp/memory-errors.ts';
import { ReplyWriter } from '#protocol/resp/reply.ts';
import { type AdmissionHost, admit, admitKnown } from './admission/client.ts';
import type { ColdWait } from './admission/cold-keys.ts';
import { mayWaitForElement } from './checks.ts';
import { describeSession } from './connection/client-info.ts';
import { ClientState, type ClientStateHost } from './connection/client-state.ts';
import { type ClientConnection, unsentMemory } from './connection/connection.ts';
import { Input } from './connection/input.ts';
import type { Scheduler, ShardState } from './host.ts';
import { PREFETCH_EVERY, prefetchKeys } from './prefetch.ts';
import type { ClientTracking } from './push/client-tracking.ts';
import type { Monitors } from './push/monitors.ts';
import type { Push } from './push/push-queue.ts';
import type { Pushes } from './push/pushes.ts';
import { endByError, refuse } from './admission/rejections.ts';
import type { MemoryShare, MemoryUser, Holdup } from './connection/memory-share.ts';

/** Everything that a session needs from its shard. */
export type SessionHost = ClientStateHost &
  AdmissionHost<Session> &
  Pick<ShardState, 'clientMemory' | 'overloaded' | 'turnMs'> &
  Pick<Scheduler<Session>, 'awaitTurn' | 'ended' | 'resumeLater'> & {
    readonly runner: {
      readonly waker: { forget(session: Session): void };
      timeMicros(): number;
    };
    /** The host releases pushes after the replies, and discards them at a step-down. */
    readonly pushes: Pushes;
    /**
     * Client tracking. The host calls `broadcast` before it releases pushes, and `forgetAll` if invalidations may be
     * missed.
     */
    readonly clientTracking: ClientTracking;
    readonly monitors: Monitors;
  };

/** An upper bound for input that has not run. Its parts already have lower limits. */
const MAX_UNRUN_BYTES = 2 ** 31 - 1;
/**
 * The most output that a connection may leave unsent while client memory is tight. A socket reports that it has
 * drained only if it held this much.
 */
const TIGHT_UNSENT_BYTES = 64 * 1024;

/** After slow commands of this total duration, a pipeline continues in the next event-loop iteration. */
const YIELD_MS = 50;
/** The same after this many commands without a login, so that a flood from anonymous clients keeps iterations short. */
const YIELD_ANONYMOUS_COMMANDS = 16;

export class Session extends ClientState<SessionHost> implements SessionPort, MemoryUser {
  /** The duration of the slow commands that have run since this session last yielded. */
  slowCommandMs = 0;
  /**
   * Set by the host: the session is released at the end of this iteration; its position among the pending sessions, or
   * -1.
   */
  awaited = false;
  pendingAt = -1;
  /** This session's share of the host's total of pending reply bytes. */
  countedBytes = 0;
  waitQueue: MemoryUser['waitQueue'] = null;
  /** See `ColdKeys`. */
  coldWait: ColdWait | null = null;
  readonly input: Input;
  readonly memory: MemoryShare;
  readonly #decoder: RequestDecoder;
  /** The parked command, which the host has deferred. */
  #parkedEntry: CommandEntry | null = null;
  #parkedArgs: Arguments | null = null;
  /** The host resumed the parked command while the output was full, and will not resume it again. */
  #parkedIsDue = false;
  /** The client has half-closed the connection, and some of its input has not been consumed. */
  #lastHeld = false;
  #consuming = false;
  /** The running commands did not arrive just now, but have waited in this session. */
  #isDelayed = false;
  #ended = false;
  /** The value of `lastWrite` when the client last had no unsent replies. */
  #answeredWrite = 0;

  constructor(connection: ClientConnection, host: SessionHost) {
    super(connection, host);
    this.input = new Input(connection, host.clientMemory);
    this.memory = host.clientMemory.open(this, connection.fixedBytes);
    this.#decoder = this.input.decoder;
    this.authChanged();
  }

  // Methods that the shard calls.

  /** Receives bytes[start, end) without retaining the array. Runs as many commands as allowed and buffers the rest. */
  feed(bytes: Uint8Array, start: number, end: number): void {
    if (this.#ended || this.closing) return;
    this.lastInputMs = this.host.turnMs;
    this.host.statistics.countInput(end - start);
    this.#decoder.feed(bytes, start, end);
    if (!this.input.stopped) {
      this.#consume();
      return;
    }
    if (this.blocked || this.held || this.#waitsForReader) this.input.wait();
    else this.input.stop();
    this.memory.update();
  }

  /** Handles a half-close: the connection closes after all commands have been answered. */
  endInput(): void {
    const willReply = this.blockedJob !== null || !(this.blocked || this.held);
    if (this.input.stopped && willReply) this.#lastHeld = true;
    else this.closeAfterReply();
  }

  /**
   * Continues with buffered input, if allowed, after an overload, a parked command or {@link SessionHost.resumeLater}.
   */
  resume(): void {
    if (!this.input.stopped || this.#consuming || this.#ended) return;
    if (this.blocked) return;
    this.#parkedIsDue = this.#mustStop();
    if (this.#parkedIsDue) return;
    this.input.stopped = false;
    this.#isDelayed = true;
    this.#consume();
    this.#isDelayed = false;
    if (!this.input.stopped && !this.#ended) this.input.resumeReading();
  }

  /**
   * Sends the leading replies that wait for at most batch `index`. Call it after the commit and the lease check. -1
   * sends the replies that wait for neither, and 0 also those that wait only for the lease.
   */
  release(batch: number): void {
    if (this.#ended) return;
    const { output } = this;
    this.host.statistics.countOutput(output.release(batch, this.connection));
    this.memory.measure();
    if (this.closing && output.empty) {
      this.connection.close();
      this.#end();
    } else if (this.input.stopped && !this.#consuming && !this.#mustStop()) {
      if (!this.#waitsForHost && !this.blocked) this.host.resumeLater(this);
    } else if (this.input.paused && !this.#consuming && this.#waitsForReader) {
      this.input.wait();
    }
  }

  override monitor(): void {
    this.orderPushes();
    this.host.monitors.add(this);
    this.monitoring = true;
  }

  override reset(): void {
    super.reset();
    this.host.monitors.delete(this);
    this.monitoring = false;
  }

  override track(mode: TrackingMode | null): void {
    this.orderPushes();
    this.host.clientTracking.track(this, mode);
  }

  override push(push: Push): void {
    this.host.pushes.add(this, push);
  }

  override acceptsPush(): boolean {
    return this.host.pushes.accepts(this);
  }

  /** Some reply is pending: it waits for a commit or for the lease. */
  get hasPending(): boolean {
    return this.output.hasPending;
  }

  /** The newest batch that a pending reply waits for; -1 if no reply is pending. */
  get pendingBatch(): number {
    return this.output.lastBatch;
  }

  /** Bytes of output not handed to the connection yet. */
  get pendingBytes(): number {
    return this.output.bytes;
  }

  /** Input is held back: a limit was reached, or a command is parked. */
  get stopped(): boolean {
    return this.input.stopped;
  }

  /** The socket is paused until the client reads, or until an element arrives for a client that may have left. */
  get mayBeDeadlocked(): boolean {
    return (
      this.input.paused && (this.#waitsForReader || this.blockedEntry?.isBlockingWrite === true)
    );
  }

  /** No event reports that the limit on unsent output has risen, so the host must check again now and then. */
  recheckOutput(): void {
    if (this.input.stopped && this.connection.bufferedBytes > 0) this.host.awaitTurn(this);
  }

  /** The session has state that cannot survive a step-down: pending replies, MULTI or WATCH (W6). */
  get dependsOnRole(): boolean {
    return this.hasPending || this.transaction.open || this.transaction.isWatching;
  }

  /** The session receives pushes: Pub/Sub messages, MONITOR output or invalidations. */
  get listens(): boolean {
    return this.monitoring || this.tracking !== null || !this.subscribed.empty;
  }

  /** Discards all pending replies and closes immediately (W6, CLIENT KILL, a removed user). */
  override abort(): void {
    if (this.#ended) return;
    this.connection.destroy();
    this.#end();
  }

  override kill(): void {
    if (this.#consuming) this.closeAfterReply();
    else this.abort();
  }

  /** Runs no more commands, and closes the connection when the replies to those that have run are sent. */
  closeAfterPendingReplies(): void {
    this.closeAfterReply();
    this.host.awaitTurn(this);
  }

  /** Closes the connection immediately because it has too much unread output. */
  cutOff(): void {
    this.host.statistics.replyCuts++;
    this.abort();
  }

  /** The socket is gone. */
  closed(): void {
    this.#end();
    this.memory.close();
  }

  /** Also closes a socket that is still sending the last replies of a session that has ended. */
  evict(): void {
    this.connection.destroy();
    this.#end();
  }

  get bufferBytes(): number {
    const { connection, output, pushes, tracking } = this;

    const unsent =
      output.memoryBytes + (connection.bufferedBytes > 0 ? unsentMemory(connection) : 0);
    let bytes = this.inputBytes + this.transaction.watchBytes + unsent;
    if (pushes !== null) bytes += pushes.ownBytes;
    if (tracking !== null) bytes += tracking.prefixBytes;

    if (this.blockedEntry === null) return bytes;
    return bytes + this.blockedArgs.bytes.length * 2 + this.blockedArgs.count * HEAP_BYTES_PER_KEY;
  }

  get inputBytes(): number {
    const parkedBytes = this.#parkedArgs === null ? 0 : this.#parkedArgs.bytes.length;
    // A socket without unsent output can still hold input that it has read after a pause.
    const socketBytes = this.connection.bufferedBytes > 0 ? 0 : (this.connection.memoryBytes ?? 0);
    return this.#decoder.memoryBytes + this.transaction.bytes + parkedBytes + socketBytes;
  }

  get holdup(): Holdup {
    if (this.authRequired) return 'anonymous';
    const { input } = this;
    if (this.connection.bufferedBytes > 0) return 'client';
    if (this.hasPending || this.pushes?.empty === false) return 'member';
    return (input.stopped || input.awaitsMemory) && this.blockedEntry === null
      ? 'member'
      : 'client';
  }

  get awaitsWrite(): boolean {
    const hasReplies = this.hasPending || this.connection.bufferedBytes > 0;
    return hasReplies && this.lastWrite !== this.#answeredWrite;
  }

  get unreadPushBytes(): number {
    return this.pushes === null ? 0 : this.connection.bufferedBytes;
  }

  /** The connection's own buffer has run empty. */
  drained(): void {
    this.memory.measure();
    if (!this.#waitsForHost) this.resume();
  }

  get ended(): boolean {
    return this.#ended;
  }

  /** The number of buffered input bytes. */
  get heldInputBytes(): number {
    return this.#decoder.heldBytes;
  }

  override describe(args: Arguments = this.host.runner.args): string {
    const argumentBytes = this.#consuming ? args.byteLength : this.#decoder.argumentBytes;
    return describeSession(this, this.host, argumentBytes);
  }

  protected override authChanged(): void {
    this.input.setLimits(this.host.limits, !this.authRequired);
    if (this.tracking !== null) this.host.clientTracking.userChanged(this, this.tracking);
  }

  /** The host's limits have changed. */
  limitsChanged(): void {
    this.authChanged();
  }

  // Methods that admission and the runner call.

  /**
   * Holds the command until the host resumes the session. Later commands wait behind it. Returns the kept arguments.
   */
  park(entry: CommandEntry, args: Arguments): Arguments {
    this.#parkedEntry = entry;
    // The arguments of a command that was parked before are already a copy.
    this.#parkedArgs = args === this.#decoder.args ? args.copy() : args;
    this.input.stop();
    return this.#parkedArgs;
  }

  /** Parks the command until CLIENT PAUSE ends. If the client disconnects first, the command never runs. */
  hold(entry: CommandEntry, args: Arguments): void {
    this.park(entry, args);
    this.held = true;
    this.input.wait();
    this.host.waits.add(this, 'pause');
  }

  timeMicros(): number {
    return this.host.runner.timeMicros();
  }

  /** The job that the blocked command waits for, if any. */
  get blockedJob(): BackgroundJob | null {
    const awaits = this.blockedCommand?.awaits;
    return awaits !== undefined && 'cancel' in awaits ? awaits : null;
  }

  /** The client has closed its connection, or the member is closing it. */
  get hasLeft(): boolean {
    return this.closing || this.#lastHeld || this.connection.hasPeerClosed?.() === true;
  }

  /** True if the client gave up on a blocking write while that waited to start. It would take an element for nobody. */
  hasAbandoned(entry: CommandEntry, args: Arguments): boolean {
    return (this.#isDelayed || this.parked) && mayWaitForElement(entry, args) && this.hasLeft;
  }

  /** A command is parked. */
  get parked(): boolean {
    return this.#parkedEntry !== null;
  }

  /**
   * Ends this session without closing the connection, so that the client can be proxied to another member. Returns all
   * input that has not run, starting with the parked command.
   */
  leave(): Uint8Array<ArrayBuffer> {
    const entry = this.#parkedEntry;
    const args = this.#parkedArgs;
    const unrun = new ReplyWriter(MAX_UNRUN_BYTES);
    if (entry !== null && args !== null && this.hasAbandoned(entry, args)) {
      const error = utf8(`-${ERRORS.unblockedByClose}\r\n`);
      this.connection.send(error, 0, error.length);
    } else if (args !== null) {
      // Encode the parked command as a request again.
      unrun.array(args.count);
      for (let i = 0; i < args.count; i++) unrun.bulk(args.bytes, args.start(i), args.end(i));
    }
    unrun.raw(this.#decoder.takeRest());
    if (unrun.overflowed) this.connection.destroy();
    this.#end();
    this.memory.close();
    return unrun.bytes.subarray(0, unrun.length);
  }

  /**
   * Discards a reply that exceeded the limit and begins at `from`. The client gets an error instead, which waits for
   * `awaited` as the reply would have. If the command has changed keys, an error would wrongly report that it failed,
   * so the connection is closed.
   */
  overflow(from: number, awaited: number, hasWritten: boolean): void {
    const { output } = this;
    const { writer } = output;
    writer.overflowed = false;
    writer.replaceWithError(from, MEMORY_ERRORS.reply(writer.maxBytes));
    if (hasWritten || writer.overflowed || output.ordersPushes) {
      writer.truncate(from);
      writer.overflowed = false;
      this.cutOff();
      return;
    }
    this.host.statistics.countError(writer.bytes, from);
    output.finish(from, awaited);
  }

  // Consuming input.

  #consume(): void {
    const { host, output } = this;
    const decoder = this.#decoder;
    this.#consuming = true;
    this.slowCommandMs = 0;
    if (this.memory.countedBytes === 0 && output.empty) this.#answeredWrite = this.lastWrite;
    output.begin();
    this.#retryParked();
    // `connection.bufferedBytes` does not change during this loop.
    const freeBytes = host.clientMemory.isOver
      ? -1
      : this.#maxUnsentBytes - this.connection.bufferedBytes;
    for (let done = 0; !this.closing && !this.#ended && !this.input.stopped; done++) {
      // Keys of other databases are stored under different names.
      if ((done & (PREFETCH_EVERY - 1)) === 0 && this.database === 0) {
        prefetchKeys(decoder, host.keyspace);
      }
      const floods = done >= YIELD_ANONYMOUS_COMMANDS && this.authRequired;
      const yields = (floods || this.slowCommandMs > YIELD_MS) && decoder.hasUnparsedInput;
      if (host.overloaded || output.bytesSoFar > freeBytes || yields) {
        this.input.stop();
        break;
      }
      const decoded = decoder.next();
      if (decoded === 'more') break;
      if (decoded === 'error') {
        if (decoder.isOverLimit) host.statistics.queryCuts++;
        endByError(this, host, decoder.error);
        break;
      }
      if (decoded === 'skipped') refuse(this, host, null, decoder.skipError);
      else admit(this, host, decoder.args);
      if (!this.parked) this.memory.waitedMs = 0;
    }
    this.#consuming = false;
    if (this.#lastHeld) this.endInput();
    host.keyspace.endPrefetch();
    if (this.#ended) {
      decoder.close();
      return;
    }
    if (output.bytesSoFar + this.connection.bufferedBytes > host.limits.maxUnreadBytes)
      this.cutOff();
    else host.awaitTurn(this);
    // EXEC will fail. If the queue were kept, each later command would be refused for its size too.
    const dropsQueue = decoder.isSkipping || (this.transaction.broken && host.clientMemory.isTight);
    if (dropsQueue && this.transaction.open) this.transaction.abort();
    if (host.clientMemory.isTight) decoder.trim(0);
    else if (this.input.stopped) decoder.trim();
    this.memory.measure();
    if (!this.parked) this.input.admitRequest(this.memory, this.transaction.bytes);
    if (this.memory.countedBytes > 0) this.memory.update();
  }

  #retryParked(): void {
    const entry = this.#parkedEntry;
    const args = this.#parkedArgs;
    if (entry === null || args === null) return;
    this.#parkedEntry = null;
    this.#parkedArgs = null;
    if (this.held) {
      this.held = false;
      if (this.closing) return;
    }
    admitKnown(this, this.host, entry, args);
    if (!this.input.stopped) this.host.waits.delete(this);
    if (!this.parked) this.memory.waitedMs = 0;
  }

  /** The host has not resumed the parked command yet. */
  get #waitsForHost(): boolean {
    return this.#parkedEntry !== null && !this.#parkedIsDue;
  }

  /** No command runs until the client reads its replies. */
  get #waitsForReader(): boolean {
    return !this.parked && this.connection.bufferedBytes > this.#maxUnsentBytes;
  }

  #mustStop(): boolean {
    const unsent = this.pendingBytes + this.connection.bufferedBytes;
    // A connection that waits for its own reader does not wait for client memory yet.
    return this.host.overloaded || unsent > this.#maxUnsentBytes || this.memory.waitIfOver();
  }

  get #maxUnsentBytes(): number {
    const { clientMemory, limits } = this.host;
    const { pendingReplyBytes } = limits;
    return clientMemory.isTight
      ? Math.min(pendingReplyBytes, TIGHT_UNSENT_BYTES)
      : pendingReplyBytes;
  }

  #end(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.discardTransaction();
    this.output.clear();
    this.pushes?.clear();
    if (!this.subscribed.empty) this.host.publisher.subscriptions.forget(this);
    this.host.clientTracking.leave(this);
    if (this.monitoring) this.host.monitors.delete(this);
    // The running command may still read its arguments.
    if (!this.#consuming) this.#decoder.close();
    this.#parkedArgs = null;
    this.#parkedEntry = null;
    if (this.blocked) this.host.runner.waker.forget(this);
    this.host.waits.delete(this);
    this.host.clientMemory.requests.finish(this.memory);
    this.host.ended(this);
  }
}
