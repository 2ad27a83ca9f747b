/** Estimates the memory that a backup needs in the shards of a new cluster, before any data is transferred. */
import type { SlotRange } from '#base/slot.ts';
import { type AddressUnit, addressUnitFor, unitGrowth } from '#protocol/config/address-unit.ts';
import { GROUP_SLOTS, type Manifest } from './manifest.ts';

/**
 * Estimates the memory for the keys of these slots: their share of the content bytes, times the source's memory usage.
 * @param unit the address unit of the new members
 */
export function memoryFor(
  manifest: Manifest,
  slots: readonly SlotRange[],
  unit: AddressUnit,
): number {
  const { groupBytes, parts } = manifest;
  const contentBytes = groupBytes.reduce((sum, bytes) => sum + bytes, 0);
  const memoryBytes = parts.reduce((sum, part) => sum + part.memoryBytes, 0);
  if (contentBytes === 0) return 0;
  let bytes = 0;
  for (const [first, last] of slots) {
    for (let slot = first; slot <= last; ) {
      const group = Math.floor(slot / GROUP_SLOTS);
      const next = Math.min(last + 1, (group + 1) * GROUP_SLOTS);
      bytes += (groupBytes[group] * (next - slot)) / GROUP_SLOTS;
      slot = next;
    }
  }
  return Math.round(((bytes * memoryBytes) / contentBytes) * growthFor(manifest, unit));
}

/**
 * Returns the factor by which a wider unit may enlarge the data. It assumes the narrowest unit that the source can have
 * had. Even then, a shard of the source fits into one member with a wider unit.
 */
function growthFor({ parts }: Manifest, unit: AddressUnit): number {
  const sourceUnit = addressUnitFor(Math.max(...parts.map(({ memoryBytes }) => memoryBytes)));
  return unitGrowth(sourceUnit, unit);
}
