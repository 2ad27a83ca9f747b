/**
 * Receives large requests one at a time while client memory is tight. If all clients sent theirs together, the parts
 * would fill the memory and none could finish. The sockets of the queued clients are paused, and small requests pass.
 * A transaction counts as one request.
 *
 * The oldest and the newest request alternate, so that a crowd of stalled clients does not delay the requests after it.
 */
import type { MemoryShare } from './memory-share.ts';

/** An unfinished request up to this size never waits. */
export const SMALL_REQUEST_BYTES = 8 * 1024;
/** A slow client passes its turn on after this time, if the memory allows another unfinished request or it sends nothing. */
const TURN_MS = 250;
/** Each resumed socket delivers a whole read before it can be paused again. */
const RESUMED_AT_ONCE = 16;

interface RequestMemory {
  readonly isTight: boolean;
  affordsRequest(bytes: number): boolean;
}

export class RequestQueue {
  /** The connection that has the turn. */
  current: MemoryShare | null = null;
  readonly #memory: RequestMemory;
  readonly #queued = new Set<MemoryShare>();
  #takesNewest = false;
  #turnMs = 0;
  #silentMs = 0;

  constructor(memory: RequestMemory) {
    this.#memory = memory;
  }

  get waitingCount(): number {
    return this.#queued.size;
  }

  get mayResume(): boolean {
    return this.#queued.size > 0 && (this.current === null || !this.#memory.isTight);
  }

  /** True if this queue has paused the connection or has given it the turn. */
  has(share: MemoryShare): boolean {
    return share === this.current || this.#queued.has(share);
  }

  /** Pauses the socket unless a request of this size may grow now. Returns false if the request must be refused. */
  admit(share: MemoryShare, bytes: number): boolean {
    if (share !== this.current && !this.#memory.isTight) return true;
    if (this.#queued.size === 0) this.current ??= share;
    const hasTurn = share === this.current;
    if (hasTurn) this.#silentMs = 0;
    else this.#queued.add(share);
    // The account may have paused the socket before this input arrived, and leaves it to this queue from now on.
    share.user.input?.setAwaitsMemory(!hasTurn);
    return !hasTurn || this.#memory.affordsRequest(bytes);
  }

  /** Call it when the connection's request has run or was discarded. */
  finish(share: MemoryShare): void {
    if (!this.has(share)) return;
    this.#queued.delete(share);
    share.user.input?.setAwaitsMemory(false);
    if (share !== this.current) return;
    this.current = null;
    this.#turnMs = 0;
    this.#silentMs = 0;
  }

  resume(): void {
    for (let left = RESUMED_AT_ONCE; left > 0 && this.mayResume; left--) {
      const [share] = this.#takesNewest ? [...this.#queued].slice(-1) : this.#queued;
      this.#takesNewest = !this.#takesNewest;
      this.finish(share);
      if (this.#memory.isTight) this.current = share;
    }
  }

  /** Call it often while a connection waits. */
  tick(elapsedMs: number, fitsAnother: boolean): void {
    const { current } = this;
    if (current === null || this.#queued.size === 0) return;
    this.#turnMs += elapsedMs;
    if (current.user.holdup !== 'member') this.#silentMs += elapsedMs;
    if ((fitsAnother ? this.#turnMs : this.#silentMs) >= TURN_MS) this.finish(current);
  }
}
