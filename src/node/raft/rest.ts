/**
 * Decides how long the core of an idle member needs no ticks, because the heartbeat threads keep the shard in contact.
 *
 * A rest ends before the last thread heartbeat is one election timeout old. The core therefore has its regular ticks
 * again before an election or a step-down can be due, and a rest delays neither. Leases and votes need no ticks.
 */
import type { Core } from './core.ts';
import { isQuiescent } from './leader/leader.ts';

/**
 * The age of the last thread heartbeat at which a rest ends, as a fraction of the election timeout. The remainder
 * lets a leader resume its own heartbeats before a follower starts an election.
 */
const REST_FRACTION = 0.8;

/** Returns the time until which the core needs no tick. It is in the past if the core may not rest. */
export function restEndMs(core: Core): number {
  const { leadership, options } = core;
  if (options.mayRest !== true || core.leaderId === '') return -Infinity;
  const restMs = REST_FRACTION * options.electionTimeoutMs;
  if (leadership === null) return core.threadHeartbeatMs + restMs;
  if (!isQuiescent(core, leadership)) return -Infinity;
  let oldestMs = core.nowMs;
  for (const { threadHeartbeatSentMs } of leadership.followers) {
    oldestMs = Math.min(oldestMs, threadHeartbeatSentMs);
  }
  return oldestMs + restMs;
}
