/** Represents one connection in the account of client memory (client-memory.ts). */
import type { Waiter } from './waits.ts';

/** Buffers up to this size are part of the fixed cost, so that ordinary commands do not change the account. */
export const UNCOUNTED_BYTES = 2 * 1024;

/** What must happen before a connection's buffers are freed. It decides how long the connection may stall. */
export type Holdup =
  /** A client that has not logged in must read or send. */
  | 'anonymous'
  | 'client'
  /** The client must read the reply of a write, which it cannot get again. */
  | 'writeReply'
  | 'member';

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
  /** Changes by the bytes that the client sends or reads. */
  readonly progressBytes?: number;
  readonly holdup: Holdup;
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
  /** For the account only: the counted bytes, and the position among the shares that have any. */
  countedBytes = 0;
  inputBytes = 0;
  position = -1;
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
