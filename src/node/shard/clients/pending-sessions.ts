/**
 * The sessions that have replies which wait for a commit or a lease, in no order. One comes and goes in constant time:
 * all may go at once.
 *
 * Invariants: a session's `withheldAt` is its place in {@link WithheldSessions.all}, or -1; `bytes` is the sum of their
 * `countedBytes`.
 */
import type { Session } from '#node/session/session.ts';

export class WithheldSessions {
  /** When one goes the last takes its place: who has them go, goes from the last to the first. */
  readonly all: Session[] = [];
  /** Of their replies. */
  bytes = 0;

  /** The session has sent what it may: it is among them if something is left. */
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
