/**
 * Decides when replies and pushes are released, which means sent to the client (rules W1, W2, W5 and W10 in
 * docs/internals/write-path.md).
 *
 * During an event-loop iteration (a turn), sessions write replies into one shared buffer and are listed in `#turn`. At
 * the end of the iteration, a primary checks its lease, and each listed session sends the replies that depend only on
 * committed batches. Sessions with remaining replies join the pending sessions, which send them after later commits or
 * when the lease is renewed. A reply therefore needs no timer and no closure, and is copied out of the shared buffer
 * only if it waits.
 */
import { LEAVES_AT_ONCE } from '#node/session/connection/pending-replies.ts';
import type { Pushes } from '#node/session/push/pushes.ts';
import type { Session } from '#node/session/session.ts';
import type { MemberState } from '#node/shard/member-state.ts';
import { PendingSessions } from './pending-sessions.ts';
import type { ServingView } from './serving-view.ts';

export type ReleaseMember = Pick<MemberState, 'batches' | 'leaseHolds' | 'role' | 'state'>;

interface ReleaseHost
  extends Pick<ServingView, 'clientTracking' | 'clock' | 'freshReplica' | 'gate' | 'relays'> {
  readonly pushes: Pushes;
}

export class ReplyRelease {
  /** Sessions whose replies wait for a commit or, with `#heldBack`, for a lease. */
  readonly pending = new PendingSessions();
  readonly #member: ReleaseMember;
  readonly #host: ReleaseHost;
  /** The first #turnCount elements are the sessions to release when this iteration ends. The array is reused. */
  readonly #turn: (Session | null)[] = [];
  #turnCount = 0;
  /** The newest batch up to which the pending sessions were released. */
  #releasedUpTo = 0;
  #heldBack = false;
  /** At the end of the last iteration, this member was able to report all key changes to tracking clients. */
  #knewChanges = false;
  /** With async durability: replies to uncommitted writes may be sent, as of the last release. */
  #acknowledgesAll = true;

  constructor(member: ReleaseMember, host: ReleaseHost) {
    this.#member = member;
    this.#host = host;
  }

  /** See `Scheduler.awaitTurn`. */
  awaitTurn(session: Session): void {
    if (session.awaited) return;
    session.awaited = true;
    this.#turn[this.#turnCount++] = session;
  }

  /** Sends the replies and pushes that may be sent. */
  turnEnded(): void {
    const { clientTracking, pushes, relays } = this.#host;
    if (this.#turnCount > 0 || this.pending.all.length > 0) this.#release();
    if (clientTracking.size > 0) this.#updateClientTracking();
    if (pushes.waiting || relays.waiting) this.#releasePushes();
  }

  /** Invalidates all client-side caches, because this member may miss changes from now on. */
  invalidateCaches(): void {
    this.#host.clientTracking.invalidateAll(this.#member.batches.committedNumber);
    this.#knewChanges = false;
  }

  /** A primary replies only within its lease. A replica can always reply, because its data is committed. */
  #mayRelease(): boolean {
    if (this.#member.role.reloading) return false;
    return this.#member.state === 'primary' ? this.#member.leaseHolds() : true;
  }

  #release(): void {
    const upTo = this.#member.batches.committedNumber;
    const hasProgress = this.#heldBack || upTo !== this.#releasedUpTo;
    if (this.#turnCount === 0 && !hasProgress) return;
    const may = this.#mayRelease();
    const { gate, clock } = this.#host;
    this.#acknowledgesAll = !(gate.lossBound?.isReached(clock.monotonicMs()) ?? false);
    const turn = this.#turn;
    const count = this.#turnCount;
    this.#turnCount = 0;
    for (let at = 0; at < count; at++) {
      const session = turn[at];
      turn[at] = null;
      if (session !== null) this.#releaseOne(session, may ? upTo : LEAVES_AT_ONCE);
    }
    this.#heldBack = !may;
    if (!may || !hasProgress) return;
    this.#releasedUpTo = upTo;
    this.#releasePending(upTo);
  }

  /**
   * Sends BCAST invalidations, and invalidates all client-side caches when the primary loses its lease or the replica
   * becomes stale.
   */
  #updateClientTracking(): void {
    this.#host.clientTracking.broadcast();
    const { state } = this.#member;
    if (state === 'pending') return;
    const knows = state === 'primary' ? this.#member.leaseHolds() : this.#host.freshReplica;
    if (!knows && this.#knewChanges) this.invalidateCaches();
    this.#knewChanges = knows;
  }

  /** Must run after the replies of the same commit have been released. */
  #releasePushes(): void {
    const upTo = this.#mayRelease() ? this.#member.batches.committedNumber : LEAVES_AT_ONCE;
    this.#host.pushes.release(upTo);
    this.#host.relays.release(upTo);
  }

  #releaseOne(session: Session, upTo: number): void {
    session.awaited = false;
    this.#releaseUpTo(session, upTo);
    if (!session.ended) this.pending.update(session);
  }

  #releaseUpTo(session: Session, upTo: number): void {
    if (!this.#acknowledgesAll && session.acknowledges && session.lastWrite > upTo) {
      session.release(LEAVES_AT_ONCE);
      return;
    }
    session.release(upTo);
    if (upTo !== LEAVES_AT_ONCE) session.acknowledges = false;
  }

  #releasePending(upTo: number): void {
    const pending = this.pending.all;
    for (let at = pending.length - 1; at >= 0; at--) {
      const session = pending[at];
      this.#releaseUpTo(session, upTo);
      if (!session.ended) this.pending.update(session);
    }
  }
}
