/**
 * Implements a queue of sessions sorted by a number (a batch number or a deadline), and then by session ID. It is
 * fastest for the usual pattern: add at the end, remove from the front.
 */
import { invariant } from '#base/invariant.ts';
import type { Session } from '#node/session/session.ts';

export class WaitQueue {
  readonly #numbers: number[] = [];
  readonly #sessions: Session[] = [];

  /** Null if the queue is empty. */
  get first(): Session | null {
    return this.#sessions.length === 0 ? null : this.#sessions[0];
  }

  add(number: number, session: Session): void {
    const at = this.#positionOf(number, session.id);
    this.#numbers.splice(at, 0, number);
    this.#sessions.splice(at, 0, session);
  }

  /** @param number the number with which the session was added. */
  delete(number: number, session: Session): void {
    const at = this.#positionOf(number, session.id);
    invariant(
      this.#sessions[at] === session,
      'a session that is removed from the wait queue is in it',
    );
    if (at === 0) {
      // `shift` does not move the other elements.
      this.#numbers.shift();
      this.#sessions.shift();
    } else {
      this.#numbers.splice(at, 1);
      this.#sessions.splice(at, 1);
    }
  }

  /** Returns the position at which this number and ID are, or would be inserted. */
  #positionOf(number: number, id: number): number {
    let from = 0;
    let to = this.#numbers.length;
    while (from < to) {
      const middle = (from + to) >>> 1;
      const other = this.#numbers[middle];
      const isBefore = other === number ? this.#sessions[middle].id < id : other < number;
      if (isBefore) from = middle + 1;
      else to = middle;
    }
    return from;
  }
}
