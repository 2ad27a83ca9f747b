/** Finds the connections that hold memory without making progress, while others wait for that memory. */
import type { Holdup, MemoryShare } from './memory-share.ts';

/** A client must send or read this much within its timeout. */
const PROGRESS_BYTES = 64 * 1024;
const TIMEOUT_MS = 2000;
/** The timeouts that evictions do not shorten. */
const FIXED_TIMEOUTS_MS: Readonly<Partial<Record<Holdup, number>>> = {
  anonymous: 0,
  writeReply: 8000,
  member: Number.POSITIVE_INFINITY,
};
/** Each eviction halves the timeout for a while, so that a series of stalled clients cannot prolong the wait. */
const MIN_TIMEOUT_MS = 50;
const SHORTENED_FOR_MS = 10_000;

/** A client also counts as stalled if its slow progress has held all commands for this long. */
const MAX_HOLD_MS = 8000;

/** For about this long, the kernel accepts output for a client that reads nothing. */
const SOCKET_FILL_MS = 500;

interface Progress {
  readonly progressBytes: number;
  /** The client has made progress while others waited, so it keeps the full timeout. */
  readonly isActive: boolean;
  idleMs: number;
  /** How long the member has waited for the client without a break. */
  awaitedMs: number;
}

export class Stalls {
  readonly #seen = new Map<MemoryShare, Progress>();
  #timeoutMs = TIMEOUT_MS;
  #evictedAtMs = 0;

  /** Returns the stalled shares. All commands have been waiting for `heldMs`. */
  check(
    shares: readonly MemoryShare[],
    nowMs: number,
    elapsedMs: number,
    heldMs: number,
  ): MemoryShare[] {
    if (nowMs - this.#evictedAtMs > SHORTENED_FOR_MS) this.#timeoutMs = TIMEOUT_MS;
    return shares.filter((share) => {
      const { progressBytes = 0, holdup } = share.user;
      let seen = this.#seen.get(share);
      if (seen === undefined || Math.abs(progressBytes - seen.progressBytes) >= PROGRESS_BYTES) {
        const awaitedMs = seen?.awaitedMs ?? 0;
        const isSending = share.inputBytes * 2 > share.countedBytes;
        const isActive = seen !== undefined && (isSending || awaitedMs >= SOCKET_FILL_MS);
        seen = { progressBytes, isActive, idleMs: 0, awaitedMs };
        this.#seen.set(share, seen);
      } else if (holdup !== 'member') {
        seen.idleMs += elapsedMs;
      }
      seen.awaitedMs = holdup === 'client' ? seen.awaitedMs + elapsedMs : 0;
      if (Math.min(seen.awaitedMs, heldMs) >= MAX_HOLD_MS) return true;
      return (
        seen.idleMs >= (FIXED_TIMEOUTS_MS[holdup] ?? (seen.isActive ? TIMEOUT_MS : this.#timeoutMs))
      );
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
