/**
 * Closes clients that are idle for longer than `timeout`, or that stay above the soft `client-output-buffer-limit` of
 * the class `normal` for too long.
 */
import type { OutputBufferLimit } from '#engine/commands/server/output-buffer-limits.ts';
import type { Session } from '#node/session/session.ts';

const EVERY_MS = 1000;

export class ClientTimeouts {
  /** 0 disables the idle timeout. */
  timeoutMs = 0;
  limit: OutputBufferLimit = { hardBytes: 0, softBytes: 0, softSeconds: 0 };
  /** The time at which each client exceeded the soft limit. */
  #above = new Map<Session, number>();
  #checkedAtMs = 0;

  /** Checks all sessions once per second. Call it often. */
  check(nowMs: number, sessions: Iterable<Session>): void {
    if (nowMs - this.#checkedAtMs < EVERY_MS) return;
    this.#checkedAtMs = nowMs;
    if (this.timeoutMs === 0 && this.limit.softBytes === 0) return;
    const above = new Map<Session, number>();
    for (const session of sessions) {
      if (this.#isIdle(session, nowMs)) {
        session.abort();
      } else if (this.#isAbove(session)) {
        const sinceMs = this.#above.get(session) ?? nowMs;
        if (nowMs - sinceMs > this.limit.softSeconds * 1000) session.cutOff();
        else above.set(session, sinceMs);
      }
    }
    this.#above = above;
  }

  /** A client that waits for a reply or for pushes is not idle. */
  #isIdle(session: Session, nowMs: number): boolean {
    if (this.timeoutMs === 0 || nowMs - session.lastInputMs <= this.timeoutMs) return false;
    const listens = session.monitoring || !session.subscribed.empty;
    return !session.blocked && !session.held && !session.hasPending && !listens;
  }

  /** Connections with pushes have their own limit. */
  #isAbove({ connection, pushes, pendingBytes }: Session): boolean {
    const { softBytes } = this.limit;
    if (softBytes === 0 || pushes !== null) return false;
    return pendingBytes + connection.bufferedBytes > softBytes;
  }
}
