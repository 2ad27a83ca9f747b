/**
 * Counts and limits the memory that all client connections use together, on the client port and the Sentinel port. It
 * is the equivalent of Redis' `maxmemory-clients`.
 *
 * A connection has a fixed cost (socket, TLS state) and buffers (unread input, queued MULTI, keys of WATCH and of
 * blocked commands, unsent replies and pushes). Subscriptions and the key table of CLIENT TRACKING count as fixed costs
 * too. A new connection is refused if its fixed cost does not fit. The buffers of all connections have one common
 * limit, which is enforced in steps:
 *
 * 1. If output takes a quarter of the limit, a connection stops running commands once it has a little unsent output.
 * 2. Above half of the limit, large requests take turns (request-queue.ts). The current one does not count below.
 * 3. Above the limit, no commands run until clients have read their replies. If input keeps growing, no new request
 *    is read.
 * 4. While any client waits for memory, the stalled connections with the largest buffers are closed (stalls.ts).
 * 5. If slow readers prolong step 3, memory is rationed: commands run again within a small extension of the limit, and
 *    a command with a large reply returns an error.
 * 6. The largest connections are closed even if they make progress if the buffers keep growing or the process runs out
 *    of memory. If the extension stays full too, the same applies to slow clients that lose no reply of a write.
 * 7. If step 3 outlasts all of that, the clients that hold the memory are themselves waiting, and the largest are closed.
 *
 * Invariant: a connection is counted until its socket is closed, because the socket holds its unsent output.
 */

import { MemoryShare, type MemoryUser, UNCOUNTED_BYTES } from './memory-share.ts';
import { ReplyRetries } from './reply-retries.ts';
import { RequestQueue } from './request-queue.ts';
import { Stalls } from './stalls.ts';
import type { Waits } from './waits.ts';

const KIB = 1024;

/** The fixed cost of a connection that states none. */
export const SESSION_BYTES = 6 * KIB;
/** How long step 3 lasts before memory is rationed. */
const MAX_OVER_MS = 5000;
/** The largest reply then, with up to 1 MiB of other replies that share its buffer. */
const RATIONED_REPLY_BYTES = 2 * KIB * KIB;
/** How long step 3 lasts before step 7. It exceeds every timeout in stalls.ts. */
const DEADLOCK_MS = 20_000;
/** A longer time between two checks is a pause of the member, in which no client could make progress. */
const MAX_CHECK_MS = 40;
/** A check visits every connection that has buffers. */
const MIN_CHECK_MS = 20;
/** The part of the limit up to which a slow request lets another one begin. */
const ANOTHER_REQUEST_SHARE = 3 / 4;
/** A buffer of this size is worth an eviction, even beside much larger ones. */
const LARGE_BUFFER_BYTES = 64 * KIB;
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
/** A request leaves this much free, for the garbage of growing buffers and for the kernel. */
const REQUEST_RESERVE_BYTES = 20 * KIB * KIB;
/** The part of the limit that a stalled pipeline leaves to other clients. */
const INPUT_MARGIN = 1 / 8;
/** How far the buffers may grow while no commands run, as a part of the budget. New requests get a quarter of it. */
const GROWTH_MARGIN = 1 / 4;
/** The part of the unused `maxmemory` that fixed costs may borrow. Buffers may borrow all of it. */
const BORROWED_SHARE = 3 / 4;

/** What the account depends on, in bytes. */
export interface ClientMemoryLimits {
  /** The budget that the shares in this file refer to; infinite for no limit. */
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

export class ClientMemory {
  /** Connections that were closed to free memory. */
  evictedCount = 0;
  /** The cgroup's limit less the process' memory, as the shell last measured it. */
  freeBytes = Number.POSITIVE_INFINITY;
  /** Measures {@link freeBytes} between two ticks. It may collect garbage. Null if the shell does not measure. */
  measureFreeBytes: (() => number) | null = null;
  /** The unused memory by which one request may exceed its guaranteed limit. */
  spareRequestBytes = 0;
  /** The conditions of steps 1, 2 and 3. */
  isTight = false;
  isInputTight = false;
  isOver = false;
  readonly requests = new RequestQueue(this);
  readonly retries: ReplyRetries;
  readonly #waits: Waits;
  readonly #all = new Set<MemoryShare>();
  readonly #stalls = new Stalls();
  /** No new request is read, except on new connections, so that an administrator can end the cause. */
  #isInputFull = false;
  /** Those have used up their margin too. */
  #pausesNewClients = false;
  #inputBytes = 0;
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
  /** The limit without the extension of step 5. */
  #ordinaryLimitBytes = Number.POSITIVE_INFINITY;
  /**
   * The limit for step 2. It excludes the free memory that keys may still take: finished requests would fill that, and
   * the unfinished ones would then wait for each other's buffers.
   */
  #turnLimitBytes = Number.POSITIVE_INFINITY;
  #marginBytes = 0;
  /** Larger buffers endanger the process. */
  #safeBytes = Number.POSITIVE_INFINITY;
  #borrowedBytes = 0;
  /** The size of the buffers when they last exceeded their limit. */
  #overAtBytes = 0;
  /** The extended limit; 0 unless memory is rationed. */
  #rationedLimitBytes = 0;
  #checkedAtMs = 0;
  #checkedEvictions = 0;
  /** How long step 3 has held all clients without a break. */
  #heldMs = 0;
  /** The part of that time since a command could last run. */
  #overMs = 0;

  constructor(limits: () => ClientMemoryLimits, waits: Waits) {
    this.#waits = waits;
    this.retries = new ReplyRetries(waits);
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
    return Math.floor(clientBytes * (FIXED_SHARE + BUFFER_SHARE) + unusedBytes);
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
    return (
      this.#holdsAll || this.#isRationed || this.requests.waitingCount > 0 || this.retries.isAwaited
    );
  }

  /** A request or a reply waits for the process to free memory. */
  get isStarved(): boolean {
    const hasParkedRequest =
      this.#waits.count('memory') > 0 && this.#inputBytes > this.affordableRequestBytes;
    return hasParkedRequest || this.requests.isStarved || this.retries.isAwaited;
  }

  /** The size of the largest received request that can run in the free memory now. */
  get affordableRequestBytes(): number {
    return Math.max(
      MIN_BUFFER_BYTES,
      (this.freeBytes - REQUEST_RESERVE_BYTES) / (REQUEST_COPIES - 1),
    );
  }

  /** The size of the largest reply that fits in the free memory now. */
  get affordableReplyBytes(): number {
    if (this.#isRationed) return RATIONED_REPLY_BYTES;
    return Math.max(MIN_BUFFER_BYTES, Math.floor(this.freeBytes / REPLY_COPIES));
  }

  /** Waiting connections may buffer more than one read. */
  get mayReadAhead(): boolean {
    return this.#bufferBytes * 4 <= this.#bufferLimitBytes;
  }

  /** True if the buffers can grow by this much and still leave space for the commands of other clients. */
  mayGrowBy(bytes: number): boolean {
    return this.#bufferBytes + bytes <= this.#bufferLimitBytes * (1 - INPUT_MARGIN);
  }

  /** True if watched keys take half of the limit. Unlike replies, they are not freed while commands wait. */
  get isFullOfWatches(): boolean {
    if (!this.isInputTight) return false;
    const bytes = this.#counted.reduce((sum, { user }) => sum + (user.watchBytes ?? 0), 0);
    return bytes * 2 > this.#bufferLimitBytes;
  }

  /** Do more connections with these fixed costs fit? */
  hasCapacityFor(bytes: number): boolean {
    const { clientBytes, evictsKeys = false, unusedBytes, sharedBytes } = this.#limits();
    const isOneOfMany = this.#fixedBytes + bytes > MIN_BUFFER_BYTES;
    if (isOneOfMany && this.freeBytes - bytes < CONNECTION_RESERVE_BYTES) return false;
    const freeSpace = clientBytes * FIXED_SHARE + (evictsKeys ? 0 : unusedBytes * BORROWED_SHARE);
    return this.#fixedBytes + sharedBytes + bytes <= freeSpace;
  }

  open(user: MemoryUser, fixedBytes = SESSION_BYTES): MemoryShare {
    this.#fixedBytes += fixedBytes;
    const share = new MemoryShare(this, user, fixedBytes);
    this.#all.add(share);
    if (this.#pausesNewClients) user.input?.setAwaitsMemory(true);
    return share;
  }

  /** Reads the limits again. Call it at each tick. */
  refresh(): void {
    const { clientBytes, replyBytes, unusedBytes, sharedBytes } = this.#limits();
    const fixedBytes = this.#fixedBytes + sharedBytes;
    const leftBytes = clientBytes * (FIXED_SHARE + BUFFER_SHARE) + unusedBytes - fixedBytes;
    const budgetBytes = Math.max(
      clientBytes * BUFFER_SHARE,
      Math.min(leftBytes, clientBytes * MAX_BUFFER_SHARE + unusedBytes),
    );
    const affordableBytes = this.#affordableBytes(replyBytes);
    this.#ordinaryLimitBytes = Math.min(budgetBytes, affordableBytes);
    if (this.#limitedBytes <= this.#ordinaryLimitBytes) this.#rationedLimitBytes = 0;
    this.#bufferLimitBytes = Math.max(this.#ordinaryLimitBytes, this.#rationedLimitBytes);
    const lastingBytes = Math.max(clientBytes * BUFFER_SHARE, affordableBytes - unusedBytes);
    this.#turnLimitBytes = Math.max(
      Math.min(this.#ordinaryLimitBytes, lastingBytes),
      this.#rationedLimitBytes,
    );
    this.#marginBytes = clientBytes * GROWTH_MARGIN;
    this.#safeBytes = Math.max(
      MIN_BUFFER_BYTES + replyBytes,
      this.#limitedBytes + this.freeBytes - replyBytes / 2,
    );
    this.#grownBytes = 0;
    this.#borrowedBytes = Math.max(0, fixedBytes - clientBytes * FIXED_SHARE);
    this.#evaluate();
  }

  /** Updates {@link freeBytes} and the limits between two ticks. */
  measure(): void {
    if (this.measureFreeBytes === null) return;
    this.freeBytes = this.measureFreeBytes();
    this.refresh();
  }

  /** As {@link measure}, if the buffers have grown enough since the last time. It closes no connection. */
  measureIfGrown(): void {
    if (this.#grownBytes >= MEASURED_GROWTH_BYTES) this.measure();
  }

  /** Measures whether less than `bytes` and a reserve are free. It changes nothing, so a command may be running. */
  lacksFree(bytes: number): boolean {
    return (this.measureFreeBytes?.() ?? this.freeBytes) < bytes + 2 * REQUEST_RESERVE_BYTES;
  }

  /** Ends the waits that would last too long. Call it at each tick, and then read the limits again. */
  enforce(nowMs: number): void {
    const elapsedMs = Math.min(MAX_CHECK_MS, nowMs - this.#checkedAtMs);
    if (elapsedMs < MIN_CHECK_MS) return;
    this.#checkedAtMs = nowMs;
    this.refresh();
    // A socket does not report every write that it completes.
    for (const share of this.#counted.slice()) share.measure();
    const limitBytes = this.#bufferLimitBytes;
    if (this.#isInputFull && this.#limitedBytes <= limitBytes) this.#setInputFull(false);
    this.requests.tick(
      elapsedMs,
      this.#bufferBytes <= this.#turnLimitBytes * ANOTHER_REQUEST_SHARE,
    );
    this.#evictStalled(nowMs, elapsedMs);
    if (this.#holdsAll) this.#heldMs += elapsedMs;
    if (this.isOver) this.#overMs += elapsedMs;
    // The remaining clients need room to finish, or the next deadlock would follow at once.
    if (this.#overMs >= DEADLOCK_MS)
      this.#evictLargest(this.#large, this.#limitedBytes - this.#ordinaryLimitBytes / 2);
    if (this.isOver && this.#heldMs >= MAX_OVER_MS && !this.#isRationed)
      this.#rationedLimitBytes = (this.#limitedBytes + this.#ceilingBytes) / 2;
  }

  /** Call it at each tick. Replies do not wait during steps 4 to 7 if clients fail to read. */
  checkRetries(nowMs: number, isShort: boolean): void {
    const isDraining = this.retries.checkDraining(nowMs, this.#counted);
    const hasEvicted = this.evictedCount > this.#checkedEvictions;
    if (hasEvicted || (this.#isRationed && !isDraining)) this.retries.suspend(nowMs);
    this.#checkedEvictions = this.evictedCount;
    this.retries.tick(nowMs, isShort, this.#bufferBytes - this.#inputBytes);
  }

  /** Lets waiting connections continue for as long as memory is available. */
  resumeWaiting(): void {
    if (!this.mayResume) return;
    this.requests.resume();
    this.#evaluate();
    this.#waits.resume('client_memory', () => !this.isOver);
  }

  // For MemoryShare only.

  count(share: MemoryShare, bytes: number, inputBytes: number): void {
    if (bytes > share.countedBytes) this.#grownBytes += bytes - share.countedBytes;
    this.#bufferBytes += bytes - share.countedBytes;
    this.#inputBytes += inputBytes - share.inputBytes;
    share.countedBytes = bytes;
    share.inputBytes = inputBytes;
    if (bytes === 0) this.#unlist(share);
    else if (share.position < 0) share.position = this.#counted.push(share) - 1;
    this.#evaluate();
  }

  checkGrowth(): void {
    this.measureIfGrown();
    if (!this.isInputTight) return;
    const limitedBytes = this.#limitedBytes;
    const inputBytes = this.#inputBytes - (this.#bufferBytes - limitedBytes);
    const excessBytes = Math.min(inputBytes, limitedBytes - this.#bufferLimitBytes);
    if (!this.#isInputFull && excessBytes > this.#marginBytes / 4) this.#setInputFull(true);
    if (!this.#pausesNewClients && excessBytes > this.#marginBytes) {
      this.#pausesNewClients = true;
      this.#setInputFull(true);
    }
    if (limitedBytes - this.#evictedBytes > this.#ceilingBytes) this.#evictLargest(this.#counted);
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

  /** The buffers without the request that has the turn, which uses the reserve for the next command. */
  get #limitedBytes(): number {
    return this.#bufferBytes - (this.requests.current?.inputBytes ?? 0);
  }

  get #isRationed(): boolean {
    return this.#rationedLimitBytes > 0;
  }

  get #holdsAll(): boolean {
    return this.isOver || this.#isInputFull;
  }

  /** The shares whose eviction would make a difference. */
  get #large(): MemoryShare[] {
    const minBytes = Math.min(this.#bufferBytes / this.#counted.length / 2, LARGE_BUFFER_BYTES);
    return this.#counted.filter(({ countedBytes }) => countedBytes >= minBytes);
  }

  /** Above this, connections are closed at once. */
  get #ceilingBytes(): number {
    const reachedBytes = Math.max(this.#bufferLimitBytes, this.#overAtBytes);
    return Math.min(reachedBytes + this.#marginBytes, this.#safeBytes);
  }

  /** Requests that have begun continue, because only their end frees their memory. */
  #setInputFull(isFull: boolean): void {
    this.#isInputFull = isFull;
    this.#pausesNewClients &&= isFull;
    for (const share of this.#all) {
      if (!this.requests.has(share))
        share.user.input?.setAwaitsMemory(isFull && share.inputBytes <= UNCOUNTED_BYTES);
    }
    this.#evaluate();
  }

  #evictStalled(nowMs: number, elapsedMs: number): void {
    const { current, waitingCount } = this.requests;
    const stalled = this.#stalls.check(this.#counted, nowMs, elapsedMs, this.#heldMs);
    const before = this.evictedCount;
    if (this.#holdsAll || this.#isRationed) {
      this.#evictLargest([...new Set(stalled).intersection(new Set(this.#large))]);
    } else if (current !== null && waitingCount > 0 && stalled.includes(current)) {
      this.#evictLargest(stalled, this.#bufferBytes - this.#turnLimitBytes * ANOTHER_REQUEST_SHARE);
    }
    const wasAwaited = ({ state, user }: MemoryShare): boolean =>
      state !== 'open' && user.holdup !== 'anonymous';
    if (this.evictedCount > before && stalled.some(wasAwaited)) this.#stalls.evicted(nowMs);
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
    this.#stalls.forget(share);
    const counted = this.#counted;
    const last = counted[counted.length - 1];
    last.position = share.position;
    counted[last.position] = last;
    counted.pop();
    share.position = -1;
  }

  #evaluate(): void {
    const limitBytes = this.#bufferLimitBytes;
    const limitedBytes = this.#limitedBytes;
    this.isTight = (this.#bufferBytes - this.#inputBytes) * 4 > limitBytes;
    this.isInputTight = this.#bufferBytes * 2 > this.#turnLimitBytes;
    if (!this.isOver) this.#overAtBytes = limitedBytes;
    // With little output, running commands is the only way to free memory.
    this.isOver = this.isTight && limitedBytes > limitBytes;
    if (!this.isOver) this.#overMs = 0;
    if (!this.#holdsAll) this.#heldMs = 0;
  }

  #evictLargest(
    shares: readonly MemoryShare[],
    excessBytes = this.#limitedBytes - this.#ordinaryLimitBytes * EVICTION_TARGET,
  ): void {
    const sizeOf = ({ countedBytes, user }: MemoryShare): number =>
      countedBytes + (user.unreadPushBytes ?? 0);
    const rankOf = ({ user }: MemoryShare): number =>
      2 * Number(user.noEvict) + Number(user.holdup === 'writeReply' || user.holdup === 'member');
    let leftBytes = excessBytes - this.#evictedBytes;
    for (const share of shares.toSorted((a, b) => rankOf(a) - rankOf(b) || sizeOf(b) - sizeOf(a))) {
      if (leftBytes <= 0) return;
      if (share.state !== 'open') continue;
      leftBytes -= share.countedBytes;
      share.state = 'evicted';
      this.#evictedBytes += share.countedBytes;
      this.evictedCount++;
      share.user.evict();
    }
  }
}
