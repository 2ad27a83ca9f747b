/** Detects a memory increase that the data needs, but that the running members do not have yet. Pure. */
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { parseQuantity } from '#api/schema/quantity.ts';
import { capacityBytesOf, keyMemoryFor } from '#control/resources/memory.ts';
import { whyTooSmall, whyTooSmallForIneligible } from '#control/topology/capacity.ts';
import { parseMemberName } from '#control/topology/members.ts';
import { stringAt } from '#kube/object.ts';
import { hasWideUnits } from '#operator/controllers/memorycluster/address-units.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';

/** A member that does not respond may be full. */
export function needsPendingMemory(
  observed: Observed,
  spec: MemoryClusterSpec,
  limitBytes: number,
): boolean {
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
