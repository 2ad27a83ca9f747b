/**
 * Pushes: what connections are sent without having asked for it there and then, such as messages. Each connection has
 * a queue of its own for them, beside its replies: a push that waits for a commit holds back no reply.
 *
 * Invariants:
 * - a push leaves when the batch that it waits for is committed (see connection/pending-replies.ts), and after the
 * replies of that
 *   commit (rule W10);
 * - the pushes of one connection leave in the order in which they were made;
 * - the backlog of a connection is bounded, by {@link PushLimits}: who takes too little is cut off, and is nobody
 *   else's trouble;
 * - after {@link Pushes.discard} nothing of before leaves.
 */
import type { Clock } from '#base/clock.ts';
import { ReplyWriter } from '#node/resp/reply.ts';
import { type ClientMemory, UNCOUNTED_BYTES } from '#node/session/connection/client-memory.ts';
import type { MemoryShare } from '#node/session/connection/client-memory.ts';
import type { ClientConnection } from '#node/session/connection/connection.ts';
import type { Output } from '#node/session/connection/output.ts';
import type { CommandStatistics } from '#node/session/statistics.ts';
import { LEAVES_AT_ONCE } from '#node/session/connection/pending-replies.ts';
import { Push, type PushLimits, PUSH_OBJECT_BYTES, PushQueue } from './push-queue.ts';

/** A connection that receives pushes. */
export interface PushTarget {
  readonly connection: ClientConnection;
  readonly output: Output;
  readonly memory: MemoryShare;
  readonly ended: boolean;
  pushes: PushQueue | null;
  cutOff(): void;
}

/** So many bytes of small pushes are sent as one. */
const JOINED_BYTES = 64 * 1024;
/** The push waits for what the running unit has read or changed, which is known at its end. */
const UNDECIDED = Number.POSITIVE_INFINITY;

/** What {@link Pushes} needs of its host. */
export interface PushHost {
  readonly clock: Clock;
  readonly statistics: CommandStatistics;
  readonly clientMemory: ClientMemory;
  readonly limits: { readonly pushes: PushLimits };
}

/** All connections with pushes that have not left. */
export class Pushes {
  /** Connections that were cut off because they took too little. */
  cutOff = 0;
  /** Memory taken by all pushes that {@link ofUnit} has made, in bytes; it never decreases. */
  madeBytes = 0;
  readonly #host: PushHost;
  /** Their queues are not empty, or overflowed. */
  #waiting: PushTarget[] = [];
  /** Those above their soft limit. */
  readonly #above = new Set<PushTarget>();
  #undecided: Push[] = [];
  /** Something was added since the last release. */
  #news = false;
  #releasedUpTo = LEAVES_AT_ONCE;
  readonly #joined = new ReplyWriter();

  constructor(host: PushHost) {
    this.#host = host;
  }

  /**
   * A push made by the command that runs: it waits for all that the unit reads and changes, to its end, and for the
   * earlier writes of its connection.
   */
  ofUnit(bytes: Uint8Array): Push {
    const push = new Push(bytes, UNDECIDED);
    this.#undecided.push(push);
    this.madeBytes += bytes.length + PUSH_OBJECT_BYTES;
    return push;
  }

  /** A push that waits for batch `awaited`; if that is left out, {@link ofUnit}. */
  make(bytes: Uint8Array, awaited?: number): Push {
    return awaited === undefined ? this.ofUnit(bytes) : new Push(bytes, awaited);
  }

  /** The running unit has made pushes. */
  get undecided(): boolean {
    return this.#undecided.length > 0;
  }

  /** The unit is over; its pushes wait for `index`. */
  decide(index: number): void {
    for (const push of this.#undecided) push.awaited = index;
    this.#undecided.length = 0;
  }

  get undecidedCount(): number {
    return this.#undecided.length;
  }

  /** The running unit was rolled back to where it had made `kept` pushes: later ones are not sent. */
  cancel(kept: number): void {
    for (const push of this.#undecided.splice(kept)) {
      push.isVoid = true;
      push.awaited = LEAVES_AT_ONCE;
    }
  }

  /** The unit that runs is paused: other commands decide about their own pushes. Give these back before it goes on. */
  setAside(): readonly Push[] {
    const pushes = this.#undecided;
    this.#undecided = [];
    return pushes;
  }

  takeBack(pushes: readonly Push[]): void {
    this.#undecided = pushes.concat(this.#undecided);
  }

  /**
   * Can the connection get another push? Ask before encoding one. If client memory is full, the connection would miss
   * the push, so it is cut off.
   */
  accepts(session: PushTarget): boolean {
    const queue = (session.pushes ??= new PushQueue());
    if (queue.overflowed || session.ended) return false;
    if (!this.#host.clientMemory.isFull) return true;
    this.#overflow(session, queue);
    return false;
  }

  /** Gives a connection a push; {@link release} sends it. */
  add(session: PushTarget, push: Push): void {
    if (!this.accepts(session) || session.pushes === null) return;
    const queue = session.pushes;
    queue.add(push);
    if (queue.ownBytes > UNCOUNTED_BYTES) session.memory.measure();
    this.#news = true;
    if (!queue.awaited) {
      queue.awaited = true;
      this.#waiting.push(session);
    }
    this.#judge(session, queue);
  }

  /** Some push has not left. */
  get waiting(): boolean {
    return this.#waiting.length > 0;
  }

  /** Sends what waits for at most `index`: to be called after the replies of that have left. */
  release(index: number): void {
    if (!this.#news && index === this.#releasedUpTo) return;
    this.#news = false;
    this.#releasedUpTo = index;
    const waiting = this.#waiting;
    let kept = 0;
    for (const session of waiting) {
      const queue = session.pushes;
      if (queue === null) continue;
      this.#send(session, queue, index);
      if (!queue.empty && !session.ended) waiting[kept++] = session;
      else queue.awaited = false;
    }
    waiting.length = kept;
  }

  /** Cuts off who has been above his soft limit for too long. */
  tick(nowMs: number): void {
    if (this.#above.size === 0) return;
    const { softBytes, softMs } = this.#host.limits.pushes;
    for (const session of this.#above) {
      const queue = session.pushes;
      if (queue === null || session.ended || backlog(session, queue) <= softBytes) {
        if (queue !== null) queue.aboveSinceMs = 0;
        this.#above.delete(session);
      } else if (nowMs - queue.aboveSinceMs >= softMs) {
        this.#cut(session);
      }
    }
  }

  /** Throws away all that waits (rule W6). */
  discard(): void {
    this.#undecided.length = 0;
    for (const { pushes } of this.#waiting) {
      if (pushes === null) continue;
      pushes.clear();
      pushes.awaited = pushes.overflowed;
    }
    this.#waiting = this.#waiting.filter(({ pushes }) => pushes?.awaited);
  }

  #send(session: PushTarget, queue: PushQueue, index: number): void {
    if (queue.overflowed) {
      this.#cut(session);
      return;
    }
    // a push must not overtake a reply that it may be about
    const mustWait = session.output.holdsBack(index);
    // each socket takes a copy of a push that the queues share
    if (mustWait || (this.#host.clientMemory.isOver && queue.bytes > UNCOUNTED_BYTES)) {
      this.#news = true;
      return;
    }
    let push = queue.take(index);
    if (push === null || session.ended) return;
    const { connection } = session;
    const joined = this.#joined;
    for (let next = queue.take(index); next !== null; next = queue.take(index)) {
      joined.raw(push.bytes);
      push = next;
      if (joined.length + push.bytes.length <= JOINED_BYTES) continue;
      this.#sendJoined(session);
    }
    if (joined.length === 0) {
      const { length } = push.bytes;
      connection.send(push.bytes, 0, length);
      this.#host.statistics.countOutput(length);
    } else {
      joined.raw(push.bytes);
      this.#sendJoined(session);
    }
    session.memory.measure();
    this.#judge(session, queue);
    if (queue.overflowed) this.#cut(session);
  }

  #sendJoined({ connection }: PushTarget): void {
    const joined = this.#joined;
    connection.send(joined.bytes, 0, joined.length);
    this.#host.statistics.countOutput(joined.length);
    joined.clear();
  }

  #judge(session: PushTarget, queue: PushQueue): void {
    const { hardBytes, softBytes } = this.#host.limits.pushes;
    const bytes = backlog(session, queue);
    if (hardBytes > 0 && bytes > hardBytes) {
      this.#overflow(session, queue);
    } else if (softBytes > 0 && bytes > softBytes && queue.aboveSinceMs === 0) {
      queue.aboveSinceMs = this.#host.clock.monotonicMs();
      this.#above.add(session);
    }
  }

  /** The connection is cut off at the next release, because the caller may be iterating over connections. */
  #overflow(session: PushTarget, queue: PushQueue): void {
    queue.overflow();
    this.#news = true;
    if (queue.awaited) return;
    queue.awaited = true;
    this.#waiting.push(session);
  }

  #cut(session: PushTarget): void {
    if (session.ended) return;
    this.cutOff++;
    session.cutOff();
  }
}

/** What has not been taken of a connection's pushes, and of its replies by the kernel. */
function backlog({ connection }: PushTarget, { bytes }: PushQueue): number {
  return bytes + connection.bufferedBytes;
}
