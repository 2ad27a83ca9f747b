/** Estimates the memory that a backup needs in the shards of a new cluster, before any data is transferred. */
import type { SlotRange } from '#base/slot.ts';
import type { CaptureDefinition } from '#protocol/capture/definition.ts';
import { type AddressUnit, addressUnitFor, unitGrowth } from '#protocol/config/address-unit.ts';
import { GROUP_SLOTS, type Manifest } from './manifest.ts';
import type { MemoryLimits, RestoreLimits } from './task.ts';

/** Returns the memory that a member has for keys and values. It determines the address unit and the largest value. */
export function residentBytesOf({ maxmemoryBytes, maxResidentBytes }: MemoryLimits): number {
  return maxResidentBytes || maxmemoryBytes;
}

/**
 * Returns the limits as fields of a task. Without data tiering it omits the resident limit, to keep the task's hash.
 */
export function limitFields({ maxmemoryBytes, maxResidentBytes }: MemoryLimits): MemoryLimits {
  return maxResidentBytes ? { maxmemoryBytes, maxResidentBytes } : { maxmemoryBytes };
}

/** Like {@link limitFields}, with the reservations of the new cluster's change captures. */
export function restoreLimits(
  limits: MemoryLimits,
  captures: readonly CaptureDefinition[],
): RestoreLimits {
  const reservations = captures.map(({ name, maxBytes }) => ({ name, maxBytes }));
  return { ...limitFields(limits), ...(captures.length > 0 && { reservations }) };
}

/** Returns the limits in a cluster's `status.effective`, or null if it has none yet. */
export function effectiveLimits(
  effective: { readonly [Field in keyof MemoryLimits]?: number | undefined } = {},
): MemoryLimits | null {
  const { maxmemoryBytes, maxResidentBytes } = effective;
  return maxmemoryBytes === undefined ? null : limitFields({ maxmemoryBytes, maxResidentBytes });
}

/**
 * Estimates the memory for the keys of these slots: their share of the content bytes, times the source's memory usage.
 * @param unit the address unit of the new members
 */
export function memoryFor(
  manifest: Manifest,
  slots: readonly SlotRange[],
  unit: AddressUnit,
): number {
  const memoryBytes = manifest.parts.reduce((sum, part) => sum + part.memoryBytes, 0);
  return Math.round(shareOf(manifest, slots) * memoryBytes * growthFor(manifest, unit));
}

/** Estimates the part of {@link memoryFor} that search indexes take. Returns 0 if the backup does not record it. */
export function indexMemoryFor(manifest: Manifest, slots: readonly SlotRange[]): number {
  const indexBytes = manifest.parts.reduce((sum, part) => sum + (part.searchIndexBytes ?? 0), 0);
  return Math.round(shareOf(manifest, slots) * indexBytes);
}

function shareOf({ groupBytes }: Manifest, slots: readonly SlotRange[]): number {
  const contentBytes = groupBytes.reduce((sum, bytes) => sum + bytes, 0);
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
  return bytes / contentBytes;
}

/**
 * Returns the factor by which a wider unit may enlarge the data. The size of a shard with data tiering implies nothing
 * about its unit. A part that records no unit has no tier, so it is assumed to have the narrowest one that can hold it.
 */
function growthFor({ parts }: Manifest, unit: AddressUnit): number {
  const units = parts.map((part) => part.addressUnit ?? addressUnitFor(part.memoryBytes));
  return unitGrowth(Math.max(...units) as AddressUnit, unit);
}
