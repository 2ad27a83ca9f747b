/**
 * Orders two changes: `maxmemory-policy` applies at once, but more memory only after a restart or a slot migration.
 * A policy that arrived first would evict keys that fit into the specified memory. Pure.
 */
import type { MemberStatus } from '#protocol/admin/wire.ts';
import { usageOf } from '#control/topology/capacity.ts';
import { primaryOf } from '#control/topology/shard.ts';
import type { PlannedShard } from '#control/topology/shards.ts';

type Parameters = Readonly<Record<string, string>>;

const POLICY = 'maxmemory-policy';
/** The prefixes of the policies. Each can evict more keys than the one before. */
const SCOPES = ['noeviction', 'volatile-', 'allkeys-'];
/** A shard above this usage has no room for another slice. */
const FULL = 0.95;
/** The event that ends the wait of {@link needsPendingShards}. */
export const SLOTS_MIGRATED = `every shard has its slots or is over ${FULL * 100} % full`;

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

/**
 * Returns true while slots may still migrate to a shard that has room, because their owner can fill up at any time. If
 * all shards are full, only eviction can let the migration finish. A shard without a primary may have room.
 * @param numShards the specified count, which exceeds that of `planned` until the scale-out can begin
 */
export function needsPendingShards(
  planned: readonly PlannedShard[],
  numShards: number,
  members: readonly { readonly name: string; readonly status: MemberStatus | null }[],
  isMigrating: boolean,
): boolean {
  if (numShards > planned.length) return true;
  const ofShard = Map.groupBy(members, ({ status }) => status?.shard);
  const shards = planned.map(({ name }) => {
    const seen = ofShard.get(name) ?? [];
    const primary = primaryOf(seen)?.status;
    return {
      hasSlots: seen.some(({ status }) => (status?.slots.length ?? 0) > 0),
      mayHaveRoom: primary === undefined || usageOf([primary]) <= FULL,
    };
  });
  return (
    planned.length > 1 &&
    planned.every(({ leaving, slots }) => !leaving && slots === null) &&
    (isMigrating || shards.some(({ hasSlots }) => !hasSlots)) &&
    shards.some(({ mayHaveRoom }) => mayHaveRoom)
  );
}

/** @param event the event with which the memory arrives */
export function describeDeferredEviction(event: string): string {
  return `parameters: ${POLICY} changes after ${event}, because it could evict keys now`;
}

function scopeOf({ [POLICY]: policy = SCOPES[0] }: Partial<Parameters>): number {
  return SCOPES.findIndex((prefix) => policy.toLowerCase().startsWith(prefix));
}
