/**
 * Holds the unordered set of sessions whose replies wait for a commit or for the lease. Adding and removing take
 * constant time, because one commit may release all sessions.
 *
 * Invariants: a session's `withheldAt` is its position in {@link WithheldSessions.all}, or -1; `bytes` is the sum of
 * their `countedBytes`.
 */
import type { Session } from '#node/session/session.ts';

export class WithheldSessions {
  /** A removal moves the last session into the gap, so iterate backward if sessions may be removed. */
  readonly all: Session[] = [];
  /** The total size of their pending replies. */
  bytes = 0;

  /** Call after a session has released replies. It stays in the set only if some are still pending. */
  update(session: Session): void {
    if (!session.withholding) {
      this.delete(session);
      return;
    }
    const bytes = session.withheldBytes;
    this.bytes += bytes - session.countedBytes;
    session.countedBytes = bytes;
    if (session.withheldAt < 0) session.withheldAt = this.all.push(session) - 1;
  }

  delete(session: Session): void {
    if (session.withheldAt < 0) return;
    const { all } = this;
    const last = all[all.length - 1];
    last.withheldAt = session.withheldAt;
    all[last.withheldAt] = last;
    all.pop();
    session.withheldAt = -1;
    this.bytes -= session.countedBytes;
    session.countedBytes = 0;
  }
}
