/**
 * Counts and limits the memory that all client connections use together, on the client port and the Sentinel port. It
 * is the equivalent of Redis' `maxmemory-clients`.
 *
 * A connection has a fixed cost (socket, TLS state) and buffers (unread input, queued MULTI, keys of WATCH and of
 * blocked commands, unsent replies and pushes). Subscriptions and the key table of CLIENT TRACKING count as fixed costs
 * too. A new connection is refused if its fixed cost does not fit. The buffers of all connections have one common
 * limit, which is enforced in steps:
 *
 * 1. Above a quarter of the limit, a connection stops running commands once it has a little unsent output.
 * 2. Above the limit, no commands run, so that clients can read their replies.
 * 3. If that does not help within a grace period, the connections with the largest buffers are closed.
 * 4. If the buffers keep growing meanwhile, or exceed the limit by more than the largest allowed reply, those
 *    connections are closed at once.
 *
 * Invariant: a connection is counted until its socket is closed, because the socket holds its unsent output.
 */

const KIB = 1024;

/** The fixed cost of a connection that states none. */
export const SESSION_BYTES = 6 * KIB;
/** Buffers up to this size are part of the fixed cost, so that ordinary commands do not change the account. */
export const UNCOUNTED_BYTES = 2 * KIB;
/** How long the buffers may stay above their limit. */
const GRACE_MS = 500;
/** There is no grace period for this long after an eviction, so that one client cannot stall the others repeatedly. */
const STRICT_MS = 10_000;
/** Eviction frees a little more than necessary. */
const EVICTION_TARGET = 0.9;
/** Fixed costs may take this multiple of the budget: they are idle memory, which no command copies. */
const FIXED_SHARE = 1.4;
/** The part of the budget that buffers may always take. */
const BUFFER_SHARE = 1 / 4;
/** The part that buffers may take: two of the largest values. */
const MAX_BUFFER_SHARE = 4 / 5;
/** Buffers may take this much however little memory is free. */
const MIN_BUFFER_BYTES = 8 * KIB * KIB;
/** With less free memory than this, only a few connections are accepted. */
const CONNECTION_RESERVE_BYTES = 16 * KIB * KIB;
/** Free memory is measured again after buffers have grown by this much, because one tick can serve all connections. */
const MEASURED_GROWTH_BYTES = 4 * KIB * KIB;
/** Copies of a request that exist while it is executed and logged. */
const REQUEST_COPIES = 4;
/** The same for a reply or an intermediate result, with the garbage of growing its buffer. */
const REPLY_COPIES = 2.5;
/** How far input may grow the buffers beyond their limit while no commands run, as a part of that limit. */
const INPUT_MARGIN = 1 / 8;
/** The parts of the unused `maxmemory` that clients may borrow: in all, and for buffers. */
const BORROWED_SHARE = 3 / 4;
export const BORROWED_BUFFER_SHARE = 1 / 4;

/** A connection, as the account sees it. */
export interface MemoryUser {
  /** The current size of its buffers. */
  readonly bufferBytes: number;
  /** Its unread pushes. It counts only a part of those that it shares, but they rank it in full for eviction. */
  readonly unreadPushBytes?: number;
  /** CLIENT NO-EVICT: it is closed only if closing all others is not enough. */
  readonly noEvict: boolean;
  /** Closes the socket at once. */
  evict(): void;
  /** Continues after {@link MemoryShare.waitIfOver}. */
  resume(): void;
}

/** What the account depends on, in bytes. */
export interface ClientMemoryLimits {
  /** The budget that the shares in this file refer to; infinite for no limit. */
  readonly clientBytes: number;
  /** The largest reply. */
  readonly replyBytes: number;
  /** The part of `maxmemory` that holds no data. */
  readonly unusedBytes: number;
  /** Subscriptions and tracked keys. */
  readonly sharedBytes: number;
}

/** One connection's entry in the account. */
export class MemoryShare {
  /** For {@link ClientMemory} only: the counted buffer bytes, and the position among the shares that have any. */
  countedBytes = 0;
  position = -1;
  state: 'open' | 'evicted' | 'closed' = 'open';
  readonly user: MemoryUser;
  readonly fixedBytes: number;
  readonly #account: ClientMemory;

  constructor(account: ClientMemory, user: MemoryUser, fixedBytes: number) {
    this.#account = account;
    this.user = user;
    this.fixedBytes = fixedBytes;
  }

  /** Counts the current buffers. Closes no connection, so it is safe in the middle of a command. */
  measure(): void {
    if (this.state !== 'open') return;
    const { bufferBytes } = this.user;
    const bytes = bufferBytes > UNCOUNTED_BYTES ? bufferBytes : 0;
    if (bytes !== this.countedBytes) this.#account.count(this, bytes);
  }

  /** As {@link measure}, but may close any connection, including this one. */
  update(): void {
    this.measure();
    if (this.#account.hasGrown) this.#account.measureAfterGrowth();
    if (this.#account.isOver) this.#account.evictIfFull();
  }

  /** True if the connection must not run commands now. Its `resume` is called later. */
  waitIfOver(): boolean {
    if (!this.#account.isOver) return false;
    if (this.state === 'open') this.#account.waiting.add(this);
    return true;
  }

  /** The socket is closed. */
  close(): void {
    if (this.state !== 'closed') this.#account.close(this);
  }
}

export class ClientMemory {
  /** Connections that were closed to free memory. */
  evictedCount = 0;
  /** The cgroup's limit less the process' memory, as the shell last measured it. */
  freeBytes = Number.POSITIVE_INFINITY;
  /** Measures {@link freeBytes} between two ticks. It may collect garbage. Null if the shell does not measure. */
  measureFreeBytes: (() => number) | null = null;
  /** Buffers take more than a quarter of their limit. */
  isTight = false;
  /** Buffers take more than their limit. */
  isOver = false;
  /** Connections that stopped because of {@link isOver}, in that order. */
  readonly waiting = new Set<MemoryShare>();
  readonly #limits: () => ClientMemoryLimits;
  readonly #counted: MemoryShare[] = [];
  #fixedBytes = 0;
  #bufferBytes = 0;
  /** The part of the buffers that belongs to evicted connections, whose sockets are about to close. */
  #evictedBytes = 0;
  /** The sum of all increases of buffers since the last refresh. */
  #grownBytes = 0;
  // As of the last refresh.
  #bufferLimitBytes = Number.POSITIVE_INFINITY;
  #replyBytes = 0;
  #borrowedBytes = 0;
  /** The size of the buffers when they last exceeded their limit. */
  #overAtBytes = 0;
  /** Monotonic times. */
  #overSinceMs = Number.POSITIVE_INFINITY;
  #strictUntilMs = Number.NEGATIVE_INFINITY;

  constructor(limits: () => ClientMemoryLimits) {
    this.#limits = limits;
  }

  get usedBytes(): number {
    return this.#fixedBytes + this.#bufferBytes + this.#limits().sharedBytes;
  }

  /** The fixed costs of all open connections. */
  get fixedBytes(): number {
    return this.#fixedBytes;
  }

  /** The current limit of {@link usedBytes}; 0 for none. */
  get limitBytes(): number {
    const { clientBytes, unusedBytes } = this.#limits();
    if (clientBytes === Number.POSITIVE_INFINITY) return 0;
    return Math.floor(clientBytes * (FIXED_SHARE + BUFFER_SHARE) + unusedBytes * BORROWED_SHARE);
  }

  /** The part of `maxmemory` that fixed costs occupy. Keys cannot use it until connections close. */
  get borrowedBytes(): number {
    return this.#borrowedBytes;
  }

  /** No further buffer may be filled. */
  get isFull(): boolean {
    return this.#bufferBytes > this.#ceilingBytes;
  }

  /** {@link resumeWaiting} has work to do. */
  get mayResume(): boolean {
    return this.waiting.size > 0 && !this.isOver;
  }

  /** The size of the largest reply that fits in the free memory now. */
  get affordableReplyBytes(): number {
    return Math.max(MIN_BUFFER_BYTES, Math.floor(this.freeBytes / REPLY_COPIES));
  }

  /** True if the buffers can grow by this much and still leave space for the commands of other clients. */
  mayGrowBy(bytes: number): boolean {
    return this.#bufferBytes + bytes <= this.#bufferLimitBytes * (1 - INPUT_MARGIN);
  }

  /** Do more connections with these fixed costs fit? */
  hasCapacityFor(bytes: number): boolean {
    const { clientBytes, unusedBytes, sharedBytes } = this.#limits();
    const isOneOfMany = this.#fixedBytes + bytes > MIN_BUFFER_BYTES;
    if (isOneOfMany && this.freeBytes - bytes < CONNECTION_RESERVE_BYTES) return false;
    const freeSpace = clientBytes * FIXED_SHARE + unusedBytes * BORROWED_SHARE;
    return this.#fixedBytes + sharedBytes + bytes <= freeSpace;
  }

  open(user: MemoryUser, fixedBytes = SESSION_BYTES): MemoryShare {
    this.#fixedBytes += fixedBytes;
    return new MemoryShare(this, user, fixedBytes);
  }

  /** Reads the limits again. Call it at each tick. */
  refresh(): void {
    const { clientBytes, replyBytes, unusedBytes, sharedBytes } = this.#limits();
    const fixedBytes = this.#fixedBytes + sharedBytes;
    const leftBytes =
      clientBytes * (FIXED_SHARE + BUFFER_SHARE) + unusedBytes * BORROWED_SHARE - fixedBytes;
    this.#bufferLimitBytes = Math.max(
      clientBytes * BUFFER_SHARE,
      Math.min(leftBytes, clientBytes * MAX_BUFFER_SHARE + unusedBytes * BORROWED_BUFFER_SHARE),
    );
    this.#bufferLimitBytes = Math.min(this.#bufferLimitBytes, this.#affordableBytes(replyBytes));
    this.#replyBytes = replyBytes;
    this.#grownBytes = 0;
    this.#borrowedBytes = Math.max(0, fixedBytes - clientBytes * FIXED_SHARE);
    this.#evaluate();
  }

  /** Closes connections if the buffers have been above their limit for too long. Call it between commands. */
  enforce(nowMs: number): void {
    if (!this.isOver) return;
    this.refresh();
    // a socket does not report every write that it completes
    for (const share of this.#counted.slice()) share.measure();
    if (!this.isOver) return;
    this.#overSinceMs = Math.min(this.#overSinceMs, nowMs);
    if (nowMs < this.#overSinceMs + GRACE_MS && nowMs >= this.#strictUntilMs) return;
    this.#strictUntilMs = nowMs + STRICT_MS;
    if (this.#bufferBytes - this.#evictedBytes > this.#bufferLimitBytes) this.#evictLargest();
  }

  /** Lets waiting connections continue for as long as memory is available. */
  resumeWaiting(): void {
    if (this.waiting.size === 0) return;
    for (const share of this.waiting) {
      if (this.isOver) return;
      this.waiting.delete(share);
      share.user.resume();
    }
  }

  // For MemoryShare only.

  get hasGrown(): boolean {
    return this.#grownBytes >= MEASURED_GROWTH_BYTES;
  }

  measureAfterGrowth(): void {
    if (this.measureFreeBytes === null) return;
    this.freeBytes = this.measureFreeBytes();
    this.refresh();
  }

  count(share: MemoryShare, bytes: number): void {
    if (bytes > share.countedBytes) this.#grownBytes += bytes - share.countedBytes;
    this.#bufferBytes += bytes - share.countedBytes;
    share.countedBytes = bytes;
    if (bytes === 0) this.#unlist(share);
    else if (share.position < 0) share.position = this.#counted.push(share) - 1;
    this.#evaluate();
  }

  evictIfFull(): void {
    if (this.#bufferBytes - this.#evictedBytes > this.#ceilingBytes) this.#evictLargest();
  }

  close(share: MemoryShare): void {
    if (share.state === 'evicted') this.#evictedBytes -= share.countedBytes;
    share.state = 'closed';
    this.#fixedBytes -= share.fixedBytes;
    this.waiting.delete(share);
    this.count(share, 0);
  }

  /** Above this, connections are closed at once. */
  get #ceilingBytes(): number {
    const limitBytes = this.#bufferLimitBytes;
    const reachedBytes = Math.max(limitBytes, this.#overAtBytes);
    return Math.min(reachedBytes + limitBytes * INPUT_MARGIN, limitBytes + this.#replyBytes);
  }

  /** What buffers may take according to {@link freeBytes}. */
  #affordableBytes(replyBytes: number): number {
    const { freeBytes } = this;
    if (freeBytes === Number.POSITIVE_INFINITY) return freeBytes;
    // the next command may need twice the largest reply
    const withReserve = this.#bufferBytes + freeBytes - 2 * replyBytes;
    // a single large request or reply may use that reserve
    const largest = this.#counted.reduce(
      (most, { countedBytes }) => Math.max(most, countedBytes),
      0,
    );
    const forLargest = Math.min(largest, Math.max(0, freeBytes + largest) / REQUEST_COPIES);
    return Math.max(withReserve, MIN_BUFFER_BYTES + forLargest);
  }

  #unlist(share: MemoryShare): void {
    if (share.position < 0) return;
    const counted = this.#counted;
    const last = counted[counted.length - 1];
    last.position = share.position;
    counted[last.position] = last;
    counted.pop();
    share.position = -1;
  }

  #evaluate(): void {
    this.isTight = this.#bufferBytes * 4 > this.#bufferLimitBytes;
    if (!this.isOver) this.#overAtBytes = this.#bufferBytes;
    this.isOver = this.#bufferBytes > this.#bufferLimitBytes;
    if (!this.isOver) this.#overSinceMs = Number.POSITIVE_INFINITY;
  }

  #evictLargest(): void {
    const sizeOf = ({ countedBytes, user }: MemoryShare): number =>
      countedBytes + (user.unreadPushBytes ?? 0);
    const candidates = this.#counted.toSorted(
      (a, b) => Number(a.user.noEvict) - Number(b.user.noEvict) || sizeOf(b) - sizeOf(a),
    );
    for (const share of candidates) {
      const keptBytes = this.#bufferBytes - this.#evictedBytes;
      if (keptBytes <= this.#bufferLimitBytes * EVICTION_TARGET) return;
      if (share.state !== 'open') continue;
      share.state = 'evicted';
      this.#evictedBytes += share.countedBytes;
      this.evictedCount++;
      share.user.evict();
    }
  }
}
