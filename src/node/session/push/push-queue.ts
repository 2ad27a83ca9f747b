/**
 * Defines a push (data that is not a reply, such as a Pub/Sub message), the per-connection queue of unsent pushes, and
 * the limits of that queue.
 */
import { LEAVES_AT_ONCE } from '#node/session/connection/pending-replies.ts';
import type { SharedBytes } from '#base/bytes.ts';

/** The limits on a connection's backlog: Redis' `client-output-buffer-limit` for the class `pubsub`. */
export interface PushLimits {
  /** Above this, the connection is closed immediately. */
  readonly hardBytes: number;
  /** Above this, the connection is closed after {@link softMs}. */
  readonly softBytes: number;
  readonly softMs: number;
}

const MIB = 1024 * 1024;
export const PUSH_LIMITS: PushLimits = {
  hardBytes: 32 * MIB,
  softBytes: 8 * MIB,
  softMs: 60_000,
};

/** The memory overhead of a push in each queue that holds it. */
const OVERHEAD_BYTES = 16;
/** Heap memory of a push and its byte array, without the bytes. */
export const PUSH_OBJECT_BYTES = 512;
/** The array is compacted when at least this many pushes have been sent. */
const COMPACT_THRESHOLD = 1024;

/** One push, shared by any number of connections that use the same protocol version. */
export class Push implements SharedBytes {
  /** The RESP encoding, which must not be modified. */
  readonly bytes: Uint8Array;
  /** The batch that the push waits for, or `LEAVES_AT_ONCE` or `WAITS_FOR_LEASE`. */
  awaited: number;
  /** The command that caused the push was rolled back, so the push is skipped. */
  isVoid = false;
  /** The first queue that got it. Its bytes are shared, so they count as memory of this queue only. */
  owner: PushQueue | null = null;
  /** The sockets that have taken the push and have not sent all of it. */
  holders = 0;

  constructor(bytes: Uint8Array, awaited: number) {
    this.bytes = bytes;
    this.awaited = awaited;
  }
}

/** The unsent pushes for one connection or for another member. */
export class PushQueue {
  /** The total size of the queued pushes. */
  bytes = 0;
  /** The memory that is attributed to this queue, in bytes; see {@link Push.owner}. */
  ownBytes = 0;
  /** The batch of the reply that enabled these pushes. No push is sent before that reply. */
  after = LEAVES_AT_ONCE;
  /** The monotonic time at which the backlog exceeded the soft limit; 0 if it is below. */
  aboveSinceMs = 0;
  /** The backlog was too large and was dropped. The connection must be closed. */
  overflowed = false;
  /** The queue is registered to be checked at the next release. */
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

  /** Removes and returns the first push if it waits for at most batch `batch`. */
  take(batch: number): Push | null {
    let push = this.#takeFirst(batch);
    while (push?.isVoid === true) push = this.#takeFirst(batch);
    return push;
  }

  #takeFirst(batch: number): Push | null {
    if (this.#first === this.#pushes.length || batch < this.after) return null;
    const push = this.#pushes[this.#first];
    if (push.awaited > batch) return null;
    this.bytes -= push.bytes.length + OVERHEAD_BYTES;
    this.ownBytes -= this.#ownBytesOf(push);
    this.#first++;
    if (this.#pushes.length === 1) {
      // The common case. `pop` keeps the capacity of the array.
      this.#pushes.pop();
      this.#first = 0;
    } else if (this.#first === this.#pushes.length) {
      this.clear();
    } else if (this.#first >= COMPACT_THRESHOLD && this.#first * 2 > this.#pushes.length) {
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
