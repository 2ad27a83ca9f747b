/** Evicting keys (`maxmemory-policy`): by which rules, and what commands leave of it to the ticks of a primary. */
import type { Clock } from '#base/clock.ts';
import type { ServerSettings } from '#node/commands/server/settings.ts';
import { type EvictionRules, isEvictionPolicy } from '#node/keyspace/memory/eviction.ts';
import type { Keyspace } from '#node/keyspace/keyspace.ts';

const KEYS_IN_A_STEP = 50;
/** A fifth of the time between two ticks. */
const MOST_MS = 2;

export function evictionRules(settings: ServerSettings): EvictionRules {
  const policy = settings.get('maxmemory-policy');
  return {
    policy: isEvictionPolicy(policy) ? policy : 'noeviction',
    samples: settings.number('maxmemory-samples'),
    logFactor: settings.number('lfu-log-factor'),
    decayMinutes: settings.number('lfu-decay-time'),
  };
}

/** Evicts what is over the limit though no command asks for room, as when it has been lowered; 0 is no limit. */
export function evictOver(keyspace: Keyspace, limitBytes: number, clock: Clock): void {
  if (limitBytes === 0 || keyspace.eviction.isOff || keyspace.memoryBytes <= limitBytes) return;
  const endMs = clock.monotonicMs() + MOST_MS;
  while (keyspace.evictSlice(limitBytes, KEYS_IN_A_STEP)) {
    if (keyspace.memoryBytes <= limitBytes || clock.monotonicMs() >= endMs) return;
  }
}
