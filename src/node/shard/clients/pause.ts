/** Keeps the mode and deadline of CLIENT PAUSE. `#node/session/admission/pausing.ts` selects the held commands. */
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

  /** The commands that must wait; null if there is no pause. */
  modeAt(nowMs: number): 'write' | 'all' | null {
    if (nowMs >= this.#untilMs) return null;
    return this.#reads ? 'all' : 'write';
  }
}
