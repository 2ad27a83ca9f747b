/** Estimates the memory that a backup needs in the shards of a new cluster, before any data is transferred. */
import type { SlotRange } from '#base/slot.ts';
import type { CaptureDefinition } from '#protocol/capture/definition.ts';
import { type AddressUnit, addressUnitFor, unitGrowth } from '#protocol/config/address-unit.ts';
import { GROUP_SLOTS, type Manifest, type Part } from './manifest.ts';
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

/** Like {@link limitFields}, with the new cluster's change captures and eviction policy. */
export function restoreLimits(
  limits: MemoryLimits,
  captures: readonly CaptureDefinition[],
  { 'maxmemory-policy': policy = 'noeviction' }: Readonly<Record<string, string | undefined>> = {},
): RestoreLimits {
  const reservations = captures.map(({ name, maxBytes }) => ({ name, maxBytes }));
  return {
    ...limitFields(limits),
    ...(captures.length > 0 && { reservations }),
    ...(policy !== 'noeviction' && { evicts: true }),
  };
}

/** Returns the limits in a cluster's `status.effective`, or null if it has none yet. */
export function effectiveLimits(
  effective: { readonly [Field in keyof MemoryLimits]?: number | undefined } = {},
): MemoryLimits | null {
  const { maxmemoryBytes, maxResidentBytes } = effective;
  return maxmemoryBytes === undefined ? null : limitFields({ maxmemoryBytes, maxResidentBytes });
}

/**
 * Returns the memory for the keys of these slots. If they split a part, it is an estimate: their share of the content
 * bytes, times the source's memory usage.
 * @param unit the address unit of the new members
 */
export function memoryFor(
  manifest: Manifest,
  slots: readonly SlotRange[],
  unit: AddressUnit,
): number {
  const whole = wholePartsIn(manifest, slots);
  const memoryBytes = (whole ?? manifest.parts).reduce((sum, part) => sum + part.memoryBytes, 0);
  const share = whole === null ? shareOf(manifest, slots) : 1;
  return Math.round(share * memoryBytes * growthFor(manifest, unit));
}

/** Returns the parts whose keys are in these slots, or null if the slots cover only some of a part. */
export function wholePartsIn({ parts }: Manifest, slots: readonly SlotRange[]): Part[] | null {
  const overlaps = ([from, to]: SlotRange): boolean =>
    slots.some(([first, last]) => first <= to && from <= last);
  const isCovered = ([from, to]: SlotRange): boolean =>
    slots.some(([first, last]) => first <= from && to <= last);
  const touched = parts.filter((part) => part.slots.some(overlaps));
  return touched.every((part) => part.slots.every(isCovered)) ? touched : null;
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
    for (let slot = first; slot <= last;) {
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
