/**
 * Derives the eviction rules from the settings (`maxmemory-policy`), and evicts keys in the background on a primary's
 * ticks.
 */
import type { Clock } from '#base/clock.ts';
import type { ServerSettings } from '#engine/commands/server/settings.ts';
import { LAST_WRITE_BYTES } from '#protocol/config/budget.ts';
import type { Keyspace } from '#storage/keyspace/keyspace.ts';
import { type EvictionRules, isEvictionPolicy } from '#storage/keyspace/memory/eviction.ts';

const KEYS_IN_A_STEP = 50;
/** A fifth of the time between two ticks. */
const MAX_MS = 2;

export function evictionRules(settings: ServerSettings): EvictionRules {
  const policy = settings.get('maxmemory-policy');
  return {
    policy: isEvictionPolicy(policy) ? policy : 'noeviction',
    samples: settings.number('maxmemory-samples'),
    logFactor: settings.number('lfu-log-factor'),
    decayMinutes: settings.number('lfu-decay-time'),
  };
}

/** Returns the excess that stays until the first eviction, so that a restored full cache has all its keys. */
export function toleratedExcessBytes({ eviction, statistics }: Keyspace): number {
  return eviction.hasCandidates && statistics.evicted === 0 ? LAST_WRITE_BYTES : 0;
}

/**
 * Evicts keys while memory is above the limit, even if no command needs memory, for example after the limit was
 * lowered.
 */
export function evictOver(keyspace: Keyspace, limitBytes: number, clock: Clock): void {
  if (keyspace.eviction.isOff || keyspace.eviction.isDeferred) return;
  if (keyspace.memoryBytes <= limitBytes + toleratedExcessBytes(keyspace)) return;
  const endMs = clock.monotonicMs() + MAX_MS;
  while (keyspace.evictSlice(limitBytes, KEYS_IN_A_STEP)) {
    if (keyspace.memoryBytes <= limitBytes || clock.monotonicMs() >= endMs) return;
  }
}
