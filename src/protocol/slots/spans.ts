/** Queries and updates ascending, disjoint lists of slot ranges with their epochs. */
import type { AssignedRange } from '#protocol/slots/descriptor.ts';

/** Returns true if `ranges` contains all slots in [first, last]. */
export function ownsAll(ranges: readonly AssignedRange[], first: number, last: number): boolean {
  let next = first;
  for (const range of ranges) {
    if (range.last < next) continue;
    if (range.first > next) return false;
    next = range.last + 1;
    if (next > last) return true;
  }
  return false;
}

export function ownsAny(ranges: readonly AssignedRange[], first: number, last: number): boolean {
  return ranges.some((range) => range.first <= last && first <= range.last);
}

/** Returns the highest epoch of any slot in [first, last], or 0 if `ranges` contains none of them. */
export function epochOf(ranges: readonly AssignedRange[], first: number, last: number): number {
  let epoch = 0;
  for (const range of ranges) {
    if (range.first <= last && first <= range.last) epoch = Math.max(epoch, range.epoch);
  }
  return epoch;
}

/** Returns `ranges` without the slots [first, last]. */
export function withoutSpan(
  ranges: readonly AssignedRange[],
  first: number,
  last: number,
): AssignedRange[] {
  const left: AssignedRange[] = [];
  for (const range of ranges) {
    if (range.first < first) left.push({ ...range, last: Math.min(range.last, first - 1) });
    if (range.last > last) left.push({ ...range, first: Math.max(range.first, last + 1) });
  }
  return left;
}

/** Returns `ranges` with `added`, which must not overlap them. */
export function withSpan(ranges: readonly AssignedRange[], added: AssignedRange): AssignedRange[] {
  const all = [...ranges, added].sort((a, b) => a.first - b.first);
  const joined: AssignedRange[] = [];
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
