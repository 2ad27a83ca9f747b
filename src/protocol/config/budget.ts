/**
 * The memory budget: derives the limits on a member's buffers, requests, replies and values from the memory limit of
 * its process.
 *
 * The memory limit has three parts: the process itself, keys and values (`maxmemory`), and the rest, called spare
 * memory here. By default, each derived limit is a share of the spare memory, capped at a fixed value such as Redis'
 * own default. With data tiering, `max-resident-bytes` takes the place of `maxmemory` in all of this.
 *
 * The shares add up to more than the spare memory, because they are not all used at once: one command runs at a time,
 * and the member stops reading from clients while their buffers or the unreplicated log are full.
 * test/wire/memory-limit.test.ts checks the result under a real limit.
 */
import { LIMITS } from './limits.ts';
import type { Options } from './options.ts';

const MIB = 1024 * 1024;
const GIB = 1024 * MIB;

/** The process itself: code, threads, V8's young generation, script interpreters. */
const PROCESS_BYTES = 192 * MIB;
/** Reserved for buffers: this much, or a tenth of the memory limit if that is more. */
const BUFFER_BYTES = 64 * MIB;
const BUFFER_FRACTION = 0.1;
/** The part of the rest that keys and values may fill. Fragmentation and deleted values take the remainder. */
const DATA_FRACTION = 0.75;
/** The limits stop shrinking here, as on a log member or with a very small `maxmemory`. */
const MIN_SPARE_BYTES = 64 * MIB;

/** Redis' defaults for `proto-max-bulk-len` and `client-query-buffer-limit`. */
export const REDIS_VALUE_BYTES = 512 * MIB;
export const REDIS_REQUEST_BYTES = GIB;
/** Space in a request for the command name, the key and the options that accompany the largest value. */
const REQUEST_MARGIN_BYTES = MIB;

/** The smallest limit on each of a client socket's two kernel buffers. */
export const MIN_SOCKET_BYTES = 16 * 1024;

/** The tier file holds at most this multiple of `maxmemory`. The excess is garbage that waits for compaction. */
export const TIER_FILE_RATIO = 1.5;

/** A full cache exceeds `maxmemory` by its last write. A restore accepts this much of that, and the primary keeps it. */
export const LAST_WRITE_BYTES = 256 << 10;

export interface MemoryBudget {
  /** One argument or string. */
  readonly valueBytes: number;
  /** The name of a key that is created or grows. Slot migration repeats it for each element of a collection. */
  readonly keyBytes: number;
  /** One request, or the queue of one transaction. */
  readonly requestBytes: number;
  /** The size up to which a request may borrow unused memory. */
  readonly maxRequestBytes: number;
  /** One reply, or the intermediate result of one command. */
  readonly replyBytes: number;
  /** The log record (effects) of one command, transaction or script. */
  readonly writeBytes: number;
  /** How far one command, transaction or script may exceed `maxmemory`. */
  readonly overshootBytes: number;
  /** The limit on all client connections together with a full keyspace (`session/connection/client-memory.ts`). */
  readonly clientBytes: number;
  /** The table of keys that client-side caches have read. It counts toward {@link clientBytes}. */
  readonly trackingBytes: number;
}

/** The `maxmemory` that a data member with this memory limit can afford. */
export function maxmemoryFor(memoryLimitBytes: number): number {
  const buffers = Math.max(BUFFER_BYTES, memoryLimitBytes * BUFFER_FRACTION);
  return (memoryLimitBytes - PROCESS_BYTES - buffers) * DATA_FRACTION;
}

/** The inverse of {@link maxmemoryFor}. */
export function memoryLimitFor(maxmemoryBytes: number): number {
  const withoutBuffers = maxmemoryBytes / DATA_FRACTION + PROCESS_BYTES;
  return Math.ceil(Math.max(withoutBuffers + BUFFER_BYTES, withoutBuffers / (1 - BUFFER_FRACTION)));
}

type Size = Pick<Options, 'memoryLimit' | 'maxmemory'> & Partial<Pick<Options, 'maxResidentBytes'>>;

function residentLimitOf({ maxResidentBytes, maxmemory }: Size): number {
  return maxResidentBytes || maxmemory;
}

function spareBytesOf(size: Size): number {
  if (size.memoryLimit === 0) return Number.POSITIVE_INFINITY;
  return Math.max(MIN_SPARE_BYTES, size.memoryLimit - residentLimitOf(size) - PROCESS_BYTES);
}

/**
 * The defaults that depend on the member's size. Options that were given explicitly take precedence.
 *
 * `maxmemory` decides the size if it is set, so that a member has the same limits in a pod and in local mode.
 *
 * @param containerBytes the cgroup's memory limit; 0 if there is none.
 */
export function sizedDefaults(options: Options, containerBytes: number): Partial<Options> {
  const { maxBatchBytes } = options;
  const maxmemory = residentLimitOf(options);
  const known = [containerBytes, maxmemory > 0 ? memoryLimitFor(maxmemory) : 0].filter(Boolean);
  const memoryLimit = options.memoryLimit || (known.length > 0 ? Math.min(...known) : 0);
  const spare = spareBytesOf({ memoryLimit, maxmemory });
  const share = (key: keyof typeof LIMITS, fraction: number): number =>
    Math.min(LIMITS[key].default ?? 0, Math.floor(spare * fraction));
  return {
    memoryLimit,
    maxBatchBytes: Math.min(
      options.maxInFlightBytes,
      Math.max(MIB, share('maxBatchBytes', 1 / 128)),
    ),
    maxInFlightBytes: Math.max(maxBatchBytes, share('maxInFlightBytes', 1 / 8)),
    maxLogCacheBytes: share('maxLogCacheBytes', 1 / 8),
    maxWithheldReplyBytes: share('maxWithheldReplyBytes', 1 / 4),
    maxSubscriptionBytes: share('maxSubscriptionBytes', 1 / 4),
    peerMaxQueuedBytes: Math.max(8 * maxBatchBytes, share('peerMaxQueuedBytes', 1 / 2)),
  };
}

/**
 * How many I/O threads a member starts at most, unless `io-threads` is set. Each has its own heap and makes further
 * copies of large replies, which a default member cannot afford when its keyspace is full.
 */
export function affordableIoThreads(size: Size): number {
  return Math.floor(spareBytesOf(size) / (256 * MIB));
}

/** The most data that a member with this `maxmemory` accepts, and therefore must be able to load. */
export function loadableBytes(maxmemory: number): number {
  return maxmemory + budgetOf({ memoryLimit: memoryLimitFor(maxmemory), maxmemory }).overshootBytes;
}

/**
 * The limits of a member of this size.
 *
 * A parameter that differs from Redis' default was set on purpose and replaces the derived limit. It can raise that
 * limit to half of `maxmemory` at most, because a value exists several times while it is written.
 */
export function budgetOf(
  size: Size,
  protoMaxBulkLen = REDIS_VALUE_BYTES,
  clientQueryBufferLimit = REDIS_REQUEST_BYTES,
): MemoryBudget {
  const spare = spareBytesOf(size);
  const derived = Math.floor(spare / 4);
  const ceiling = Math.max(derived, Math.floor(residentLimitOf(size) / 2));
  const valueBytes = Math.min(
    protoMaxBulkLen,
    protoMaxBulkLen === REDIS_VALUE_BYTES ? derived : ceiling,
  );
  const requestCeiling =
    clientQueryBufferLimit === REDIS_REQUEST_BYTES ? Math.max(derived, valueBytes) : ceiling;
  const requestBytes = Math.min(clientQueryBufferLimit, requestCeiling + REQUEST_MARGIN_BYTES);
  const largest = Math.max(derived, valueBytes, requestBytes - REQUEST_MARGIN_BYTES);
  return {
    valueBytes,
    keyBytes: Math.floor(largest / 256),
    requestBytes,
    maxRequestBytes: clientQueryBufferLimit,
    replyBytes: Math.min(GIB, Math.floor(largest * 1.5)),
    writeBytes: Math.min(GIB, Math.floor(largest * 1.25)),
    overshootBytes: derived + REQUEST_MARGIN_BYTES,
    clientBytes: Math.floor(largest * 4),
    trackingBytes: Math.floor(spare / 8),
  };
}
