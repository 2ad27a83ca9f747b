/**
 * Decides whether data, a log record, a request or a reply fits into the member's memory now. Other code asks this gate
 * instead of comparing byte counts itself.
 *
 * The budget (`#protocol/config/budget.ts`) guarantees each of them a minimum. Beyond that, they borrow a share of the
 * `maxmemory` that keys are not using.
 */
import { ERRORS } from '#protocol/resp/errors.ts';
import { MEMORY_ERRORS } from '#protocol/resp/memory-errors.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import { maxHeldBytes, MIN_LIMIT_BYTES } from '#storage/keyspace/memory/memory-use.ts';

const MAX_BUFFER_BYTES = 1 << 30;
/** Admission's check of `maxmemory` is enough for a command that adds less than this. */
const SMALL_BYTES = 64 * 1024;
/** An interpreter borrows in steps, and stays far below its 2 GiB of addresses. */
const LUA_STEP_BYTES = 4 * 1024 * 1024;
const MAX_LUA_BYTES = 256 * 1024 * 1024;
/** Each share allows for the copies that exist while buffers grow and their content is stored, logged or sent. */
const RECORD_SHARE = 1 / 3;
const REQUEST_SHARE = 1 / 5;
const LUA_SHARE = 1 / 4;
const REPLY_SHARE = 3 / 4;
/** The interpreter copies a reply twice more. */
const LUA_REPLY_SHARE = 1 / 2;
/** A moved element is also stored and logged, so it exists four times. Other replies count 2.5 times. */
const MOVED_REPLY_SHARE = 2.5 / 4;
const MAXMEMORY = "'maxmemory'";
const RESIDENT_LIMIT = 'the resident limit';

export interface MemoryGateHost {
  readonly keyspace: Pick<
    Keyspace,
    | 'effects'
    | 'exhaustedLimit'
    | 'heldBytes'
    | 'hotBytes'
    | 'memoryBytes'
    | 'strandedBytes'
    | 'tier'
    | 'unusedBytes'
  > & { readonly captures: { readonly unusedBytes: number } };
  readonly limits: {
    readonly replyBytes: number;
    readonly writeBytes: number;
    readonly overshootBytes: number;
  };
  /** Both are 0 for no limit. */
  readonly settings: { readonly maxmemoryBytes: number; readonly residentLimitBytes: number };
  readonly clientMemory: { readonly borrowedBytes: number; readonly affordableReplyBytes: number };
}

export class MemoryGate {
  readonly #host: MemoryGateHost;

  constructor(host: MemoryGateHost) {
    this.#host = host;
  }

  /** The limit on keys and values, for client writes, eviction and slot imports alike. It may be infinite. */
  get dataLimitBytes(): number {
    const { clientMemory, keyspace, settings } = this.#host;
    const heldBytes =
      clientMemory.borrowedBytes + keyspace.strandedBytes + keyspace.captures.unusedBytes;
    return (settings.maxmemoryBytes || Infinity) - heldBytes;
  }

  /** The error for a write that the keyspace has no room for. It names the limit that is reached. */
  get shortageError(): string {
    const { clientMemory, keyspace, settings } = this.#host;
    const { captures, exhaustedLimit, memoryBytes, strandedBytes } = keyspace;
    const usedBytes = Math.max(memoryBytes, MIN_LIMIT_BYTES);
    if (usedBytes > (settings.maxmemoryBytes || Infinity)) return ERRORS.outOfMemory;
    if (usedBytes <= this.dataLimitBytes) return MEMORY_ERRORS[exhaustedLimit ?? 'deletedData'];
    const mostBytes = Math.max(clientMemory.borrowedBytes, strandedBytes, captures.unusedBytes);
    if (mostBytes === captures.unusedBytes) return MEMORY_ERRORS.captureReserve;
    return mostBytes === strandedBytes ? MEMORY_ERRORS.fragmentation : MEMORY_ERRORS.clientMemory;
  }

  /** The limit on the keys and values in memory; 0 for none. */
  get residentLimitBytes(): number {
    const { clientMemory, settings } = this.#host;
    return Math.max(0, settings.residentLimitBytes - clientMemory.borrowedBytes);
  }

  /** The limit on the effects of the open batch. */
  get maxRecordBytes(): number {
    return this.#withUnused(this.#host.limits.writeBytes, RECORD_SHARE);
  }

  /** The limit on the intermediate result of one command. */
  get maxResultBytes(): number {
    return this.#withUnused(this.#host.limits.replyBytes, RECORD_SHARE);
  }

  /** The amount by which a request may exceed its guaranteed limit. */
  get spareRequestBytes(): number {
    return this.#withUnused(0, REQUEST_SHARE);
  }

  /** The same for the interpreter of a running script. */
  get spareLuaBytes(): number {
    const affordableBytes = this.#host.clientMemory.affordableReplyBytes * LUA_SHARE;
    const bytes = Math.min(this.#withUnused(0, LUA_SHARE), affordableBytes, MAX_LUA_BYTES);
    return Math.floor(bytes / LUA_STEP_BYTES) * LUA_STEP_BYTES;
  }

  /** The largest reply to a script's command that fits in the free memory now. */
  get affordableLuaReplyBytes(): number {
    return Math.floor(this.#host.clientMemory.affordableReplyBytes * LUA_REPLY_SHARE);
  }

  /** The most that a command such as LMOVE can both store and return in the free memory now. */
  get affordableMoveBytes(): number {
    return Math.floor(this.#host.clientMemory.affordableReplyBytes * MOVED_REPLY_SHARE);
  }

  maxReplyBytes(guaranteedBytes: number): number {
    return Math.min(
      this.#withUnused(guaranteedBytes, REPLY_SHARE),
      this.#host.clientMemory.affordableReplyBytes,
    );
  }

  /** The bytes that a command may still add if Redis allows it above `maxmemory`. */
  get remainingGrowthBytes(): number {
    const { keyspace, limits, settings } = this.#host;
    if (settings.maxmemoryBytes === 0) return Number.POSITIVE_INFINITY;
    const freeBytes = Math.min(
      settings.maxmemoryBytes - keyspace.memoryBytes,
      settings.residentLimitBytes - keyspace.hotBytes,
    );
    return freeBytes + limits.overshootBytes;
  }

  /** True if the running unit would exceed its overshoot. Values that it has deleted are held until its commit. */
  holdsTooMuch(moreBytes = 0): boolean {
    const { keyspace, limits, settings } = this.#host;
    const limitBytes = settings.residentLimitBytes;
    return (
      limitBytes > 0 &&
      keyspace.heldBytes + moreBytes > maxHeldBytes(limitBytes) + limits.overshootBytes
    );
  }

  /**
   * Returns the error for a write that adds `growthBytes` to the keyspace and `effectBytes` to the log; null if it
   * fits.
   * @param addedBytes the part of `growthBytes` that is already in the arena.
   */
  writeError(growthBytes: number, effectBytes: number, addedBytes: number): string | null {
    const { keyspace, limits, settings } = this.#host;
    const moreBytes = growthBytes - addedBytes;
    const recordBytes = keyspace.effects.length + effectBytes;
    if (recordBytes > limits.writeBytes) {
      const limitBytes = this.#withUnused(limits.writeBytes, RECORD_SHARE, moreBytes);
      if (recordBytes > limitBytes) return MEMORY_ERRORS.write(limitBytes);
    }
    const { maxmemoryBytes, residentLimitBytes } = settings;
    if (growthBytes < SMALL_BYTES || maxmemoryBytes === 0) return null;
    if (keyspace.memoryBytes + moreBytes > maxmemoryBytes + limits.overshootBytes)
      return MEMORY_ERRORS.growth(growthBytes, MAXMEMORY, maxmemoryBytes);
    const fits = moreBytes <= this.remainingGrowthBytes && !this.holdsTooMuch(moreBytes);
    const limitName = keyspace.tier === null ? MAXMEMORY : RESIDENT_LIMIT;
    return fits ? null : MEMORY_ERRORS.growth(growthBytes, limitName, residentLimitBytes);
  }

  /**
   * Returns the error for a value that later commands fill up to `bytes`; null if it fits. Other values can spill
   * between those commands, so only the data that cannot spill competes with it for memory.
   */
  declaredSizeError(bytes: number, effectBytes: number): string | null {
    const { keyspace, limits, settings } = this.#host;
    const { tier } = keyspace;
    if (tier === null) return this.writeError(bytes, effectBytes, 0);
    if (keyspace.memoryBytes + bytes > settings.maxmemoryBytes + limits.overshootBytes)
      return MEMORY_ERRORS.growth(bytes, MAXMEMORY, settings.maxmemoryBytes);
    if (tier.statistics.ineligibleBytes + bytes > tier.limitBytes + limits.overshootBytes)
      return MEMORY_ERRORS.growth(bytes, RESIDENT_LIMIT, settings.residentLimitBytes);
    return this.writeError(0, effectBytes, 0);
  }

  /** Returns the error for a write in a transaction whose earlier writes have used up the budget; otherwise null. */
  unitError(takesMemory: boolean): string | null {
    return takesMemory && this.holdsTooMuch()
      ? MEMORY_ERRORS.transaction
      : this.writeError(0, 0, 0);
  }

  /** @param bufferBytes the memory of the script's effects and messages. */
  fitsScript(bufferBytes: number, heldBytesAtStart: number): boolean {
    const { keyspace, limits, settings } = this.#host;
    if (bufferBytes > limits.writeBytes && bufferBytes > this.maxRecordBytes) return false;
    const { heldBytes } = keyspace;
    const limitBytes = settings.residentLimitBytes;
    if (limitBytes === 0 || heldBytes <= heldBytesAtStart || heldBytes <= limitBytes) return true;
    // `maxHeldBytes` keeps a series of allow-oom scripts from each adding its full share.
    const baseBytes = Math.min(Math.max(heldBytesAtStart, limitBytes), maxHeldBytes(limitBytes));
    // The other half is for the interpreter.
    return heldBytes <= baseBytes + limits.overshootBytes / 2;
  }

  /** @param growthBytes the memory that the command's keys will take. */
  #withUnused(guaranteedBytes: number, share: number, growthBytes = 0): number {
    const unusedBytes = Math.max(0, this.#host.keyspace.unusedBytes - growthBytes);
    return Math.min(MAX_BUFFER_BYTES, guaranteedBytes + Math.floor(unusedBytes * share));
  }
}
