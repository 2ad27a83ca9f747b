/**
 * Bounds the committed entries that the leader reads, encodes and encrypts for a lagging follower in one event-loop
 * iteration of its host, because clients wait meanwhile. The allowance grows faster than the log, so the follower
 * catches up under any load. To Raft, this only delays messages.
 */
import type { Core } from '#node/raft/core.ts';
import type { Leadership } from './leadership.ts';

const MIN_BYTES = 64 * 1024;
const LEAD_OVER_LOG = 4;

/** Starts an iteration. A follower keeps its unused allowance for as long as it lags. */
export function allowCatchUp({ log, options }: Core, leadership: Leadership): void {
  for (const follower of leadership.followers) {
    const lags = follower.state === 'replicate' && follower.next <= log.commitIndex;
    const bytes = (lags ? follower.catchUpBytes : 0) + LEAD_OVER_LOG * leadership.appendedBytes;
    follower.catchUpBytes = Math.max(MIN_BYTES, Math.min(options.maxInFlightBytes, bytes));
  }
  leadership.appendDue ||= leadership.holdsCatchUp;
  leadership.holdsCatchUp = false;
  leadership.appendedBytes = 0;
}

/** A small rest is not worth a read from disk. */
export function remainingAllowance(allowedBytes: number, sentBytes: number): number {
  return allowedBytes - sentBytes < MIN_BYTES / 2 ? 0 : allowedBytes - sentBytes;
}
