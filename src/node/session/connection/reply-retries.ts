/**
 * Defers the commands whose replies did not fit while the replies of other commands took the free memory (rule L3 in
 * docs/internals/sessions.md). The size of a reply is unknown until its command has run, so such a command runs again.
 * All other commands continue meanwhile.
 */
import type { CommandEntry } from '#engine/commands/command-index.ts';
import type { MemoryShare } from './memory-share.ts';
import type { Waiter, Waits } from './waits.ts';

/** Less unsent output than this frees too little memory to wait for. */
const LARGE_OUTPUT_BYTES = 4 * 1024 * 1024;
/** Large replies are draining if their clients have read {@link LARGE_OUTPUT_BYTES} within this time. */
const DRAIN_MS = 2000;
/** Commands wait for this long after the large output has last changed or drained. */
const PATIENCE_MS = 5000;
/** The longest wait of one command, if large replies never end. */
const MAX_WAIT_MS = 30_000;
const SUSPENSION_MS = 10_000;

/**
 * True for scripts and for commands on keys. Other commands can have state that a rollback does not restore: the
 * connection's, a search cursor, or the variables of a function's library.
 */
export function isRepeatable({
  name,
  looksUpKeys,
}: Pick<CommandEntry, 'name' | 'looksUpKeys'>): boolean {
  return looksUpKeys || name.startsWith('eval');
}

export class ReplyRetries {
  /** The limits on replies are lowered, but are expected to rise again. */
  expectsMemory = false;
  readonly #waits: Waits;
  #outputBytes = 0;
  #changedAtMs = Number.NEGATIVE_INFINITY;
  #progressBytes = 0;
  #drainedAtMs = Number.NEGATIVE_INFINITY;
  #releasedAtMs = 0;
  #suspendedUntilMs = 0;

  constructor(waits: Waits) {
    this.#waits = waits;
  }

  get isAwaited(): boolean {
    return this.#waits.count('reply_memory') > 0;
  }

  /** @param parkedAtMs when the command first waited; 0 if it has not. */
  mayWait(parkedAtMs: number, nowMs: number): boolean {
    return this.expectsMemory && (parkedAtMs === 0 || nowMs - parkedAtMs < MAX_WAIT_MS);
  }

  add(waiter: Waiter): void {
    this.#waits.add(waiter, 'reply_memory');
  }

  /** Ends all waits for a while. If clients do not read, serving each of them in turn would prolong the overload. */
  suspend(nowMs: number): void {
    this.#suspendedUntilMs = nowMs + SUSPENSION_MS;
  }

  /** Call it at each tick. Returns true if clients read the large replies fast enough to wait for their memory. */
  checkDraining(nowMs: number, shares: readonly MemoryShare[]): boolean {
    let progressBytes = 0;
    for (const { countedBytes, inputBytes, user } of shares)
      if (countedBytes - inputBytes > LARGE_OUTPUT_BYTES) progressBytes += user.progressBytes ?? 0;
    if (Math.abs(progressBytes - this.#progressBytes) >= LARGE_OUTPUT_BYTES) {
      this.#progressBytes = progressBytes;
      this.#drainedAtMs = nowMs;
      this.#changedAtMs = nowMs;
    }
    return nowMs - this.#drainedAtMs < DRAIN_MS;
  }

  /** @param isShort a limit on replies is below its guarantee. */
  tick(nowMs: number, isShort: boolean, outputBytes: number): void {
    const isSuspended = nowMs < this.#suspendedUntilMs;
    const isLarge = Math.max(outputBytes, this.#outputBytes) > LARGE_OUTPUT_BYTES;
    if (isLarge && outputBytes !== this.#outputBytes) this.#changedAtMs = nowMs;
    this.#outputBytes = outputBytes;
    this.expectsMemory = isShort && !isSuspended && nowMs - this.#changedAtMs < PATIENCE_MS;
    if (this.expectsMemory && nowMs - this.#releasedAtMs < PATIENCE_MS) return;
    this.#releasedAtMs = nowMs;
    // The limits are measured again before the next command gets the freed memory.
    this.#waits.release('reply_memory', isShort || isSuspended ? Number.POSITIVE_INFINITY : 1);
  }
}
