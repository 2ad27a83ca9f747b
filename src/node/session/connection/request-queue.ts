/**
 * Receives large requests one at a time while client memory is short. If all clients sent theirs together, the parts
 * would fill the memory and none could finish. The sockets of the queued clients are paused, and small requests pass.
 * A transaction counts as one request.
 */
import type { MemoryShare } from './memory-share.ts';

/** An unfinished request up to this size never waits. */
export const SMALL_REQUEST_BYTES = 8 * 1024;
/** A slow client passes its turn on after this time, if the memory allows another unfinished request. */
const TURN_MS = 250;
/** A request is refused if the process has lacked the memory to run it for this long. */
export const MAX_STARVED_MS = 5000;
/** Each resumed socket delivers a whole read before it can be paused again. */
const RESUMED_AT_ONCE = 16;

interface RequestMemory {
  readonly isInputTight: boolean;
  readonly affordableRequestBytes: number;
}

export class RequestQueue {
  /** The connection that has the turn. */
  current: MemoryShare | null = null;
  readonly #memory: RequestMemory;
  readonly #queued = new Set<MemoryShare>();
  /** The size of the current request if the process cannot afford it; otherwise 0. */
  #starvedBytes = 0;
  #starvedMs = 0;
  #isRefused = false;
  #turnMs = 0;

  constructor(memory: RequestMemory) {
    this.#memory = memory;
  }

  /** The current request waits for the process to free memory. */
  get isStarved(): boolean {
    return this.#starvedBytes > 0;
  }

  get waitingCount(): number {
    return this.#queued.size + (this.isStarved ? 1 : 0);
  }

  get mayResume(): boolean {
    return this.#queued.size > 0 && (this.current === null || !this.#memory.isInputTight);
  }

  /** True if this queue has paused the connection or has given it the turn. */
  has(share: MemoryShare): boolean {
    return share === this.current || this.#queued.has(share);
  }

  /** Pauses the socket unless a request of this size may grow now. Returns false if the request must be refused. */
  admit(share: MemoryShare, bytes: number): boolean {
    if (share !== this.current && !this.#memory.isInputTight) return true;
    if (this.#queued.size === 0 && this.current === null) {
      this.current = share;
      this.#starvedMs = 0;
    }
    const hasTurn = share === this.current;
    const fits = bytes <= this.#memory.affordableRequestBytes;
    const isRefused = hasTurn && !fits && this.#starvedMs >= MAX_STARVED_MS;
    this.#isRefused ||= isRefused;
    if (hasTurn) this.#starvedBytes = fits || isRefused ? 0 : bytes;
    else this.#queued.add(share);
    // The account may have paused the socket before this input arrived, and leaves it to this queue from now on.
    share.user.input?.setAwaitsMemory(!hasTurn || this.isStarved);
    return !isRefused;
  }

  /** Call it when the connection's request has run or was discarded. */
  finish(share: MemoryShare): void {
    if (!this.has(share)) return;
    this.#queued.delete(share);
    share.user.input?.setAwaitsMemory(false);
    if (share !== this.current) return;
    this.current = null;
    this.#starvedBytes = 0;
    // The queued requests have waited too. A new wait for each would hold other clients for minutes.
    if (!this.#isRefused) this.#starvedMs = 0;
    this.#isRefused = false;
    this.#turnMs = 0;
  }

  resume(): void {
    let left = RESUMED_AT_ONCE;
    for (const share of this.#queued) {
      if (!this.mayResume || left-- === 0) return;
      this.finish(share);
      if (this.#memory.isInputTight) this.current = share;
    }
  }

  /** Call it often while a connection waits. */
  tick(elapsedMs: number, fitsAnother: boolean): void {
    const { current } = this;
    if (current === null) return;
    this.#turnMs += elapsedMs;
    if (this.#starvedBytes === 0) {
      if (fitsAnother && this.#turnMs >= TURN_MS) this.finish(current);
      return;
    }
    this.#starvedMs += elapsedMs;
    const isStarved = this.#starvedBytes > this.#memory.affordableRequestBytes;
    if (isStarved && this.#starvedMs < MAX_STARVED_MS) return;
    this.#starvedBytes = 0;
    current.user.input?.setAwaitsMemory(false);
  }
}
