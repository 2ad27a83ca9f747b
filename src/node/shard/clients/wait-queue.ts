/**
 * Sessions in the order of a number that each has: mostly they come at the end and go from the front. Those with the
 * same number stand in the order of their ids.
 */
import { invariant } from '#base/invariant.ts';
import type { Session } from '#node/session/session.ts';

export class WaitingLine {
  readonly #numbers: number[] = [];
  readonly #sessions: Session[] = [];

  /** Null when nobody waits. */
  get first(): Session | null {
    return this.#sessions.length === 0 ? null : this.#sessions[0];
  }

  add(number: number, session: Session): void {
    const at = this.#placeOf(number, session.id);
    this.#numbers.splice(at, 0, number);
    this.#sessions.splice(at, 0, session);
  }

  /** @param number with which the session was added */
  delete(number: number, session: Session): void {
    const at = this.#placeOf(number, session.id);
    invariant(this.#sessions[at] === session, 'who leaves the line stands in it');
    if (at === 0) {
      // moves nothing
      this.#numbers.shift();
      this.#sessions.shift();
    } else {
      this.#numbers.splice(at, 1);
      this.#sessions.splice(at, 1);
    }
  }

  /** Where this number and id stand or would stand. */
  #placeOf(number: number, id: number): number {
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
