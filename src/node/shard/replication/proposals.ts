/**
 * Tracks Raft proposals that a caller waits for. Each promise resolves when its entry is applied or may have been lost.
 */
interface Waiting {
  readonly index: number;
  readonly term: number;
  readonly settle: (index: number | null) => void;
}

export class Proposals {
  #waiting: Waiting[] = [];

  /** No proposal is waiting. */
  get empty(): boolean {
    return this.#waiting.length === 0;
  }

  /**
   * Resolves to `index` when the entry proposed at that index in `term` is applied, or to null if its outcome is
   * unknown.
   */
  wait(index: number, term: number): Promise<number | null> {
    return new Promise((settle) => {
      this.#waiting.push({ index, term, settle });
    });
  }

  /** Entry `index` of `term` was applied. */
  applied(index: number, term: number): void {
    while (this.#waiting.length > 0 && this.#waiting[0].index <= index) {
      const head = this.#waiting.shift();
      head?.settle(head.index === index && head.term === term ? index : null);
    }
  }

  /** Resolves all proposals to null after this member has lost leadership. */
  abandon(): void {
    if (this.#waiting.length === 0) return;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const { settle } of waiting) settle(null);
  }
}
