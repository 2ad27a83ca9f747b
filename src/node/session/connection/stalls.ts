/** Finds the connections that hold memory without making progress, while others wait for that memory. */
import type { Holdup, MemoryShare } from './memory-share.ts';

/** A client must send or read this much within its timeout. */
const PROGRESS_BYTES = 64 * 1024;
const TIMEOUT_MS = 2000;
const TIMEOUT_FACTORS: Readonly<Record<Holdup, number>> = {
  anonymous: 0,
  client: 1,
  writeReply: 4,
  member: Number.POSITIVE_INFINITY,
};
/** Each eviction halves the timeout for a while, so that a series of stalled clients cannot prolong the wait. */
const MIN_TIMEOUT_MS = 50;
const SHORTENED_FOR_MS = 10_000;

export class Stalls {
  readonly #seen = new Map<MemoryShare, { progressBytes: number; idleMs: number }>();
  #timeoutMs = TIMEOUT_MS;
  #evictedAtMs = 0;

  /** Returns the stalled shares. */
  check(shares: readonly MemoryShare[], nowMs: number, elapsedMs: number): MemoryShare[] {
    if (nowMs - this.#evictedAtMs > SHORTENED_FOR_MS) this.#timeoutMs = TIMEOUT_MS;
    return shares.filter((share) => {
      const { progressBytes = 0, holdup } = share.user;
      let seen = this.#seen.get(share);
      if (seen === undefined || Math.abs(progressBytes - seen.progressBytes) >= PROGRESS_BYTES) {
        seen = { progressBytes, idleMs: 0 };
        this.#seen.set(share, seen);
      } else if (holdup !== 'member') {
        seen.idleMs += elapsedMs;
      }
      return seen.idleMs >= this.#timeoutMs * TIMEOUT_FACTORS[holdup];
    });
  }

  evicted(nowMs: number): void {
    this.#evictedAtMs = nowMs;
    this.#timeoutMs = Math.max(MIN_TIMEOUT_MS, this.#timeoutMs / 2);
  }

  /** Call it when the share holds no more memory. */
  forget(share: MemoryShare): void {
    if (this.#seen.size > 0) this.#seen.delete(share);
  }
}
