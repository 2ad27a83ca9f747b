/** Implements CLIENT PAUSE, which holds all keyspace commands, or only writes, until a deadline. */
export class Pause {
  /** Monotonic time, milliseconds. */
  #untilMs = 0;
  #reads = false;

  /** Starts a pause. It never shortens or narrows a pause that is already active. */
  begin(nowMs: number, durationMs: number, reads: boolean): void {
    this.#reads = reads || (this.#reads && this.isOn(nowMs));
    this.#untilMs = Math.max(this.#untilMs, nowMs + durationMs);
  }

  end(): void {
    this.#untilMs = 0;
  }

  isOn(nowMs: number): boolean {
    return nowMs < this.#untilMs;
  }

  /** Whether a write (or, if `write` is false, a read) must wait. */
  holds(write: boolean, nowMs: number): boolean {
    return nowMs < this.#untilMs && (write || this.#reads);
  }
}
