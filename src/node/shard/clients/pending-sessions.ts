/**
 * Holds the unordered set of sessions whose replies wait for a commit or for the lease. Adding and removing take
 * constant time, because one commit may release all sessions.
 *
 * Invariants: a session's `pendingAt` is its position in {@link PendingSessions.all}, or -1; `bytes` is the sum of
 * their `countedBytes`.
 */
import type { Session } from '#node/session/session.ts';

export class PendingSessions {
  /** A removal moves the last session into the gap, so iterate backward if sessions may be removed. */
  readonly all: Session[] = [];
  /** The total size of their pending replies. */
  bytes = 0;

  /** Call after a session has released replies. It stays in the set only if some are still pending. */
  update(session: Session): void {
    if (!session.hasPending) {
      this.delete(session);
      return;
    }
    const bytes = session.pendingBytes;
    this.bytes += bytes - session.countedBytes;
    session.countedBytes = bytes;
    if (session.pendingAt < 0) session.pendingAt = this.all.push(session) - 1;
  }

  delete(session: Session): void {
    if (session.pendingAt < 0) return;
    const { all } = this;
    const last = all[all.length - 1];
    last.pendingAt = session.pendingAt;
    all[last.pendingAt] = last;
    all.pop();
    session.pendingAt = -1;
    this.bytes -= session.countedBytes;
    session.countedBytes = 0;
  }
}
