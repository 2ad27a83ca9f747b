/**
 * Sessions whose command is blocked (`#node/commands/blocked-command.ts`), found by the copies that they wait for, so
 * that news of one log ask only those that can be answered, and by their deadlines. The waker finds those that wait
 * for keys.
 *
 * All that want as many copies stand in one line, in the order of the batches that they want them of: disks hold all
 * up to some entry, so when the first cannot be answered nobody behind it can.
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

/** The number of the line for so many copies. */
function lineOf({ replicas, locals }: Copies): number {
  return 2 * replicas + locals;
}

export class BlockedSessions {
  /** A member's log, this one's too, is further on disk than it was. */
  news = false;
  readonly #host: BlockingHost;
  readonly #awaited = new Map<Session, BlockedCommand['awaits']>();
  /** By {@link lineOf}; none is empty. */
  readonly #lines = new Map<number, WaitingLine>();
  /** Those that have one. */
  readonly #byDeadline = new WaitingLine();

  constructor(host: BlockingHost) {
    this.#host = host;
  }

  get count(): number {
    return this.#awaited.size;
  }

  /** When the first of them has waited for long enough, by the monotonic clock; Infinity for never. */
  get dueMs(): number {
    return this.#byDeadline.first?.blockedUntilMs ?? Infinity;
  }

  /** Somebody waits until others have a write on disk. */
  get awaitsCopies(): boolean {
    return this.#lines.size > 0;
  }

  /** Its command has asked just now. */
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

  /** It has answered, or is gone. */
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

  /** Asks whom the news may concern, and whose time is over. What they answer stands in the replies of this turn. */
  look(nowMs: number): void {
    if (this.news && this.#lines.size > 0) this.#tell(nowMs);
    this.news = false;
    for (;;) {
      const { first } = this.#byDeadline;
      if (first === null || nowMs < first.blockedUntilMs) return;
      this.#host.runner.waker.wake(first, nowMs);
    }
  }

  /** Rule W6: this member leads no more, so that what they wait for may never come. */
  unblock(): void {
    for (const session of this.#awaited.keys()) {
      this.#host.runner.waker.unblock(session, ERRORS.unblockedByRole);
    }
  }

  /** Ends with a redirect what waits for keys of slots that `elsewhere` gives one for. */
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
    // who wants more copies than there are replicas to have them waits on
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
