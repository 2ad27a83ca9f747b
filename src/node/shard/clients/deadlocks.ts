/**
 * Ends the deadlock with a client that writes a whole pipeline before it reads, while the member reads nothing until
 * the client has taken its replies. The member reads ahead as far as client memory allows. If that is not enough and
 * neither side makes progress, it closes the connection.
 */
import type { Session } from '#node/session/session.ts';

const EVERY_MS = 1000;
/** With the delays of the first and the last check, a deadlock lasts at most 10 s. */
const MAX_IDLE_CHECKS = 8;

interface Progress {
  readonly unsentBytes: number;
  readonly inputBytes: number;
  /** Counting checks keeps a pause of the member itself from closing clients. */
  readonly idleChecks: number;
}

export class Deadlocks {
  readonly #onClosed: (session: Session) => void;
  #suspects = new Map<Session, Progress>();
  #checkedAtMs = 0;

  constructor(onClosed: (session: Session) => void) {
    this.#onClosed = onClosed;
  }

  /** Checks all sessions once per second. Call it often. */
  check(nowMs: number, sessions: ReadonlyMap<number, Session>): void {
    if (nowMs - this.#checkedAtMs < EVERY_MS) return;
    this.#checkedAtMs = nowMs;
    const earlier = this.#suspects;
    this.#suspects = new Map();
    for (const session of sessions.values()) {
      if (session.mayBeDeadlocked) this.#checkSuspect(session, earlier.get(session));
      else session.recheckOutput();
    }
  }

  #checkSuspect(session: Session, before: Progress | undefined): void {
    const { input, heldInputBytes: inputBytes } = session;
    const unsentBytes = session.connection.bufferedBytes;
    const isIdle = before?.unsentBytes === unsentBytes && before.inputBytes === inputBytes;
    const idleChecks = isIdle ? before.idleChecks + 1 : 0;
    input.wait();
    if (idleChecks < MAX_IDLE_CHECKS) {
      this.#suspects.set(session, { unsentBytes, inputBytes, idleChecks });
    } else if (input.paused) {
      session.abort();
      this.#onClosed(session);
    }
  }
}
