/**
 * Counts and limits the memory that all client connections use together, on the client port and the Sentinel port. It
 * is the equivalent of Redis' `maxmemory-clients`, and implements the rules M1 to M4 of docs/internals/sessions.md.
 *
 * A connection has a fixed cost (socket, TLS state) and buffers (unread input, queued MULTI, keys of WATCH and of
 * blocked commands, unsent replies and pushes). Subscriptions and the key table of CLIENT TRACKING count as fixed costs
 * too. A new connection is refused if its fixed cost does not fit. The buffers get the rest of the limit, in three steps:
 *
 * 1. Above half of it, large requests take turns (request-queue.ts), and pipelines wait for their readers.
 * 2. Above all of it, commands pause while output fills it, and new requests are not read while input fills it.
 * 3. After one timeout, or at once if the buffers keep growing, the largest connections are closed.
 *
 * Invariant: a connection is counted until its socket is closed, because the socket holds its unsent output.
 */
import { MIN_SOCKET_BYTES } from '#protocol/config/budget.ts';
import { type Holdup, MemoryShare, type MemoryUser, UNCOUNTED_BYTES } from './memory-share.ts';
import { RequestQueue, SMALL_REQUEST_BYTES } from './request-queue.ts';
import type { Waits } from './waits.ts';

const MIB = 1024 * 1024;

/** The fixed cost of a connection that states none. */
export const SESSION_BYTES = 6 * 1024;
/** How long clients wait for memory before connections are closed. */
const TIMEOUT_MS = 3000;
/** A check visits every connection. A gap of more than two intervals is a pause of the member, and does not count. */
const CHECK_MS = 20;
/** The part of the limit that fixed costs leave to buffers. Buffers may also grow by this part of the budget in step 2. */
const BUFFER_SHARE = 1 / 8;
/** Buffers may take this much however little memory is free. */
export const MIN_BUFFER_BYTES = 8 * MIB;
/** Requests and new connections leave this much free, for garbage and for the kernel. */
const RESERVE_BYTES = 20 * MIB;
/** Further copies of a request that exist while it is executed and logged. */
const REQUEST_COPIES = 3;
/** The memory that a buffer takes, relative to its size, with the garbage of growing it. */
const BUFFER_COPIES = 2.5;

const CLOSING_ORDER: readonly Holdup[] = ['anonymous', 'client', 'member'];

/** What the account depends on, in bytes. */
export interface ClientMemoryLimits {
  /** The limit if the keyspace is full and enough memory is free; infinite for none. */
  readonly clientBytes: number;
  /** The largest reply. */
  readonly replyBytes: number;
  /** The part of `maxmemory` that holds no data. */
  readonly unusedBytes: number;
  /** The eviction policy would pay for borrowed memory with keys, so connections borrow none. */
  readonly evictsKeys?: boolean;
  /** Subscriptions and tracked keys. */
  readonly sharedBytes: number;
}

/** The state of the member's container, in bytes. */
export interface ContainerMemory {
  /** The cgroup's limit less the memory of the process and what the kernel holds for it. */
  readonly freeBytes: number;
  /** The kernel's socket buffers. */
  readonly socketBytes: number;
}

export class ClientMemory {
  /** Connections that were closed to free memory. */
  evictedCount = 0;
  /** As of the last measurement. */
  container: ContainerMemory = { freeBytes: Number.POSITIVE_INFINITY, socketBytes: 0 };
  /** Measures {@link container}. It may collect garbage, and always does if `isNeeded`. Null if nothing measures. */
  measureContainer: ((isNeeded: boolean) => ContainerMemory) | null = null;
  /** The unused memory by which one request may exceed its guaranteed limit. */
  spareRequestBytes = 0;
  /** Step 1. */
  isTight = false;
  /** Step 2: no commands run. */
  isOver = false;
  readonly requests = new RequestQueue(this);
  /** Step 2: no new request is read, except on new connections, so that an administrator can end the cause. */
  #isInputFull = false;
  readonly #waits: Waits;
  readonly #limits: () => ClientMemoryLimits;
  readonly #all = new Set<MemoryShare>();
  /** The connections that have buffers. */
  readonly #counted = new Set<MemoryShare>();
  #fixedBytes = 0;
  #bufferBytes = 0;
  #inputBytes = 0;
  /** The part of the buffers that belongs to evicted connections, whose sockets are about to close. */
  #evictedBytes = 0;
  /** The sum of all increases of buffers since the last refresh. */
  #grownBytes = 0;
  // As of the last refresh.
  #bufferLimitBytes = Number.POSITIVE_INFINITY;
  #marginBytes = 0;
  /** Larger buffers endanger the process. */
  #safeBytes = Number.POSITIVE_INFINITY;
  #borrowedBytes = 0;
  /** The size of the buffers when commands last paused. */
  #overAtBytes = 0;
  #checkedAtMs = 0;
  /** A connection was closed since waiting commands last continued. */
  #hasClosed = false;
  /** How long commands have paused. After the timeout, only a check resets it, so that a series of stalled clients waits once. */
  #overMs = 0;

  constructor(limits: () => ClientMemoryLimits, waits: Waits) {
    this.#waits = waits;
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
    const bytes = this.usedBytes - this.#bufferBytes + this.#bufferLimitBytes;
    return Number.isFinite(bytes) ? Math.floor(bytes) : 0;
  }

  /** The part of `maxmemory` that fixed costs occupy. Keys cannot use it until connections close. */
  get borrowedBytes(): number {
    return this.#borrowedBytes;
  }

  /** No further buffer may be filled. */
  get isFull(): boolean {
    return this.isOver && this.#limitedBytes > this.#ceilingBytes;
  }

  /** {@link resumeWaiting} has work to do. */
  get mayResume(): boolean {
    return (this.#waits.count('client_memory') > 0 && !this.isOver) || this.requests.mayResume;
  }

  /** {@link enforce} has work to do. */
  get isContended(): boolean {
    return this.isOver || this.#isInputFull || this.#overMs > 0 || this.requests.waitingCount > 0;
  }

  /** The size of the largest reply that fits in the free memory now. */
  get affordableReplyBytes(): number {
    return Math.max(MIN_BUFFER_BYTES, Math.floor(this.container.freeBytes / BUFFER_COPIES));
  }

  /** True if a received request of this size can run in the free memory. Garbage is collected before a refusal. */
  affordsRequest(bytes: number): boolean {
    const neededBytes = bytes * REQUEST_COPIES + RESERVE_BYTES;
    if (bytes <= MIN_BUFFER_BYTES || neededBytes <= this.container.freeBytes) return true;
    this.measure(true);
    return neededBytes <= this.container.freeBytes;
  }

  /** True if the buffers can grow by this much and still leave a part of the limit to the commands of other clients. */
  mayGrowBy(bytes: number): boolean {
    return this.#bufferBytes + bytes <= this.#bufferLimitBytes * (1 - BUFFER_SHARE);
  }

  /** True if watched keys take half of the limit. Unlike replies, they are not freed while commands wait. */
  get isFullOfWatches(): boolean {
    if (!this.isTight) return false;
    const bytes = this.#counted.values().reduce((sum, { user }) => sum + (user.watchBytes ?? 0), 0);
    return bytes * 2 > this.#bufferLimitBytes;
  }

  /** True if more connections with these fixed costs fit. */
  hasCapacityFor(bytes: number): boolean {
    const { clientBytes, evictsKeys = false, unusedBytes, sharedBytes } = this.#limits();
    const isOneOfMany = this.#fixedBytes + bytes > MIN_BUFFER_BYTES;
    if (isOneOfMany && this.#unclaimedBytes - bytes < RESERVE_BYTES) return false;
    const limitBytes = clientBytes + (evictsKeys ? 0 : unusedBytes);
    return this.#fixedBytes + sharedBytes + bytes <= limitBytes * (1 - BUFFER_SHARE);
  }

  open(user: MemoryUser, fixedBytes = SESSION_BYTES): MemoryShare {
    this.#fixedBytes += fixedBytes;
    const share = new MemoryShare(this, user, fixedBytes);
    this.#all.add(share);
    return share;
  }

  /** Reads the limits again. Call it at each tick. */
  refresh(): void {
    const { clientBytes, replyBytes, unusedBytes, sharedBytes } = this.#limits();
    const fixedBytes = this.#fixedBytes + sharedBytes;
    this.#marginBytes = clientBytes * BUFFER_SHARE;
    this.#bufferLimitBytes = Math.min(
      clientBytes / 2 + unusedBytes,
      Math.max(this.#marginBytes, clientBytes + unusedBytes - fixedBytes),
      Math.max(MIN_BUFFER_BYTES, (this.#bufferBytes + this.#unclaimedBytes) / BUFFER_COPIES),
    );
    this.#safeBytes = Math.max(
      MIN_BUFFER_BYTES + replyBytes,
      this.#limitedBytes + this.container.freeBytes - RESERVE_BYTES,
    );
    this.#grownBytes = 0;
    this.#borrowedBytes = Math.max(0, fixedBytes - clientBytes * (1 - BUFFER_SHARE));
    this.#evaluate();
  }

  /** Updates {@link container} and the limits between two ticks. */
  measure(isNeeded = false): void {
    if (this.measureContainer === null) return;
    this.container = this.measureContainer(isNeeded);
    this.refresh();
  }

  /** As {@link measure}, if the buffers have grown much, as they can within one tick. It closes no connection. */
  measureIfGrown(): void {
    if (this.#grownBytes >= MIN_BUFFER_BYTES / 2) this.measure();
  }

  /** Measures whether less than `bytes` and a reserve are free. It changes nothing, so a command may be running. */
  lacksFree(bytes: number): boolean {
    return (this.measureContainer?.(false) ?? this.container).freeBytes < bytes + 2 * RESERVE_BYTES;
  }

  /** Ends the waits that last too long. Call it at each tick. */
  enforce(nowMs: number): void {
    const elapsedMs = Math.min(2 * CHECK_MS, nowMs - this.#checkedAtMs);
    if (elapsedMs < CHECK_MS) return;
    this.#checkedAtMs = nowMs;
    this.refresh();
    const hasRoom = this.mayGrowBy(0);
    this.#overMs = this.isOver ? this.#overMs + elapsedMs : 0;
    const { requests } = this;
    let waitedMs = this.#overMs;
    for (const share of this.#all) {
      if (this.#waits.has(share.user, 'client_memory'))
        waitedMs = Math.max(waitedMs, (share.waitedMs += elapsedMs));
      if (share.countedBytes === 0) continue;
      // A socket does not report every write that it completes.
      share.measure();
      share.heldMs = hasRoom || share.user.holdup === 'member' ? 0 : share.heldMs + elapsedMs;
    }
    if (this.#isInputFull && this.#limitedBytes <= this.#bufferLimitBytes)
      this.#setInputFull(false);
    requests.tick(elapsedMs, hasRoom);
    this.#closeLargest(this.#bufferLimitBytes / 2, (share) => {
      if (share.user.holdup === 'anonymous' || share.heldMs >= TIMEOUT_MS) return true;
      // While commands run, only the clients that keep their memory without progress are closed.
      return this.isOver && waitedMs >= TIMEOUT_MS && share !== requests.current;
    });
  }

  /** Lets waiting connections continue for as long as memory is available. */
  resumeWaiting(): void {
    if (!this.mayResume) return;
    this.requests.resume();
    this.#evaluate();
    // More stalled clients may be waiting, and the commands after them must not wait for all their replies.
    if (this.#hasClosed && !this.isOver) {
      this.#hasClosed = false;
      this.#waits.resumeNewest('client_memory');
    }
    this.#waits.resume('client_memory', () => !this.isOver);
  }

  // For MemoryShare only.

  count(share: MemoryShare, bytes: number, inputBytes: number): void {
    if (bytes > share.countedBytes) this.#grownBytes += bytes - share.countedBytes;
    const hasSent = inputBytes - share.inputBytes >= SMALL_REQUEST_BYTES;
    if (hasSent || bytes < share.countedBytes) share.heldMs = 0;
    if (bytes === 0) this.#counted.delete(share);
    else if (share.countedBytes === 0) this.#counted.add(share);
    this.#bufferBytes += bytes - share.countedBytes;
    this.#inputBytes += inputBytes - share.inputBytes;
    share.countedBytes = bytes;
    share.inputBytes = inputBytes;
    this.#evaluate();
  }

  checkGrowth(): void {
    this.measureIfGrown();
    if (!this.isTight) return;
    const limitedBytes = this.#limitedBytes;
    const inputBytes = this.#inputBytes - (this.#bufferBytes - limitedBytes);
    if (!this.#isInputFull && this.#isFilledBy(inputBytes)) this.#setInputFull(true);
    const ceilingBytes = this.#ceilingBytes;
    if (limitedBytes - this.#evictedBytes > ceilingBytes)
      this.#closeLargest(ceilingBytes - this.#marginBytes, () => true);
  }

  waitIfOver(share: MemoryShare): boolean {
    if (this.isOver && share.state === 'open') this.#waits.add(share.user, 'client_memory');
    return this.isOver;
  }

  close(share: MemoryShare): void {
    if (share.state === 'evicted') this.#evictedBytes -= share.countedBytes;
    share.state = 'closed';
    this.#fixedBytes -= share.fixedBytes;
    this.#all.delete(share);
    this.#waits.delete(share.user);
    this.requests.finish(share);
    this.count(share, 0, 0);
  }

  /** The memory that stays free if all clients fill the receive buffers of their sockets, which the member cannot prevent. */
  get #unclaimedBytes(): number {
    const { freeBytes, socketBytes } = this.container;
    return freeBytes - Math.max(0, this.#all.size * MIN_SOCKET_BYTES - socketBytes);
  }

  /** The buffers without the request that has the turn, which {@link affordsRequest} limits instead. */
  get #limitedBytes(): number {
    return this.#bufferBytes - (this.requests.current?.inputBytes ?? 0);
  }

  /** Above this, connections are closed at once. */
  get #ceilingBytes(): number {
    const reachedBytes = Math.max(this.#bufferLimitBytes, this.#overAtBytes);
    return Math.min(reachedBytes + this.#marginBytes, this.#safeBytes);
  }

  /** True if the buffers exceed their limit, and this part of them is large enough that stopping its growth helps. */
  #isFilledBy(partBytes: number): boolean {
    return this.#limitedBytes > this.#bufferLimitBytes && partBytes * 4 > this.#bufferLimitBytes;
  }

  /** Requests that have begun continue, because only their end frees their memory. */
  #setInputFull(isFull: boolean): void {
    this.#isInputFull = isFull;
    for (const share of this.#all) {
      if (!this.requests.has(share))
        share.user.input?.setAwaitsMemory(isFull && share.inputBytes <= UNCOUNTED_BYTES);
    }
    this.#evaluate();
  }

  #evaluate(): void {
    this.isTight = this.#bufferBytes * 2 > this.#bufferLimitBytes;
    if (!this.isOver) this.#overAtBytes = this.#limitedBytes;
    this.isOver = this.isTight && this.#isFilledBy(this.#bufferBytes - this.#inputBytes);
    if (!this.isOver && this.#overMs < TIMEOUT_MS) this.#overMs = 0;
  }

  /** Closes connections until the buffers reach the target. The spared ones come last, and only while step 2 lasts. */
  #closeLargest(targetBytes: number, mayClose: (share: MemoryShare) => boolean): void {
    const sparedOf = ({ user }: MemoryShare): number =>
      2 * Number(user.noEvict) + Number(user.awaitsWrite === true);
    const orderOf = ({ user }: MemoryShare): number => CLOSING_ORDER.indexOf(user.holdup);
    const sizeOf = ({ countedBytes, user }: MemoryShare): number =>
      countedBytes + (user.unreadPushBytes ?? 0);
    // Closing a connection far below the average would not help.
    const minBytes = (this.#bufferBytes / this.#counted.size) * BUFFER_SHARE;
    const shares = [...this.#counted]
      .filter(
        (share) => share.state === 'open' && share.countedBytes >= minBytes && mayClose(share),
      )
      .sort(
        (a, b) => sparedOf(a) - sparedOf(b) || orderOf(a) - orderOf(b) || sizeOf(b) - sizeOf(a),
      );
    for (const share of shares) {
      const isSpared = sparedOf(share) > 0 && share !== this.requests.current;
      const bytes = (isSpared ? this.#limitedBytes : this.#bufferBytes) - this.#evictedBytes;
      if (bytes <= Math.max(targetBytes, isSpared ? this.#bufferLimitBytes : 0)) continue;
      share.state = 'evicted';
      this.#evictedBytes += share.countedBytes;
      this.evictedCount++;
      this.#hasClosed = true;
      share.user.evict();
    }
  }
}
