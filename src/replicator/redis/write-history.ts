/** Derives from the past writes to a source shard how long it must be idle before its clients count as stopped. */

const MIN_IDLE_MS = 3000;
const GAP_FACTOR = 2;
/** A gap between two writes is forgotten this long after its end. */
export const HISTORY_MS = 300_000;

export class WriteHistory {
  #lastWriteAtMs: number | null = null;
  /** Each gap is older and longer than the next. */
  #gaps: { readonly lengthMs: number; readonly endedAtMs: number }[] = [];

  addWrite(nowMs: number): void {
    const lengthMs = nowMs - (this.#lastWriteAtMs ?? nowMs);
    this.#lastWriteAtMs = nowMs;
    this.#gaps = this.#gaps.filter(
      (gap) => gap.lengthMs > lengthMs && nowMs - gap.endedAtMs < HISTORY_MS,
    );
    this.#gaps.push({ lengthMs, endedAtMs: nowMs });
  }

  requiredIdleMs(nowMs: number): number {
    const longest = this.#gaps.find(({ endedAtMs }) => nowMs - endedAtMs < HISTORY_MS);
    return Math.min(HISTORY_MS, Math.max(MIN_IDLE_MS, GAP_FACTOR * (longest?.lengthMs ?? 0)));
  }
}
