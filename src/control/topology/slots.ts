/** Divides the slots when a cluster is formed. Afterward, the shards' logs record which shard owns each slot. */
import { invariant } from '#base/invariant.ts';
import { SLOT_COUNT, type SlotRange } from '#base/slot.ts';

export type { SlotRange };

export const ALL_SLOTS: SlotRange = [0, SLOT_COUNT - 1];

/** Divides all slots into one range for each shard, as redis-cli does. The sizes differ by at most one. */
export function equalSlotRanges(numShards: number): readonly SlotRange[] {
  invariant(numShards >= 1 && numShards <= SLOT_COUNT, 'a cluster has 1 to 16384 shards');
  const start = (at: number): number => Math.round((at * SLOT_COUNT) / numShards);
  return Array.from({ length: numShards }, (_, at): SlotRange => [start(at), start(at + 1) - 1]);
}

/** `0-5460`, or `7` for a single slot. */
export function slotRangeText([first, last]: SlotRange): string {
  return first === last ? String(first) : `${first}-${last}`;
}
