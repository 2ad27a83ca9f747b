/**
 * Indexes blocked commands (`#engine/commands/blocked-command.ts`) by deadline and, for WAIT and WAITAOF, by the number
 * of members that must have the client's last write. When a replica makes progress, only the commands that may now be
 * able to reply are retried. Commands such as BLPOP are indexed by key elsewhere (`#node/session/blocking/waker.ts`).
 *
 * Commands that need the same number of members share one queue, ordered by the batch of the write that they wait for.
 * A member that has a later write also has all earlier ones, so if the first command cannot reply, no later one can.
 *
 * Sessions whose next command CLIENT PAUSE holds also count as blocked, as in Redis.
 */
import type { BlockedCommand, DurabilityTarget } from '#engine/commands/blocked-command.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { slotOf } from '#node/session/checks.ts';
import type { Refusal, ShardState } from '#node/session/host.ts';
import type { Runner } from '#node/session/runner.ts';
import type { Session } from '#node/session/session.ts';
import { WaitQueue } from './wait-queue.ts';

interface BlockingHost extends Pick<ShardState, 'gate' | 'keyspace' | 'node' | 'waits'> {
  readonly runner: Pick<Runner, 'waker'>;
}

/** The step by which the deadline of a woken command moves. */
const WOKEN_EXTENSION_MS = 50;

/** Returns the ID of the queue for this number of copies. */
function queueIdOf({ replicas, locals }: DurabilityTarget): number {
  return 2 * replicas + locals;
}

export class BlockedSessions {
  /** The durable log of some member, possibly this one, has advanced since the last poll. */
  hasProgress = false;
  readonly #host: BlockingHost;
  readonly #awaited = new Map<Session, BlockedCommand['awaits']>();
  /** Keyed by {@link queueIdOf}. Empty queues are removed. */
  readonly #queues = new Map<number, WaitQueue>();
  /** The sessions that have a timeout. */
  readonly #byDeadline = new WaitQueue();

  constructor(host: BlockingHost) {
    this.#host = host;
  }

  get count(): number {
    return this.#awaited.size + this.#host.waits.count('pause');
  }

  /** The monotonic time of the earliest timeout; Infinity if there is none. */
  get dueMs(): number {
    return this.#byDeadline.first?.blockedUntilMs ?? Infinity;
  }

  /** Some command waits for a write to reach other members' disks. */
  get awaitsCopies(): boolean {
    return this.#queues.size > 0;
  }

  /** Registers a command that has just blocked. */
  add(session: Session, { awaits }: BlockedCommand): void {
    this.#awaited.set(session, awaits);
    if (session.blockedUntilMs < Infinity) this.#byDeadline.add(session.blockedUntilMs, session);
    if ('replicas' in awaits) this.#enqueue(session, awaits);
  }

  #enqueue(session: Session, copies: DurabilityTarget): void {
    if (this.#queues.size === 0) this.hasProgress = false;
    let queue = this.#queues.get(queueIdOf(copies));
    if (queue === undefined) {
      queue = new WaitQueue();
      this.#queues.set(queueIdOf(copies), queue);
    }
    queue.add(copies.write, session);
  }

  /** Unregisters a session whose command has replied or whose connection has ended. */
  delete(session: Session): void {
    const copies = this.#awaited.get(session);
    if (copies === undefined) return;
    this.#awaited.delete(session);
    if (session.blockedUntilMs < Infinity) this.#byDeadline.delete(session.blockedUntilMs, session);
    if (!('replicas' in copies)) return;
    const queue = this.#queues.get(queueIdOf(copies));
    queue?.delete(copies.write, session);
    if (queue?.first === null) this.#queues.delete(queueIdOf(copies));
  }

  /** Retries the commands that replica progress may have satisfied. */
  poll(nowMs: number): void {
    if (this.#host.gate.pauseMode === null) this.#host.waits.release('pause');
    if (this.hasProgress && this.#queues.size > 0) this.#wakeSatisfied(nowMs);
    this.hasProgress = false;
  }

  /** Ends the commands that have timed out. A woken command that has not run yet gets more time. */
  expire(nowMs: number): void {
    const { waker } = this.#host.runner;
    for (;;) {
      const { first } = this.#byDeadline;
      if (first === null || nowMs < first.blockedUntilMs) return;
      if (waker.isWoken(first)) {
        this.#byDeadline.delete(first.blockedUntilMs, first);
        first.blockedUntilMs = nowMs + WOKEN_EXTENSION_MS;
        this.#byDeadline.add(first.blockedUntilMs, first);
      } else {
        waker.wake(first, nowMs);
      }
    }
  }

  /**
   * Ends all blocked commands after a step-down, because their conditions may never be met (rule W6 in
   * docs/internals/write-path.md).
   */
  unblock(): void {
    for (const session of this.#awaited.keys()) {
      // A search continues with the next primary.
      if (session.blockedJob !== null) continue;
      this.#host.runner.waker.unblock(session, ERRORS.unblockedByRole);
    }
  }

  /** Ends the blocked commands that would write, because the shard has begun to follow another database. */
  unblockWrites(): void {
    for (const session of this.#awaited.keys()) {
      if (session.blockedEntry?.isWrite !== true || session.blockedJob !== null) continue;
      this.#host.runner.waker.unblock(session, ERRORS.unblockedByRole);
    }
  }

  /** Redirects each command blocked on keys for whose slot `elsewhere` returns a refusal. */
  redirect(elsewhere: (slot: number, session: Session) => Refusal | null): void {
    for (const [session, awaits] of this.#awaited) {
      const { blockedEntry, blockedArgs } = session;
      if (!('type' in awaits) || blockedEntry === null) continue;
      const slot = slotOf(blockedEntry, blockedArgs, this.#host.keyspace);
      const refusal = elsewhere(slot, session);
      if (refusal === null) continue;
      const error =
        refusal.kind === 'moved' ? ERRORS.moved(slot, refusal.endpoint) : ERRORS.unblockedByRole;
      this.#host.runner.waker.unblock(session, error);
    }
  }

  #wakeSatisfied(nowMs: number): void {
    // Commands that need more copies than there are replicas keep waiting.
    const replicas = this.#host.node.replicasHolding(0);
    const { waker } = this.#host.runner;
    const last = queueIdOf({ write: 0, replicas, locals: 1 });
    for (let number = 0; number <= last; number++) {
      let first = this.#firstOf(number);
      while (first !== null && waker.wake(first, nowMs)) first = this.#firstOf(number);
    }
  }

  #firstOf(queue: number): Session | null {
    return this.#queues.get(queue)?.first ?? null;
  }
}
