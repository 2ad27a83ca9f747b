/**
 * Computes the slot migrations that give every remaining shard the same number of slots. The functions are pure, and
 * every reconcile recomputes the plan from the current owners.
 *
 * Invariants: no slot migrates unnecessarily, and each migrates once, in whatever order the migrations run; final sizes
 * differ by at most one; given a choice, a shard gets slots adjacent to its own, which keeps ranges few.
 */
import { SLOT_COUNT } from '#base/slot.ts';
import type { SlotRange } from '#control/topology/slots.ts';

/** A shard and the slots that it owns according to its log, in any order. */
export interface Owner {
  readonly name: string;
  readonly slots: readonly SlotRange[];
  /** True if the shard is being removed and must end up with no slots. */
  readonly leaving: boolean;
  /** The data size that the shard should not exceed while slots migrate. Absent for no limit. */
  readonly roomBytes?: number;
}

/** The slots that a shard must migrate to one target shard. */
export interface SlotTransfer {
  readonly shard: string;
  readonly slots: readonly SlotRange[];
}

export const NO_OWNER = -1;

/**
 * Returns each shard's migrations by shard name, omitting shards that have none. Slots without an owner are ignored.
 */
export function balance(shards: readonly Owner[]): ReadonlyMap<string, readonly SlotTransfer[]> {
  if (isBalanced(shards)) return new Map();
  const owner = ownerTable(shards);
  return transfersBetween(shards, owner, balanced(shards, owner));
}

/** Recognizes the steady state from the ranges alone, so that most reconciles do not visit every slot. */
function isBalanced(shards: readonly Owner[]): boolean {
  const sizes = shards.map(({ slots }) => countSlots(slots));
  const ranges = shards.flatMap(({ slots }) => slots).sort(([one], [other]) => one - other);
  return (
    shards.every(({ leaving }) => !leaving) &&
    Math.max(...sizes) - Math.min(...sizes) <= 1 &&
    ranges.every(([first], at) => at === 0 || first > ranges[at - 1][1])
  );
}

/** Returns, for each slot, the index of its owner in `shards`. */
export function ownerTable(shards: readonly Pick<Owner, 'slots'>[]): Int16Array {
  const owner = new Int16Array(SLOT_COUNT).fill(NO_OWNER);
  for (const [at, { slots }] of shards.entries()) {
    for (const [first, last] of slots) owner.fill(at, first, last + 1);
  }
  return owner;
}

/** Returns the target owner of each slot, so that all shards have the same number. */
export function balanced(shards: readonly Owner[], owner: Int16Array): Int16Array {
  const next = new Int16Array(SLOT_COUNT).fill(NO_OWNER);
  assignFreeSlots(owner, next, sharesOf(shards, owner), () => 1);
  return next;
}

/**
 * Assigns the slots that have no owner in `next`, so that each shard gets about its remaining capacity.
 *
 * @param capacity for each shard, the weight that it should still get.
 */
export function assignFreeSlots(
  owner: Int16Array,
  next: Int16Array,
  capacity: number[],
  weightOf: (slot: number) => number,
): void {
  const isFree = (slot: number): boolean => next[slot] === NO_OWNER && owner[slot] !== NO_OWNER;
  const fits = (slot: number, at: number): boolean => capacity[at] >= weightOf(slot) / 2;
  const give = (slot: number, at: number): void => {
    next[slot] = at;
    capacity[at] -= weightOf(slot);
  };
  // Each shard keeps its lowest slots, so the kept slots are the same however many of the others have migrated.
  const isFull = capacity.map(() => false);
  for (let slot = 0; slot < SLOT_COUNT; slot++) {
    const at = owner[slot];
    if (!isFree(slot) || isFull[at]) continue;
    if (fits(slot, at)) give(slot, at);
    else isFull[at] = true;
  }
  const extend = (slot: number, adjacent: number): void => {
    const at = next[adjacent] ?? NO_OWNER;
    if (isFree(slot) && at !== NO_OWNER && fits(slot, at)) give(slot, at);
  };
  for (let slot = 1; slot < SLOT_COUNT; slot++) extend(slot, slot - 1);
  for (let slot = SLOT_COUNT - 2; slot >= 0; slot--) extend(slot, slot + 1);
  let at = 0;
  for (let slot = 0; slot < SLOT_COUNT; slot++) {
    if (!isFree(slot)) continue;
    while (at < capacity.length && !fits(slot, at)) at++;
    give(slot, at < capacity.length ? at : capacity.indexOf(Math.max(...capacity)));
  }
}

/** Returns the total number of slots to migrate. */
export function slotsToMigrate(transfers: ReadonlyMap<string, readonly SlotTransfer[]>): number {
  return [...transfers.values()].flat().reduce((sum, { slots }) => sum + countSlots(slots), 0);
}

export function countSlots(slots: readonly SlotRange[]): number {
  return slots.reduce((sum, [first, last]) => sum + last - first + 1, 0);
}

/**
 * Returns each shard's target slot count. If the slots do not divide evenly, the extra ones stay with shards that have
 * them.
 */
function sharesOf(shards: readonly Owner[], owner: Int16Array): number[] {
  const sizes = shards.map(() => 0);
  for (const at of owner) if (at !== NO_OWNER) sizes[at]++;
  const staying = [...shards.keys()].filter((at) => !shards[at].leaving);
  const all = sizes.reduce((sum, size) => sum + size, 0);
  const least = Math.floor(all / staying.length);
  const shares = shards.map(({ leaving }) => (leaving ? 0 : least));
  const [more, fewer] = [true, false].map((hasMore) =>
    staying.filter((at) => sizes[at] > least === hasMore),
  );
  // Among shards with too many slots, prefer the closest to its share: it may have finished its migrations.
  more.sort((one, other) => sizes[one] - sizes[other]);
  for (const at of [...more, ...fewer].slice(0, all % staying.length)) shares[at]++;
  return shares;
}

/** Returns the migrations that turn `owner` into `next`. */
export function transfersBetween(
  shards: readonly Owner[],
  owner: Int16Array,
  next: Int16Array,
): ReadonlyMap<string, readonly SlotTransfer[]> {
  const transfers = new Map<string, Map<string, SlotRange[]>>();
  let first = 0;
  for (let slot = 1; slot <= SLOT_COUNT; slot++) {
    const goesOn = slot < SLOT_COUNT && owner[slot] === owner[first] && next[slot] === next[first];
    if (goesOn) continue;
    if (owner[first] !== next[first]) {
      const [source, target] = [shards[owner[first]].name, shards[next[first]].name];
      const ofSource = transfers.get(source) ?? new Map<string, SlotRange[]>();
      transfers.set(source, ofSource);
      ofSource.set(target, [...(ofSource.get(target) ?? []), [first, slot - 1]]);
    }
    first = slot;
  }
  return new Map(
    [...transfers].map(([source, targets]) => [
      source,
      [...targets].map(([shard, slots]): SlotTransfer => ({ shard, slots })),
    ]),
  );
}
