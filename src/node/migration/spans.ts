/** Ranges of slots with their epochs, ascending and disjoint: what is left, or added, when some move. */
import type { SlotRange } from '#node/cluster/descriptor.ts';

/** Are all slots [first, last] in `ranges`? */
export function ownsAll(ranges: readonly SlotRange[], first: number, last: number): boolean {
  let next = first;
  for (const range of ranges) {
    if (range.last < next) continue;
    if (range.first > next) return false;
    next = range.last + 1;
    if (next > last) return true;
  }
  return false;
}

export function ownsAny(ranges: readonly SlotRange[], first: number, last: number): boolean {
  return ranges.some((range) => range.first <= last && first <= range.last);
}

/** The highest epoch of any slot in [first, last]; 0 when none is there. */
export function epochOf(ranges: readonly SlotRange[], first: number, last: number): number {
  let epoch = 0;
  for (const range of ranges) {
    if (range.first <= last && first <= range.last) epoch = Math.max(epoch, range.epoch);
  }
  return epoch;
}

/** Without the slots [first, last]. */
export function withoutSpan(
  ranges: readonly SlotRange[],
  first: number,
  last: number,
): SlotRange[] {
  const left: SlotRange[] = [];
  for (const range of ranges) {
    if (range.first < first) left.push({ ...range, last: Math.min(range.last, first - 1) });
    if (range.last > last) left.push({ ...range, first: Math.max(range.first, last + 1) });
  }
  return left;
}

/** With these slots, none of which is there yet. */
export function withSpan(ranges: readonly SlotRange[], added: SlotRange): SlotRange[] {
  const all = [...ranges, added].sort((a, b) => a.first - b.first);
  const joined: SlotRange[] = [];
  for (const range of all) {
    const before = joined.at(-1);
    if (before !== undefined && before.last + 1 === range.first && before.epoch === range.epoch) {
      joined[joined.length - 1] = { ...before, last: range.last };
    } else {
      joined.push(range);
    }
  }
  return joined;
}
