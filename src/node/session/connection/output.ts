/**
 * A connection's replies on their way out: where they are written, which part of them waits for what, and
 * CLIENT REPLY.
 *
 * What may leave at the end of this turn is written into a buffer that all connections of the host share, and
 * sent from there: a segment of it is this connection's. The first reply that has to wait for longer takes the
 * connection's replies into a buffer of its own, and later ones follow it there until that has run empty.
 *
 * Invariants: a connection has replies in one of the two places, not in both; it has none in the shared buffer
 * when the host's turn is over ({@link Output.release} moves what stays); only the connection that consumes its
 * input, between {@link Output.begin} and the end of that, writes into the shared buffer.
 */
import type { ReplyMode } from '#node/commands/session-port.ts';
import { ReplyWriter } from '#node/resp/reply.ts';
import type { ClientConnection } from './connection.ts';
import type { PushQueue } from '#node/session/push/push-queue.ts';
import { LEAVES_AT_ONCE, WAITS_FOR_LEASE, WithheldRanges } from './pending-replies.ts';

/** With more than this in the shared buffer, a connection uses its own, so that it can write the largest reply. */
const CROWDED_BYTES = 1024 * 1024;
/** Output larger than this is given to the connection instead of being copied. */
const GIVEN_BYTES = 8 * 1024 * 1024;

export class Output {
  /** Where the replies of now are written: the shared buffer or the own one. */
  writer: ReplyWriter;
  readonly #shared: ReplyWriter;
  #protocol: 2 | 3 = 2;
  /** The segment of the shared buffer: [from, end), of which what is before `onceEnd` leaves at once. */
  #from = 0;
  #onceEnd = 0;
  #end = 0;
  #own: ReplyWriter | null = null;
  /** Ranges of the own buffer. */
  readonly #withheld = new WithheldRanges();
  #mode: ReplyMode = 'on';
  /** CLIENT REPLY SKIP: 2 while that command runs, 1 while the next one does. */
  #skip = 0;
  /** Replies are dropped: the mode is not `on`, or one is skipped. */
  #silent = false;
  /** {@link answerAlways} */
  #aloud = false;
  /** The reply being written turns pushes on or off, or changes how they look: those that come after it wait here. */
  #turning: PushQueue | null = null;
  /** Pushes stand before that reply, and wait for this. */
  #broughtUpTo = LEAVES_AT_ONCE;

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

  /** What CLIENT REPLY has said of the next reply. */
  get mode(): ReplyMode {
    return this.#mode === 'on' && this.#skip > 0 ? 'skip' : this.#mode;
  }

  /** The next reply is as another member's {@link mode} was. */
  continueIn(mode: ReplyMode): void {
    this.setMode(mode);
    // the reply to CLIENT REPLY SKIP itself was skipped there
    if (mode === 'skip') this.#skip = 1;
  }

  /** Commands of this connection run now. */
  begin(): void {
    if (!this.#withheld.empty) return;
    const shared = this.#shared;
    if (this.#from === this.#end) {
      this.#from = shared.length;
      this.#onceEnd = shared.length;
      this.#end = shared.length;
      if (shared.length > CROWDED_BYTES) {
        this.#moveToOwn(this.#end);
        return;
      }
    } else if (shared.length !== this.#end) {
      // others have written since: what comes would not stand behind what is there
      this.#moveToOwn(this.#from);
      return;
    }
    shared.protocol = this.#protocol;
    this.writer = shared;
  }

  /** The reply that is being written is sent whatever the mode. */
  answerAlways(): void {
    this.#aloud = true;
  }

  /** Pushes that have not left do so before what the running command answers. */
  bringForward(pushes: PushQueue): void {
    pushes.after = LEAVES_AT_ONCE;
    for (let push = pushes.take(Infinity); push !== null; push = pushes.take(Infinity)) {
      this.writer.raw(push.bytes);
      this.#broughtUpTo = Math.max(this.#broughtUpTo, push.awaited);
    }
  }

  /** Pushes that come from now on leave after what the running command answers. */
  beforePushes(pushes: PushQueue): void {
    this.#turning = pushes;
  }

  /** The reply that is being written changes which pushes the connection gets, and may include earlier ones. */
  get ordersPushes(): boolean {
    return this.#turning !== null;
  }

  /** What was written since `from` is one reply; it waits for `index` (see pending-replies.ts). */
  finish(from: number, index: number): void {
    if (this.#turning === null) {
      this.#finish(from, index);
      return;
    }
    this.#finish(from, Math.max(index, this.#broughtUpTo));
    this.#broughtUpTo = LEAVES_AT_ONCE;
    this.#turning.after = this.lastIndex;
    this.#turning = null;
    this.#aloud = false;
  }

  #finish(from: number, index: number): void {
    const { writer } = this;
    if (this.#silent) this.#drop(from);
    const { length } = writer;
    if (length === from) return;
    if (writer !== this.#shared) {
      this.#withheld.add(length, index);
      return;
    }
    if (index > WAITS_FOR_LEASE) {
      this.#moveToOwn(this.#from);
      const own = this.writer;
      own.raw(writer.bytes, from, length);
      this.#withheld.add(own.length, index);
      writer.truncate(from);
      return;
    }
    if (index === LEAVES_AT_ONCE && this.#onceEnd === from) this.#onceEnd = length;
    this.#end = length;
  }

  /**
   * Sends the leading replies that wait for at most `index`; returns how many bytes. Nothing stays in the shared
   * buffer.
   */
  release(index: number, connection: ClientConnection): number {
    const from = this.#from;
    if (from < this.#end) {
      const upTo = index >= WAITS_FOR_LEASE ? this.#end : this.#onceEnd;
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
    const end = this.#withheld.take(index);
    if (end <= 0) {
      // a reply that the client did not want may have made it large
      if (own.length === 0) own.clear();
      return 0;
    }
    if (!giveTail(own, 0, end, connection)) {
      connection.send(own.bytes, 0, end);
      own.discardFront(end);
    }
    this.#withheld.shift(end);
    return end;
  }

  /** Nothing is here that has not left. */
  get empty(): boolean {
    return this.#from === this.#end && this.#withheld.empty;
  }

  /** Replies that wait for no more than `index` are held back all the same (durability async, `LossBound`). */
  holdsBack(index: number): boolean {
    return this.#withheld.isDue(index);
  }

  /** Something here does not leave at once. */
  get withholding(): boolean {
    return this.#onceEnd < this.#end || !this.#withheld.empty;
  }

  /** The highest index that something here waits for; {@link LEAVES_AT_ONCE} when it waits for nothing. */
  get lastIndex(): number {
    if (this.#onceEnd < this.#end) return WAITS_FOR_LEASE;
    return this.#withheld.lastIndex;
  }

  /** Bytes here that have not left. */
  get bytes(): number {
    const { writer } = this;
    return writer === this.#shared ? this.#end - this.#from : writer.length;
  }

  /** As {@link bytes}, while this connection's commands run. */
  get bytesSoFar(): number {
    const { writer } = this;
    return writer === this.#shared ? writer.length - this.#from : writer.length;
  }

  /** Bytes of the buffer that this connection has for itself. */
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
    this.#withheld.clear();
  }

  /** Drops a reply that the client does not want. */
  #drop(from: number): void {
    if (!this.#aloud) this.writer.truncate(from);
    this.#aloud = false;
    if (this.#skip > 0) this.#skip--;
    this.#silent = this.#mode !== 'on' || this.#skip > 0;
  }

  /** Moves the segment of the shared buffer from `start` on into the own buffer, which is empty. */
  #moveToOwn(start: number): void {
    const shared = this.#shared;
    const own = (this.#own ??= new ReplyWriter());
    own.protocol = this.#protocol;
    // the limit may have been lowered since the shared buffer was written
    own.mostBytes = Math.max(shared.mostBytes, shared.length);
    own.raw(shared.bytes, start, this.#end);
    if (this.#onceEnd > start) this.#withheld.add(this.#onceEnd - start, LEAVES_AT_ONCE);
    if (this.#end > this.#onceEnd) this.#withheld.add(this.#end - start, WAITS_FOR_LEASE);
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
