/**
 * Assigns slots to shards when the shard count changes: the same number for each or, if slot sizes are very uneven,
 * about the same number of bytes. The assignment is computed once and stored, so that client writes during and after
 * the migration do not change it. The functions are pure.
 *
 * Invariants: no shard gets much more than its share of bytes, unless a single slot is that large; the largest slots
 * stay where they are as far as that allows, because they take the longest to migrate; empty slots are spread too.
 * These yield to one rule: no two shards wait for each other to free memory.
 */
import { SLOT_COUNT } from '#base/slot.ts';
import {
  balanced,
  type SlotTransfer,
  transfersBetween,
  assignFreeSlots,
  NO_OWNER,
  type Owner,
  ownerTable,
} from './balance.ts';
import type { SlotRange } from '#control/topology/slots.ts';

export interface SlotAssignment {
  /** The slots of each remaining shard, by shard name. */
  readonly slots: Readonly<Record<string, readonly SlotRange[]>>;
  /** All shards that existed when the assignment was computed, including leaving ones. */
  readonly known: readonly string[];
  /** The number of the measurement that it is based on. Absent if an older version stored the assignment. */
  readonly survey?: number;
  /** Absent if the slot sizes were unknown, or if an older version stored the assignment. */
  readonly sizes?: AssignedSizes;
}

/** The effect of an assignment, as of the measurement of the slots. */
export interface AssignedSizes {
  /** The resulting size of the largest shard that grows. */
  readonly largestBytes: number;
  /** The size of the slots that each shard receives, by shard name. */
  readonly incomingBytes: Readonly<Record<string, number>>;
  /** The memory usage of all shards. */
  readonly memoryBytes: number;
  /** The number of slots that change their owner. */
  readonly slotsToGo: number;
}

/** The slot sizes that the primaries measured. */
export interface Measurement {
  /** The number from {@link nextSurvey}. */
  readonly survey: number;
  /** The memory usage of each slot; null if it is unknown. */
  readonly bytes: ArrayLike<number> | null;
  /** The memory usage that the shards reported together with `bytes`. */
  readonly memoryBytes: number;
}

/** A shard may have up to this multiple of its share. */
const TOLERANCE = 1.1;
/** Each slot's weight includes this fraction of the average slot size, so that empty slots are spread too. */
const EMPTY_SHARE = 0.1;
/** A slot is assigned individually if it exceeds both this fraction of a shard's share and two average slots. */
const LARGE_SHARE = 0.02;

/** Numbers the measurement for the next assignment, so that no primary returns the result of an earlier one. */
export function nextSurvey(stored: SlotAssignment | null): number {
  return (stored?.survey ?? 0) + 1;
}

export function divide(
  shards: readonly Owner[],
  { survey, bytes, memoryBytes }: Measurement,
): SlotAssignment {
  const owner = ownerTable(shards);
  const byCount = balanced(shards, owner);
  const next = bytes === null ? byCount : withoutDeadlock(shards, owner, byCount, bytes);
  const slots = new Map<string, SlotRange[]>();
  for (const { name, leaving } of shards) if (!leaving) slots.set(name, []);
  for (let first = 0; first < SLOT_COUNT;) {
    let end = first + 1;
    while (end < SLOT_COUNT && next[end] === next[first]) end++;
    if (next[first] !== NO_OWNER) slots.get(shards[next[first]].name)?.push([first, end - 1]);
    first = end;
  }
  const known = shards.map(({ name }) => name);
  const assignment = { slots: Object.fromEntries(slots), known, survey };
  if (bytes === null) return assignment;
  const [now, later] = [owner, next].map((table) => loadsOf(shards, table, (slot) => bytes[slot]));
  const largestBytes = Math.max(0, ...later.filter((load, at) => load > now[at]));
  const incoming = loadsOf(shards, next, (slot) => (next[slot] === owner[slot] ? 0 : bytes[slot]));
  const incomingBytes = Object.fromEntries(shards.map(({ name }, at) => [name, incoming[at]]));
  const slotsToGo = next.filter((at, slot) => at !== owner[slot]).length;
  return { ...assignment, sizes: { largestBytes, incomingBytes, memoryBytes, slotsToGo } };
}

/** True if the assignment was computed for these shards. Leaving shards without slots are ignored. */
export function isFor({ slots, known }: SlotAssignment, shards: readonly Owner[]): boolean {
  const staying = shards.filter(({ leaving }) => !leaving).map(({ name }) => name);
  return (
    staying.length === Object.keys(slots).length &&
    staying.every((name) => Object.hasOwn(slots, name)) &&
    shards.every((shard) => shard.slots.length === 0 || known.includes(shard.name))
  );
}

/** Returns the migrations that each shard still has to perform. */
export function transfersTowards(
  shards: readonly Owner[],
  { slots }: SlotAssignment,
): ReadonlyMap<string, readonly SlotTransfer[]> {
  const owner = ownerTable(shards);
  const wanted = ownerTable(shards.map(({ name }) => ({ slots: slots[name] ?? [] })));
  const next = owner.map((at, slot) =>
    at === NO_OWNER || wanted[slot] === NO_OWNER ? at : wanted[slot],
  );
  return transfersBetween(shards, owner, next);
}

/**
 * A shard is crowded if it has room for the slots that it receives only after it has sent others away. Two such shards
 * can wait for each other forever.
 */
function withoutDeadlock(
  shards: readonly Owner[],
  owner: Int16Array,
  byCount: Int16Array,
  bytes: ArrayLike<number>,
): Int16Array {
  const next = byBytes(shards, owner, byCount, bytes, false);
  const moved = (slot: number): number => (next[slot] === owner[slot] ? 0 : bytes[slot]);
  const now = loadsOf(shards, owner, (slot) => bytes[slot]);
  const [sent, received] = [owner, next].map((table) => loadsOf(shards, table, moved));
  const isCrowded = shards.map(
    ({ roomBytes = Number.POSITIVE_INFINITY }, at) =>
      sent[at] > 0 && received[at] > 0 && now[at] + received[at] > roomBytes,
  );
  if (!isCrowded.includes(true)) return next;
  if (shards.some(({ leaving }) => leaving)) return byBytes(shards, owner, byCount, bytes, true);
  return next.map((at, slot) => (isCrowded[at] && isCrowded[owner[slot]] ? owner[slot] : at));
}

/** @param onlyLeaving true if the remaining shards keep all their slots. */
function byBytes(
  shards: readonly Owner[],
  owner: Int16Array,
  byCount: Int16Array,
  bytes: ArrayLike<number>,
  onlyLeaving: boolean,
): Int16Array {
  const staying = [...shards.keys()].filter((at) => !shards[at].leaving);
  const all = Array.from(bytes).reduce((sum, size) => sum + size, 0);
  const weightOf = (slot: number): number => bytes[slot] + (all / SLOT_COUNT) * EMPTY_SHARE;
  const weights = Array.from(owner, (at, slot) => (at === NO_OWNER ? 0 : weightOf(slot)));
  const share = weights.reduce((sum, weight) => sum + weight, 0) / staying.length;
  // The fullest shard holds at least the largest slot.
  const most = Math.max(share, ...weights) * TOLERANCE;
  if (!onlyLeaving && loadsOf(shards, byCount, weightOf).every((load) => load <= most))
    return byCount;
  const next = owner.map((at) => (onlyLeaving && staying.includes(at) ? at : NO_OWNER));
  const loads = loadsOf(shards, next, weightOf);
  const least = Math.max(share * LARGE_SHARE, (2 * share * staying.length) / SLOT_COUNT);
  const large = [...weights.keys()]
    .filter((slot) => weights[slot] > least && next[slot] === NO_OWNER)
    .toSorted((one, other) => weights[other] - weights[one]);
  // The load of each shard if only large slots migrated.
  const held = loadsOf(shards, owner, weightOf);
  for (const slot of large) {
    const weight = weights[slot];
    const home = owner[slot];
    const fits = loads[home] === 0 || loads[home] + weight <= all / staying.length;
    const at = fits && !shards[home].leaving ? home : emptiest(staying, held);
    next[slot] = at;
    loads[at] += weight;
    held[home] -= weight;
    held[at] += weight;
  }
  const own = loadsOf(shards, owner, (slot) => (next[slot] === NO_OWNER ? weightOf(slot) : 0));
  assignFreeSlots(owner, next, capacitiesOf(shards, loads, own), weightOf);
  return next;
}

function emptiest(staying: readonly number[], loads: readonly number[]): number {
  return staying.reduce((least, at) => (loads[at] < loads[least] ? at : least));
}

/** Returns the load of each shard for the given owners. */
function loadsOf(
  shards: readonly Owner[],
  owner: Int16Array,
  weightOf: (slot: number) => number,
): number[] {
  const loads = shards.map(() => 0);
  for (const [slot, at] of owner.entries()) if (at !== NO_OWNER) loads[at] += weightOf(slot);
  return loads;
}

/**
 * Returns the weight of small slots that each shard should get, so that all reach the same level. A shard that is only
 * slightly above that level keeps its slots.
 *
 * @param loads each shard's weight of large slots.
 * @param own each shard's current weight of small slots.
 */
function capacitiesOf(
  shards: readonly Owner[],
  loads: readonly number[],
  own: readonly number[],
): number[] {
  const capacity = shards.map(() => 0);
  let open = [...shards.keys()].filter((at) => !shards[at].leaving);
  let left = own.reduce((sum, weight) => sum + weight, 0);
  const first = levelOf(open, loads, left);
  for (;;) {
    const level = levelOf(open, loads, left);
    const isSettled = (at: number): boolean => {
      const load = loads[at] + own[at];
      return load >= level && load <= first * TOLERANCE;
    };
    const settled = open.filter(isSettled);
    if (settled.length === 0 || settled.length === open.length) {
      for (const at of open) capacity[at] = Math.max(0, level - loads[at]);
      return capacity;
    }
    for (const at of settled) {
      capacity[at] = own[at];
      left -= own[at];
    }
    open = open.filter((at) => !settled.includes(at));
  }
}

/** Returns the level that the shards reach if `poured` is distributed to the least loaded first (water filling). */
function levelOf(open: readonly number[], loads: readonly number[], poured: number): number {
  const heights = open.map((at) => loads[at]).toSorted((one, other) => one - other);
  let sum = poured;
  for (const [count, height] of heights.entries()) {
    if (count > 0 && sum / count <= height) return sum / count;
    sum += height;
  }
  return sum / heights.length;
}
