/**
 * Buffers a connection's replies until they may be sent, and implements CLIENT REPLY.
 *
 * A reply that waits for no commit can be sent at the end of the current event-loop iteration. It goes into the
 * connection's segment of a buffer that all connections share. The first reply that must wait for a commit moves the
 * connection's unsent replies to a private buffer. Later replies also go there, to stay in order, until that buffer is
 * empty.
 *
 * Invariants:
 * - A connection has replies in only one of the two buffers.
 * - It has none in the shared buffer after the iteration ends ({@link Output.release} moves unsent ones to the private
 *   buffer).
 * - One connection at a time writes to the shared buffer, and it calls {@link Output.begin} first.
 */
import type { ReplyMode } from '#engine/commands/session-port.ts';
import { ReplyWriter } from '#protocol/resp/reply.ts';
import type { PushQueue } from '#node/session/push/push-queue.ts';
import type { ClientConnection } from './connection.ts';
import { LEAVES_AT_ONCE, WAITS_FOR_LEASE, PendingReplies } from './pending-replies.ts';

/**
 * If the shared buffer holds more than this, a connection uses its private buffer, so that the largest reply still
 * fits.
 */
const MAX_SHARED_BYTES = 1024 * 1024;
/** Output larger than this is given to the connection instead of being copied. */
const GIVEN_BYTES = 8 * 1024 * 1024;

export class Output {
  /** The buffer that replies are currently written to: the shared or the private one. */
  writer: ReplyWriter;
  readonly #shared: ReplyWriter;
  #protocol: 2 | 3 = 2;
  /**
   * This connection's segment of the shared buffer is [from, end). The part before `onceEnd` can be sent immediately.
   */
  #from = 0;
  #onceEnd = 0;
  #end = 0;
  #own: ReplyWriter | null = null;
  /** The pending ranges of the private buffer. */
  readonly #pending = new PendingReplies();
  #mode: ReplyMode = 'on';
  /** CLIENT REPLY SKIP: 2 while that command runs, 1 while the next one does. */
  #skip = 0;
  /** Replies are dropped: the mode is not `on`, or one is skipped. */
  #silent = false;
  /** Set by {@link answerAlways}. */
  #forceReply = false;
  /** Set if the current reply turns pushes on or off or changes their format. Later pushes wait in this queue. */
  #laterPushes: PushQueue | null = null;
  /** The newest batch awaited by the pushes that were written before that reply. */
  #earlierPushesBatch = LEAVES_AT_ONCE;

  constructor(shared: ReplyWriter) {
    this.#shared = shared;
    this.writer = shared;
  }

  get protocol(): 2 | 3 {
    return this.#protocol;
  }

  set protocol(protocol: 2 | 3) {
    this.#protocol = protocol;
    this.writer.protocol = protocol;
  }

  setMode(mode: ReplyMode): void {
    if (mode === 'skip') {
      if (this.#mode === 'on') this.#skip = 2;
    } else {
      this.#mode = mode;
      this.#skip = 0;
    }
    this.#silent = this.#mode !== 'on' || this.#skip > 0;
  }

  /** The CLIENT REPLY mode of the next reply. */
  get mode(): ReplyMode {
    return this.#mode === 'on' && this.#skip > 0 ? 'skip' : this.#mode;
  }

  /** Restores the {@link mode} that the connection had on another member. */
  continueIn(mode: ReplyMode): void {
    this.setMode(mode);
    // The other member has already skipped the reply to CLIENT REPLY SKIP itself.
    if (mode === 'skip') this.#skip = 1;
  }

  /** Selects the buffer before this connection's commands run. */
  begin(): void {
    const shared = this.#shared;
    if (!this.#pending.empty) {
      // The limit may have been low when the private buffer was selected.
      if (this.writer.maxBytes < shared.maxBytes) this.writer.maxBytes = shared.maxBytes;
      return;
    }
    if (this.#from === this.#end) {
      this.#from = shared.length;
      this.#onceEnd = shared.length;
      this.#end = shared.length;
      if (shared.length > MAX_SHARED_BYTES) {
        this.#moveToOwn(this.#end);
        return;
      }
    } else if (shared.length !== this.#end) {
      // Other connections have written since, so the segment cannot be extended.
      this.#moveToOwn(this.#from);
      return;
    }
    shared.protocol = this.#protocol;
    this.writer = shared;
  }

  /** The reply that is being written is sent whatever the mode. */
  answerAlways(): void {
    this.#forceReply = true;
  }

  /** Writes all queued pushes before the reply of the running command. */
  bringForward(pushes: PushQueue): void {
    pushes.after = LEAVES_AT_ONCE;
    for (let push = pushes.take(Infinity); push !== null; push = pushes.take(Infinity)) {
      this.writer.raw(push.bytes);
      this.#earlierPushesBatch = Math.max(this.#earlierPushesBatch, push.awaited);
    }
  }

  /** Makes later pushes wait for the reply of the running command. */
  beforePushes(pushes: PushQueue): void {
    this.#laterPushes = pushes;
  }

  /** The reply that is being written changes which pushes the connection gets, and may include earlier ones. */
  get ordersPushes(): boolean {
    return this.#laterPushes !== null;
  }

  /**
   * Completes the reply that starts at offset `from`. It waits for the batch number `batch` (see pending-replies.ts).
   */
  finish(from: number, batch: number): void {
    if (this.#laterPushes === null) {
      this.#finish(from, batch);
      return;
    }
    this.#finish(from, Math.max(batch, this.#earlierPushesBatch));
    this.#earlierPushesBatch = LEAVES_AT_ONCE;
    this.#laterPushes.after = this.lastBatch;
    this.#laterPushes = null;
    this.#forceReply = false;
  }

  #finish(from: number, batch: number): void {
    const { writer } = this;
    if (this.#silent) this.#drop(from);
    const { length } = writer;
    if (length === from) return;
    if (writer !== this.#shared) {
      this.#pending.add(length, batch);
      return;
    }
    if (batch > WAITS_FOR_LEASE) {
      this.#moveToOwn(this.#from);
      const own = this.writer;
      own.moveTail(writer, from);
      this.#pending.add(own.length, batch);
      return;
    }
    if (batch === LEAVES_AT_ONCE && this.#onceEnd === from) this.#onceEnd = length;
    this.#end = length;
  }

  /**
   * Sends the leading replies that wait for batch `batch` or an earlier one, and returns the number of bytes sent.
   * Leaves nothing in the shared buffer.
   */
  release(batch: number, connection: ClientConnection): number {
    const from = this.#from;
    if (from < this.#end) {
      const upTo = batch >= WAITS_FOR_LEASE ? this.#end : this.#onceEnd;
      if (upTo > from && !giveTail(this.#shared, from, upTo, connection)) {
        connection.send(this.#shared.bytes, from, upTo);
      }
      if (upTo < this.#end) {
        this.#moveToOwn(upTo);
      } else {
        this.#from = this.#end;
        this.#onceEnd = this.#end;
      }
      return upTo - from;
    }
    const own = this.#own;
    if (own === null) return 0;
    const end = this.#pending.take(batch);
    if (end <= 0) {
      // A discarded reply may have enlarged the buffer.
      if (own.length === 0) own.clear();
      return 0;
    }
    if (!giveTail(own, 0, end, connection)) {
      connection.send(own.bytes, 0, end);
      own.discardFront(end);
    }
    this.#pending.shift(end);
    return end;
  }

  /** All replies have been sent. */
  get empty(): boolean {
    return this.#from === this.#end && this.#pending.empty;
  }

  /** Whether replies that wait for at most batch `batch` are still held back (async durability; see `LossBound`). */
  holdsBack(batch: number): boolean {
    return this.#pending.isDue(batch);
  }

  /** Some reply waits for a commit or for the lease. */
  get hasPending(): boolean {
    return this.#onceEnd < this.#end || !this.#pending.empty;
  }

  /** The newest batch that a reply waits for; {@link LEAVES_AT_ONCE} if none waits. */
  get lastBatch(): number {
    if (this.#onceEnd < this.#end) return WAITS_FOR_LEASE;
    return this.#pending.lastBatch;
  }

  /** The number of unsent bytes. */
  get bytes(): number {
    const { writer } = this;
    return writer === this.#shared ? this.#end - this.#from : writer.length;
  }

  /** As {@link bytes}, while this connection's commands run. */
  get bytesSoFar(): number {
    const { writer } = this;
    return writer === this.#shared ? writer.length - this.#from : writer.length;
  }

  /** The size of the private buffer, in bytes. */
  get capacity(): number {
    return this.#own?.bytes.length ?? 0;
  }

  /** Memory of the replies here. A large buffer counts only as far as it was written: untouched pages take none. */
  get memoryBytes(): number {
    return Math.max(this.bytes, this.capacity >>> 4);
  }

  clear(): void {
    this.#from = this.#end;
    this.#onceEnd = this.#end;
    this.#own?.clear();
    this.#pending.clear();
  }

  /** Drops a reply that the client does not want. */
  #drop(from: number): void {
    if (!this.#forceReply) this.writer.truncate(from);
    this.#forceReply = false;
    if (this.#skip > 0) this.#skip--;
    this.#silent = this.#mode !== 'on' || this.#skip > 0;
  }

  /** Moves the shared segment, from `start` on, to the private buffer, which must be empty. */
  #moveToOwn(start: number): void {
    const shared = this.#shared;
    const own = (this.#own ??= new ReplyWriter());
    own.protocol = this.#protocol;
    // The limit may have been lowered since the shared buffer was written.
    own.maxBytes = Math.max(shared.maxBytes, shared.length);
    own.raw(shared.bytes, start, this.#end);
    if (this.#onceEnd > start) this.#pending.add(this.#onceEnd - start, LEAVES_AT_ONCE);
    if (this.#end > this.#onceEnd) this.#pending.add(this.#end - start, WAITS_FOR_LEASE);
    this.#from = this.#end;
    this.#onceEnd = this.#end;
    this.writer = own;
  }
}

/** Gives bytes[from, end) to the connection if they are large and end the buffer; returns false otherwise. */
function giveTail(
  writer: ReplyWriter,
  from: number,
  end: number,
  connection: ClientConnection,
): boolean {
  if (end - from <= GIVEN_BYTES || end !== writer.length || connection.give === undefined)
    return false;
  connection.give(writer.takeTail(from));
  return true;
}
