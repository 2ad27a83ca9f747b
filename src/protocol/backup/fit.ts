/** Estimates the memory that a backup needs in the shards of a new cluster, before any data is transferred. */
import type { SlotRange } from '#base/slot.ts';
import { GROUP_SLOTS, type Manifest } from './manifest.ts';

/**
 * Estimates the memory for the keys of these slots: their share of the content bytes, times the source's memory usage.
 */
export function memoryFor(manifest: Manifest, slots: readonly SlotRange[]): number {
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
  return Math.round((bytes * memoryBytes) / contentBytes);
}
