/**
 * Sends pushes: data that is not a direct reply, such as Pub/Sub messages. Each connection has a push queue that is
 * separate from its replies, so a push that waits for a commit does not delay replies. The exception is a reply that
 * turns pushes on or off or changes their format, which keeps its position among them.
 *
 * Invariants:
 * - A push waits for the commit of the writes that it reveals, as a reply does, and is sent after the replies of that
 *   commit (rule W10 in docs/internals/write-path.md).
 * - The pushes of one connection are sent in the order in which they were created.
 * - {@link PushLimits} bound each connection's backlog. A slow reader is disconnected and does not affect other
 *   clients.
 * - {@link Pushes.discard} drops all unsent pushes at a step-down, because their writes may never be committed.
 */
import type { Clock } from '#base/clock.ts';
import { ReplyWriter } from '#protocol/resp/reply.ts';
import { type ClientMemory } from '#node/session/connection/client-memory.ts';
import type { ClientConnection } from '#node/session/connection/connection.ts';
import type { Output } from '#node/session/connection/output.ts';
import { LEAVES_AT_ONCE } from '#node/session/connection/pending-replies.ts';
import type { CommandStatistics } from '#node/session/statistics.ts';
import { Push, type PushLimits, PUSH_OBJECT_BYTES, PushQueue } from './push-queue.ts';
import { UNCOUNTED_BYTES, type MemoryShare } from '#node/session/connection/memory-share.ts';

/** A connection that receives pushes. */
export interface PushTarget {
  readonly connection: ClientConnection;
  readonly output: Output;
  readonly memory: MemoryShare;
  readonly ended: boolean;
  pushes: PushQueue | null;
  cutOff(): void;
}

/** Small pushes are combined into writes of up to this many bytes. */
const JOINED_BYTES = 64 * 1024;
/** The push waits for what the running unit has read or changed, which is known at its end. */
const UNDECIDED = Number.POSITIVE_INFINITY;

/** The part of the host that {@link Pushes} uses. */
export interface PushHost {
  readonly clock: Clock;
  readonly statistics: CommandStatistics;
  readonly clientMemory: ClientMemory;
  readonly limits: { readonly pushes: PushLimits };
}

/** Tracks all connections that have unsent pushes. */
export class Pushes {
  /** The number of connections closed for reading too slowly. */
  cutOff = 0;
  /** Memory taken by all pushes that {@link ofUnit} has made, in bytes; it never decreases. */
  madeBytes = 0;
  readonly #host: PushHost;
  /** Connections whose queue is not empty or has overflowed. */
  #waiting: PushTarget[] = [];
  /** Connections above the soft limit. */
  readonly #above = new Set<PushTarget>();
  /** Connections that may hold a shared push. Their part of its memory grows as others finish. */
  readonly #sharing = new Set<PushTarget>();
  #undecided: Push[] = [];
  /** Something was added since the last release. */
  #hasNew = false;
  #releasedUpTo = LEAVES_AT_ONCE;
  readonly #joined = new ReplyWriter();

  constructor(host: PushHost) {
    this.#host = host;
  }

  /**
   * Creates a push for the running command. It waits for everything that the unit reads and changes until its end, and
   * for the earlier writes of its connection.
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

  /** Called at the end of a unit: makes its pushes wait for batch `batch`. */
  decide(batch: number): void {
    for (const push of this.#undecided) push.awaited = batch;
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

  /**
   * Detaches the pushes of a paused unit, so that other commands decide only their own. Pass them to
   * {@link reattachUndecided} before the unit resumes.
   */
  detachUndecided(): readonly Push[] {
    const pushes = this.#undecided;
    this.#undecided = [];
    return pushes;
  }

  reattachUndecided(pushes: readonly Push[]): void {
    this.#undecided = pushes.concat(this.#undecided);
  }

  /**
   * Whether the connection can accept another push. Call it before encoding one. If client memory is full, the
   * connection would miss the push, so it is closed.
   */
  accepts(session: PushTarget): boolean {
    const queue = (session.pushes ??= new PushQueue());
    if (queue.overflowed || session.ended) return false;
    if (!this.#host.clientMemory.isFull) return true;
    this.#overflow(session, queue);
    return false;
  }

  /** Queues a push for a connection; {@link release} sends it. */
  add(session: PushTarget, push: Push): void {
    if (!this.accepts(session) || session.pushes === null) return;
    const queue = session.pushes;
    queue.add(push);
    if (queue.ownBytes > UNCOUNTED_BYTES) session.memory.measure();
    this.#hasNew = true;
    if (!queue.awaited) {
      queue.awaited = true;
      this.#waiting.push(session);
    }
    this.#enforceLimits(session, queue);
  }

  /** Some push has not been sent. */
  get waiting(): boolean {
    return this.#waiting.length > 0;
  }

  /** Sends the pushes that wait for at most batch `batch`. Call it after the replies for that batch have been sent. */
  release(batch: number): void {
    if (!this.#hasNew && batch === this.#releasedUpTo) return;
    this.#hasNew = false;
    this.#releasedUpTo = batch;
    const waiting = this.#waiting;
    let kept = 0;
    for (const session of waiting) {
      const queue = session.pushes;
      if (queue === null) continue;
      this.#send(session, queue, batch);
      if (!queue.empty && !session.ended) waiting[kept++] = session;
      else queue.awaited = false;
    }
    waiting.length = kept;
  }

  /** Closes connections that have been above the soft limit for too long. */
  tick(nowMs: number): void {
    for (const session of this.#sharing) {
      session.memory.measure();
      if (session.connection.bufferedBytes === 0 || session.memory.state !== 'open')
        this.#sharing.delete(session);
    }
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

  /** Discards all unsent pushes (W6). */
  discard(): void {
    this.#undecided.length = 0;
    for (const { pushes } of this.#waiting) {
      if (pushes === null) continue;
      pushes.clear();
      pushes.awaited = pushes.overflowed;
    }
    this.#waiting = this.#waiting.filter(({ pushes }) => pushes?.awaited);
  }

  #send(session: PushTarget, queue: PushQueue, batch: number): void {
    if (queue.overflowed) {
      this.#cut(session);
      return;
    }
    // A push must not overtake a reply that it may refer to.
    const mustWait = session.output.holdsBack(batch);
    // Sending uses more memory, because each socket copies a small push that the queues share.
    if (mustWait || (this.#host.clientMemory.isOver && queue.bytes > UNCOUNTED_BYTES)) {
      this.#hasNew = true;
      return;
    }
    let push = queue.take(batch);
    if (push === null || session.ended) return;
    const joined = this.#joined;
    while (push !== null) {
      const next = queue.take(batch);
      const { length } = push.bytes;
      if (joined.length + length > JOINED_BYTES) this.#sendJoined(session);
      if (length > JOINED_BYTES || (next === null && joined.length === 0))
        this.#sendAlone(session, push);
      else joined.raw(push.bytes);
      push = next;
    }
    this.#sendJoined(session);
    session.memory.measure();
    this.#enforceLimits(session, queue);
    if (queue.overflowed) this.#cut(session);
  }

  #sendAlone(session: PushTarget, push: Push): void {
    const { connection } = session;
    const { length } = push.bytes;
    if (length > JOINED_BYTES && connection.share !== undefined) {
      connection.share(push);
      this.#sharing.add(session);
    } else connection.send(push.bytes, 0, length);
    this.#host.statistics.countOutput(length);
  }

  #sendJoined({ connection }: PushTarget): void {
    const joined = this.#joined;
    if (joined.length === 0) return;
    connection.send(joined.bytes, 0, joined.length);
    this.#host.statistics.countOutput(joined.length);
    joined.clear();
  }

  #enforceLimits(session: PushTarget, queue: PushQueue): void {
    const { hardBytes, softBytes } = this.#host.limits.pushes;
    const bytes = backlog(session, queue);
    if (hardBytes > 0 && bytes > hardBytes) {
      this.#overflow(session, queue);
    } else if (softBytes > 0 && bytes > softBytes && queue.aboveSinceMs === 0) {
      queue.aboveSinceMs = this.#host.clock.monotonicMs();
      this.#above.add(session);
    }
  }

  /** The connection is closed at the next release, because the caller may be iterating over connections. */
  #overflow(session: PushTarget, queue: PushQueue): void {
    queue.overflow();
    this.#hasNew = true;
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

/** The bytes of queued pushes plus the output that the kernel has not accepted yet. */
function backlog({ connection }: PushTarget, { bytes }: PushQueue): number {
  return bytes + connection.bufferedBytes;
}
