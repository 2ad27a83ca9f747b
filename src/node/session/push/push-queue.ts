/** A push, the queue of pushes that a connection has not sent yet, and the limits of that queue. */
import { LEAVES_AT_ONCE } from '#node/session/connection/pending-replies.ts';

/** Redis' `client-output-buffer-limit` of class `pubsub`: what a connection may have waiting. */
export interface PushLimits {
  /** Above this it is cut off at once. */
  readonly hardBytes: number;
  /** Above this it is cut off after {@link softMs}. */
  readonly softBytes: number;
  readonly softMs: number;
}

const MIB = 1024 * 1024;
export const PUSH_LIMITS: PushLimits = {
  hardBytes: 32 * MIB,
  softBytes: 8 * MIB,
  softMs: 60_000,
};

/** What a push beyond its bytes takes in each queue. */
const OVERHEAD_BYTES = 16;
/** Heap memory of a push and its byte array, without the bytes. */
export const PUSH_OBJECT_BYTES = 512;
/** Pushes that have left are cut off the array when there are so many. */
const MOST_PASSED = 1024;

/** One push, for any number of connections that speak the same protocol. */
export class Push {
  /** RESP; not to be changed. */
  readonly bytes: Uint8Array;
  /** The batch that it waits for, or one of the two of connection/pending-replies.ts. */
  awaited: number;
  /** What it tells of was taken back: it leaves no more. */
  isVoid = false;
  /** The first queue that got it. Its bytes are shared, so they count as memory of this queue only. */
  owner: PushQueue | null = null;

  constructor(bytes: Uint8Array, awaited: number) {
    this.bytes = bytes;
    this.awaited = awaited;
  }
}

/** The pushes of one connection, or for another member, that have not left. */
export class PushQueue {
  /** Bytes of them. */
  bytes = 0;
  /** The memory that is attributed to this queue, in bytes; see {@link Push.owner}. */
  ownBytes = 0;
  /** They leave after what waits for this: the reply that turned them on. */
  after = LEAVES_AT_ONCE;
  /** Monotonic time since which the backlog is above the soft limit; 0: it is not. */
  aboveSinceMs = 0;
  /** Too much was waiting, and is gone: the connection is to be cut off. */
  overflowed = false;
  /** The host's note: it looks after this queue. */
  awaited = false;
  readonly #pushes: Push[] = [];
  #first = 0;

  get empty(): boolean {
    return this.#first === this.#pushes.length;
  }

  add(push: Push): void {
    this.#pushes.push(push);
    this.bytes += push.bytes.length + OVERHEAD_BYTES;
    push.owner ??= this;
    this.ownBytes += this.#ownBytesOf(push);
  }

  #ownBytesOf({ bytes, owner }: Push): number {
    return owner === this ? bytes.length + PUSH_OBJECT_BYTES : OVERHEAD_BYTES;
  }

  /** Drops all pushes. Their memory stays counted, because the running unit may still refer to them. */
  overflow(): void {
    const { ownBytes } = this;
    this.clear();
    this.ownBytes = ownBytes;
    this.overflowed = true;
  }

  /** Takes the first push if it waits for at most `index`. */
  take(index: number): Push | null {
    let push = this.#takeFirst(index);
    while (push?.isVoid === true) push = this.#takeFirst(index);
    return push;
  }

  #takeFirst(index: number): Push | null {
    if (this.#first === this.#pushes.length || index < this.after) return null;
    const push = this.#pushes[this.#first];
    if (push.awaited > index) return null;
    this.bytes -= push.bytes.length + OVERHEAD_BYTES;
    this.ownBytes -= this.#ownBytesOf(push);
    this.#first++;
    if (this.#pushes.length === 1) {
      // most often; the array keeps its room
      this.#pushes.pop();
      this.#first = 0;
    } else if (this.#first === this.#pushes.length) {
      this.clear();
    } else if (this.#first >= MOST_PASSED && this.#first * 2 > this.#pushes.length) {
      this.#pushes.splice(0, this.#first);
      this.#first = 0;
    }
    return push;
  }

  clear(): void {
    this.#pushes.length = 0;
    this.#first = 0;
    this.bytes = 0;
    this.ownBytes = 0;
  }
}
