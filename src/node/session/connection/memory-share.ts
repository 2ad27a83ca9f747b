/** Represents one connection in the account of client memory (client-memory.ts). */
import type { Waiter } from './waits.ts';

/** Buffers up to this size are part of the fixed cost, so that ordinary commands do not change the account. */
export const UNCOUNTED_BYTES = 2 * 1024;

/** Who must act before a connection's buffers are freed: a client that has not logged in, another client, or the member. */
export type Holdup = 'anonymous' | 'client' | 'member';

/** A connection, as the account sees it. */
export interface MemoryUser extends Waiter {
  /** The current size of its buffers. */
  readonly bufferBytes: number;
  /** The part of those that running its commands frees. */
  readonly inputBytes?: number;
  /** The part that its watched keys take. */
  readonly watchBytes?: number;
  /** Its unread pushes. It counts only a part of those that it shares, but they rank it in full for eviction. */
  readonly unreadPushBytes?: number;
  readonly holdup: Holdup;
  /** The client waits for the reply of a write, which it cannot get again. */
  readonly awaitsWrite?: boolean;
  /** CLIENT NO-EVICT: it is closed only if closing all others is not enough. */
  readonly noEvict: boolean;
  /** Absent if the account cannot pause the socket. */
  readonly input?: { setAwaitsMemory(awaits: boolean): void };
  /** Closes the socket at once. */
  evict(): void;
}

interface Account {
  count(share: MemoryShare, bytes: number, inputBytes: number): void;
  checkGrowth(): void;
  waitIfOver(share: MemoryShare): boolean;
  close(share: MemoryShare): void;
}

export class MemoryShare {
  /** For the account only: the counted bytes. */
  countedBytes = 0;
  inputBytes = 0;
  /** How long the connection has waited for memory. It resets this when it runs a command. */
  waitedMs = 0;
  /** How long other connections have waited for this one to free memory. */
  heldMs = 0;
  state: 'open' | 'evicted' | 'closed' = 'open';
  readonly user: MemoryUser;
  readonly fixedBytes: number;
  readonly #account: Account;

  constructor(account: Account, user: MemoryUser, fixedBytes: number) {
    this.#account = account;
    this.user = user;
    this.fixedBytes = fixedBytes;
  }

  /** Counts the current buffers. Closes no connection, so it is safe in the middle of a command. */
  measure(): void {
    if (this.state !== 'open') return;
    const { bufferBytes } = this.user;
    if (bufferBytes > UNCOUNTED_BYTES)
      this.#account.count(this, bufferBytes, this.user.inputBytes ?? 0);
    else if (this.countedBytes > 0) this.#account.count(this, 0, 0);
  }

  /** As {@link measure}, but may close any connection, including this one. */
  update(): void {
    this.measure();
    if (this.countedBytes > 0) this.#account.checkGrowth();
  }

  /** True if the connection must not run commands now. Its `resume` is called later. */
  waitIfOver(): boolean {
    return this.#account.waitIfOver(this);
  }

  /** The socket is closed. */
  close(): void {
    if (this.state !== 'closed') this.#account.close(this);
  }
}
