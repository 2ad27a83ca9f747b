/**
 * Orders two changes: `maxmemory-policy` applies at once, but more memory only after a restart. A policy that arrived
 * first would evict keys that fit into the specified memory. Pure.
 */
type Parameters = Readonly<Record<string, string>>;

const POLICY = 'maxmemory-policy';
/** The prefixes of the policies. Each can evict more keys than the one before. */
const SCOPES = ['noeviction', 'volatile-', 'allkeys-'];

/** Returns `wanted` with the applied policy, or null if the wanted policy can evict no additional key. */
export function withoutWiderEviction(wanted: Parameters, applied: Parameters): Parameters | null {
  if (scopeOf(wanted) <= scopeOf(applied)) return null;
  const { [POLICY]: _wider, ...others } = wanted;
  return Object.hasOwn(applied, POLICY) ? { ...others, [POLICY]: applied[POLICY] } : others;
}

function scopeOf({ [POLICY]: policy = SCOPES[0] }: Partial<Parameters>): number {
  return SCOPES.findIndex((prefix) => policy.toLowerCase().startsWith(prefix));
}
