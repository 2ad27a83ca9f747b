/** Closes clients that are idle for too long (`timeout`), or leave too much unread for too long (class `normal`). */
import type { OutputBufferLimit } from '#node/commands/server/output-buffer-limits.ts';
import type { Session } from '#node/session/session.ts';

const EVERY_MS = 1000;

export class ClientWatch {
  /** 0: idle clients stay. */
  timeoutMs = 0;
  limit: OutputBufferLimit = { hardBytes: 0, softBytes: 0, softSeconds: 0 };
  /** Since when clients have been above the soft limit. */
  #above = new Map<Session, number>();
  #lookedAtMs = 0;

  /** Call often; looks at all sessions once a second. */
  look(nowMs: number, sessions: Iterable<Session>): void {
    if (nowMs - this.#lookedAtMs < EVERY_MS) return;
    this.#lookedAtMs = nowMs;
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

  /** Who waits for something, a reply or what others send, is not idle. */
  #isIdle(session: Session, nowMs: number): boolean {
    if (this.timeoutMs === 0 || nowMs - session.lastInputMs <= this.timeoutMs) return false;
    const listens = session.monitoring || !session.subscribed.empty;
    return !session.blocked && !session.withholding && !listens;
  }

  /** Pushes have a limit of their own. */
  #isAbove({ connection, pushes, withheldBytes }: Session): boolean {
    const { softBytes } = this.limit;
    if (softBytes === 0 || pushes !== null) return false;
    return withheldBytes + connection.bufferedBytes > softBytes;
  }
}
