/** CLIENT PAUSE: commands on keys, or only those that write, wait until a time has come. */
export class Pause {
  /** Monotonic time, milliseconds. */
  #untilMs = 0;
  #reads = false;

  /** A pause that is on is never made shorter or narrower by this. */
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

  /** Must a command wait that writes, or does not? */
  holds(write: boolean, nowMs: number): boolean {
    return nowMs < this.#untilMs && (write || this.#reads);
  }
}
