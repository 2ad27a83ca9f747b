/**
 * Defers a `maxmemory-policy` that can evict more keys while a restart or a slot migration is pending. The policy
 * applies at once, so it would otherwise evict keys for which the added memory or shards have room. Pure.
 */

type Parameters = Readonly<Record<string, string>>;

const POLICY = 'maxmemory-policy';
/** The prefixes of the policies. Each can evict more keys than the one before. */
const SCOPES = ['noeviction', 'volatile-', 'allkeys-'];

export const EVICTION_DEFERRED = `parameters: the new ${POLICY} could evict keys, so it applies after the pending restarts and slot migrations; apply-now overrides this`;

/** True if the wanted or the applied policy evicts keys. */
export function mayEvict(wanted: Parameters, applied: Parameters = wanted): boolean {
  return scopeOf(wanted) > 0 || scopeOf(applied) > 0;
}

/** Returns `wanted` with the applied policy, or null if the wanted policy can evict no additional key. */
export function withoutWiderEviction(wanted: Parameters, applied: Parameters): Parameters | null {
  if (scopeOf(wanted) <= scopeOf(applied)) return null;
  const { [POLICY]: _wider, ...others } = wanted;
  return Object.hasOwn(applied, POLICY) ? { ...others, [POLICY]: applied[POLICY] } : others;
}

function scopeOf({ [POLICY]: policy = SCOPES[0] }: Partial<Parameters>): number {
  return SCOPES.findIndex((prefix) => policy.toLowerCase().startsWith(prefix));
}
