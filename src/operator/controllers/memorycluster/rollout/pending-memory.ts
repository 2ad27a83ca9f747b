/** Detects added memory or shards that the data needs, but cannot use yet. Pure. */
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { parseQuantity } from '#api/schema/quantity.ts';
import { capacityBytesOf, keyMemoryFor } from '#control/resources/memory.ts';
import { needsPendingShards, SLOTS_MIGRATED } from '#control/safety/eviction-policy.ts';
import { whyTooSmall, whyTooSmallForIneligible } from '#control/topology/capacity.ts';
import { parseMemberName } from '#control/topology/members.ts';
import type { PlannedShard } from '#control/topology/shards.ts';
import { stringAt } from '#kube/object.ts';
import { hasWideUnits } from '#operator/controllers/memorycluster/address-units.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';

export interface WantedMemory {
  readonly shards: readonly PlannedShard[];
  /** The specified count, which exceeds that of `shards` while the scale-out is deferred. */
  readonly numShards: number;
  /** The memory limit of a data member. */
  readonly limitBytes: number;
}

/** Returns the event with which the memory arrives, or '' if no shard needs it. */
export function describePendingMemory(
  observed: Observed,
  spec: MemoryClusterSpec,
  { shards, numShards, limitBytes }: WantedMemory,
): string {
  if (needsRestart(observed, spec, limitBytes))
    return 'the members have restarted with more memory';
  const members = [...observed.members.values()];
  const isMigrating =
    observed.previous?.pendingUpdates?.resharding !== undefined ||
    members.some(({ status }) => (status?.moves?.slotsToGo ?? 0) > 0);
  return needsPendingShards(shards, numShards, members, isMigrating) ? SLOTS_MIGRATED : '';
}

/** A member that does not respond may be full. */
function needsRestart(observed: Observed, spec: MemoryClusterSpec, limitBytes: number): boolean {
  const members = [...observed.members.values()].filter(
    ({ name }) => parseMemberName(name)?.kind === 'data',
  );
  // Only a primary reports the reservations of change captures, but each replica may become the primary.
  const fills = members.flatMap(({ status }) => status ?? []);
  const plannedBytes = keyMemoryFor(limitBytes, spec, hasWideUnits(observed));
  return members.some(({ pod, status }) => {
    if (status === null)
      return (
        (parseQuantity(stringAt(pod, 'resources', 'limits', 'memory')) ?? Infinity) < limitBytes
      );
    const { maxmemoryBytes, maxResidentBytes = 0 } = status;
    const grows = maxmemoryBytes > 0 && maxmemoryBytes < (capacityBytesOf(spec) || plannedBytes);
    const growsResident = maxResidentBytes > 0 && maxResidentBytes < plannedBytes;
    return (
      (grows && whyTooSmall(fills, maxmemoryBytes) !== '') ||
      (growsResident && whyTooSmallForIneligible(fills, maxResidentBytes) !== '')
    );
  });
}
