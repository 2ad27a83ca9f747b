/**
 * Indexes blocked commands (`#node/commands/blocked-command.ts`) by deadline and, for WAIT and WAITAOF, by the number
 * of copies that they need. Replica progress therefore retries only commands that may be able to reply. The waker
 * indexes commands that are blocked on keys.
 *
 * Commands that need the same number of copies share one queue, ordered by the batch of their write. A log has no gaps,
 * so if the first command cannot reply, no later one can.
 */
import type { BlockedCommand, Copies } from '#node/commands/blocked-command.ts';
import { ERRORS } from '#node/resp/errors.ts';
import { slotOf } from '#node/session/checks.ts';
import type { Refusal, ShardState } from '#node/session/host.ts';
import type { Runner } from '#node/session/runner.ts';
import type { Session } from '#node/session/session.ts';
import { WaitingLine } from './wait-queue.ts';

interface BlockingHost extends Pick<ShardState, 'keyspace' | 'node'> {
  readonly runner: Pick<Runner, 'waker'>;
}

/** Returns the ID of the queue for this number of copies. */
function lineOf({ replicas, locals }: Copies): number {
  return 2 * replicas + locals;
}

export class BlockedSessions {
  /** The durable log of some member, possibly this one, has advanced since the last poll. */
  news = false;
  readonly #host: BlockingHost;
  readonly #awaited = new Map<Session, BlockedCommand['awaits']>();
  /** Keyed by {@link lineOf}. Empty queues are removed. */
  readonly #lines = new Map<number, WaitingLine>();
  /** The sessions that have a timeout. */
  readonly #byDeadline = new WaitingLine();

  constructor(host: BlockingHost) {
    this.#host = host;
  }

  get count(): number {
    return this.#awaited.size;
  }

  /** The monotonic time of the earliest timeout; Infinity if there is none. */
  get dueMs(): number {
    return this.#byDeadline.first?.blockedUntilMs ?? Infinity;
  }

  /** Some command waits for a write to reach other members' disks. */
  get awaitsCopies(): boolean {
    return this.#lines.size > 0;
  }

  /** Registers a command that has just blocked. */
  add(session: Session, { awaits }: BlockedCommand): void {
    this.#awaited.set(session, awaits);
    if (session.blockedUntilMs < Infinity) this.#byDeadline.add(session.blockedUntilMs, session);
    if (!('type' in awaits)) this.#addToLine(session, awaits);
  }

  #addToLine(session: Session, copies: Copies): void {
    if (this.#lines.size === 0) this.news = false;
    let line = this.#lines.get(lineOf(copies));
    if (line === undefined) {
      line = new WaitingLine();
      this.#lines.set(lineOf(copies), line);
    }
    line.add(copies.write, session);
  }

  /** Unregisters a session whose command has replied or whose connection has ended. */
  delete(session: Session): void {
    const copies = this.#awaited.get(session);
    if (copies === undefined) return;
    this.#awaited.delete(session);
    if (session.blockedUntilMs < Infinity) this.#byDeadline.delete(session.blockedUntilMs, session);
    if ('type' in copies) return;
    const line = this.#lines.get(lineOf(copies));
    line?.delete(copies.write, session);
    if (line?.first === null) this.#lines.delete(lineOf(copies));
  }

  /**
   * Retries the commands that replica progress may have satisfied, and those that have timed out. Their replies are
   * released in this event-loop iteration.
   */
  look(nowMs: number): void {
    if (this.news && this.#lines.size > 0) this.#tell(nowMs);
    this.news = false;
    for (;;) {
      const { first } = this.#byDeadline;
      if (first === null || nowMs < first.blockedUntilMs) return;
      this.#host.runner.waker.wake(first, nowMs);
    }
  }

  /** Ends all blocked commands after a step-down, because their conditions may never be met (W6). */
  unblock(): void {
    for (const session of this.#awaited.keys()) {
      this.#host.runner.waker.unblock(session, ERRORS.unblockedByRole);
    }
  }

  /** Redirects each command blocked on keys for whose slot `elsewhere` returns a refusal. */
  sendOn(elsewhere: (slot: number, session: Session) => Refusal | null): void {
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

  #tell(nowMs: number): void {
    // Commands that need more copies than there are replicas keep waiting.
    const replicas = this.#host.node.replicasHolding(0);
    const { waker } = this.#host.runner;
    const last = lineOf({ write: 0, replicas, locals: 1 });
    for (let number = 0; number <= last; number++) {
      let first = this.#firstOf(number);
      while (first !== null && waker.wake(first, nowMs)) first = this.#firstOf(number);
    }
  }

  #firstOf(line: number): Session | null {
    return this.#lines.get(line)?.first ?? null;
  }
}
