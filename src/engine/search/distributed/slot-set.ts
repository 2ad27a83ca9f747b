/** Computes with sets of slots, which are lists of inclusive ranges that are ascending and disjoint. */
import { SLOT_COUNT, type SlotRange } from '#base/slot.ts';

export type SlotSet = readonly SlotRange[];

export const ALL_SLOTS: SlotSet = [[0, SLOT_COUNT - 1]];

export function intersection(one: SlotSet, other: SlotSet): SlotSet {
  const common: [number, number][] = [];
  for (let i = 0, k = 0; i < one.length && k < other.length;) {
    const first = Math.max(one[i][0], other[k][0]);
    const last = Math.min(one[i][1], other[k][1]);
    if (first <= last) common.push([first, last]);
    if (one[i][1] === last) i++;
    else k++;
  }
  return common;
}

export function difference(slots: SlotSet, removed: SlotSet): SlotSet {
  const gaps: [number, number][] = [];
  let next = 0;
  for (const [first, last] of [...removed, [SLOT_COUNT, SLOT_COUNT]]) {
    if (first > next) gaps.push([next, first - 1]);
    next = last + 1;
  }
  return intersection(slots, gaps);
}

export function isAll(slots: SlotSet): boolean {
  return slots.length === 1 && slots[0][0] === 0 && slots[0][1] === SLOT_COUNT - 1;
}

/** Returns one flag for each slot, or null if the set has all slots. */
export function flagsOf(slots: SlotSet): Uint8Array | null {
  if (isAll(slots)) return null;
  const flags = new Uint8Array(SLOT_COUNT);
  for (const [first, last] of slots) flags.fill(1, first, last + 1);
  return flags;
}
