/**
 * Detects mass deletions in one shard: periods in which at least {@link MIN_KEYS} keys are deleted within
 * {@link WINDOW_MS}. Periods that overlap are one mass deletion. The input arrives newest first.
 */

const MIN_KEYS = 1000;
const WINDOW_MS = 5000;

/** A number of deleted keys, with the entry that deleted the first of them. */
export interface Deletions {
  readonly index: number;
  readonly timeMs: number;
  keys: number;
}

export class MassDeletions {
  /** The deletions within one window after the oldest. */
  #window: Deletions[] = [];
  /** The mass deletion that older input may still extend. */
  #open: Deletions | null = null;
  readonly #complete: Deletions[] = [];

  /** The start of the mass deletion that older input may still extend; -Infinity if there is none. */
  get openMs(): number {
    return this.#open?.timeMs ?? -Infinity;
  }

  add(deletions: Deletions): void {
    this.#advanceTo(deletions.timeMs);
    this.#window.push(deletions);
    if (keysOf(this.#window) < MIN_KEYS) return;
    const { index = Infinity, keys = 0 } = this.#open ?? {};
    const uncounted = this.#window.filter((other) => other.index < index);
    this.#open = { ...deletions, keys: keys + keysOf(uncounted) };
  }

  /** Returns the new mass deletions that are complete if no further input is later than `timeMs`. */
  takeComplete(timeMs: number): Deletions[] {
    this.#advanceTo(timeMs);
    return this.#complete.splice(0);
  }

  #advanceTo(timeMs: number): void {
    this.#window = this.#window.filter((other) => other.timeMs <= timeMs + WINDOW_MS);
    if (this.#open === null || this.#open.timeMs <= timeMs + WINDOW_MS) return;
    this.#complete.push(this.#open);
    this.#open = null;
  }
}

function keysOf(all: readonly Deletions[]): number {
  return all.reduce((sum, { keys }) => sum + keys, 0);
}
