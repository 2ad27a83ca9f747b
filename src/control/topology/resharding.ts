/**
 * Plans resharding: computes the slots that each shard's primary must migrate, from the ownership in the shards' logs.
 * Every reconcile recomputes the plan. The primaries run the migrations, so the caller may crash at any time. The
 * functions are pure.
 */
import type { MemberStatus, MigrationGoal, MigrationStatus } from '#protocol/admin/wire.ts';
import { parseSlotRange, SLOT_COUNT } from '#base/slot.ts';
import {
  balance,
  countSlots,
  type SlotTransfer,
  type Owner,
  slotsToMigrate,
} from './assignment/balance.ts';
import { isNearlyFull, roomBytesOf, totalBytes, usableBytes } from './capacity.ts';
import { checkScaleIn } from './assignment/scale-in.ts';
import type { ShardView } from './shard.ts';
import {
  type SlotAssignment,
  divide,
  nextSurvey,
  transfersTowards,
  isFor,
} from './assignment/slot-assignment.ts';
import type { SlotRange } from './slots.ts';

export type MigratingShard = Pick<ShardView, 'name' | 'members' | 'primary' | 'serves' | 'leaving'>;

export interface Resharding {
  /** The complete migration goal to send to each shard's primary, by shard name. */
  readonly goals: ReadonlyMap<string, readonly MigrationGoal[]>;
  /** The number of slots that still have to migrate; null if it is currently unknown. */
  readonly slotsToGo: number | null;
  /** Leaving shards that are empty. */
  readonly empty: readonly string[];
  /** A message about what resharding waits for or what failed; '' if nothing blocks it. */
  readonly blocker: string;
  /**
   * Set if a new slot assignment must be computed by `divide`, from the slot sizes. The caller must store the result
   * and pass it in before any slot migrates.
   */
  readonly toDivide?: readonly Owner[];
  /** Set if the caller must replace an obsolete assignment with this one, which keeps all slots in place. */
  readonly toStore?: SlotAssignment;
  /** Set if no slots migrate because a remaining shard would be too full. `blocker` has the sizes. */
  readonly isRefused?: true;
}

const SETTLED: Resharding = { goals: new Map(), slotsToGo: 0, empty: [], blocker: '' };

/**
 * Returns the slot owners according to the shards' logs, or null while any shard has no primary. A slice that its
 * source has released but its target does not own yet counts as the target's.
 */
export function ownersOf(shards: readonly MigratingShard[]): readonly Owner[] | null {
  const owners = new Map<string, { readonly leaving: boolean; readonly slots: SlotRange[] }>();
  const owned = new Uint8Array(SLOT_COUNT);
  for (const { name, primary, leaving } of shards) {
    if (primary === undefined) return null;
    const slots = primary.status.slots.map(parseSlotRange);
    owners.set(name, { leaving, slots });
    for (const [first, last] of slots) owned.fill(1, first, last + 1);
  }
  for (const { primary } of shards) {
    const moving = primary?.status.moves?.moving ?? null;
    if (moving === null) continue;
    const [first, last] = moving.slots;
    if (owned.subarray(first, last + 1).includes(1)) continue;
    owners.get(moving.to)?.slots.push(moving.slots);
    owned.fill(1, first, last + 1);
  }
  return [...owners].map(([name, { leaving, slots }]) => ({ name, leaving, slots }));
}

/** True if the shards that have a primary own all slots. */
export function hasAllSlots(shards: readonly MigratingShard[]): boolean {
  const owners = ownersOf(shards.filter(({ primary }) => primary !== undefined)) ?? [];
  return countSlots(owners.flatMap(({ slots }) => slots)) === SLOT_COUNT;
}

/**
 * Returns the slots that have permanently lost their owner: they are unowned both now and in the earlier status
 * `before`. A slice in transit may appear unowned once, but not both times. Returns null if this is currently unknown.
 */
export function unownedSlots(
  shards: readonly MigratingShard[],
  before: readonly { readonly name: string; readonly slots: readonly string[] }[],
): readonly SlotRange[] | null {
  const owners = ownersOf(shards);
  if (owners === null) return null;
  if (freeSlots(owners).length === 0) return [];
  // After its source releases a slice, only the target reports it, as an import.
  if (shards.some(({ primary }) => isMigrating(primary?.status.moves))) return null;
  const known = new Set(shards.map(({ name }) => name));
  const past = before
    .filter(({ name }) => known.has(name))
    .map(({ name, slots }) => ({ name, slots: slots.map(parseSlotRange), leaving: false }));
  if (past.length === 0) return null;
  return freeSlots([...owners, ...past]);
}

/** The slot ownership that earlier reconciles observed. */
export interface PastOwnership {
  /** The last known slots of each shard. They apply to shards that have no primary now. */
  readonly owners: readonly { readonly name: string; readonly slots: readonly string[] }[];
  /** True if these shards have owned all slots. Otherwise a whole shard may be missing, as after an adoption. */
  readonly wasWhole: boolean;
}

/**
 * Returns the slots of a shard whose log may have missed migrations: all slots that no other shard owns. If another
 * shard may be missing, or its slots are unknown, it starts from the slots that this shard was reported to own instead.
 * @param had the shard's slots according to its log or an earlier reconcile.
 */
export function slotsLeftFor(
  shard: string,
  had: readonly string[],
  shards: readonly Pick<ShardView, 'name' | 'primary' | 'record'>[],
  { owners: before, wasWhole }: PastOwnership,
): { readonly slots: readonly SlotRange[] } | { readonly waitsFor: string } {
  const others = shards.filter(({ name }) => name !== shard);
  // Slots that another shard released but this one never committed also belong to this shard.
  const areKnown =
    wasWhole && others.every(({ record, primary }) => record !== undefined && primary);
  const left = new Uint8Array(SLOT_COUNT).fill(areKnown ? 1 : 0);
  for (const [first, last] of had.map(parseSlotRange)) left.fill(1, first, last + 1);
  for (const { name, primary, record } of others) {
    if (record === undefined) continue;
    // A running migration ends by itself. Until then, its slots may have no owner.
    if ((primary?.status.moves?.moving ?? null) !== null) {
      return { waitsFor: `shard ${name} to finish its slot migration` };
    }
    const slots = primary?.status.slots ?? before.find((known) => known.name === name)?.slots;
    if (slots === undefined) return { waitsFor: `shard ${name} to report its slots` };
    for (const [first, last] of slots.map(parseSlotRange)) left.fill(0, first, last + 1);
  }
  return { slots: rangesOf(left, 1) };
}

function freeSlots(owners: readonly Owner[]): readonly SlotRange[] {
  const owned = new Uint8Array(SLOT_COUNT);
  for (const [first, last] of owners.flatMap(({ slots }) => slots)) owned.fill(1, first, last + 1);
  return rangesOf(owned, 0);
}

/** Returns the ranges of slots whose entry in `marks` equals `mark`. */
function rangesOf(marks: Uint8Array, mark: 0 | 1): readonly SlotRange[] {
  const ranges: SlotRange[] = [];
  for (let first = marks.indexOf(mark); first !== -1;) {
    const next = marks.indexOf(1 - mark, first);
    const end = next === -1 ? SLOT_COUNT : next;
    ranges.push([first, end - 1]);
    first = next === -1 ? -1 : marks.indexOf(mark, next);
  }
  return ranges;
}

/**
 * Computes the migration goals of all shards.
 * @param revision the current settings revision. A shard with older settings gets no slots, because it could grant
 *   revoked permissions.
 * @param pause the reason why no slots may migrate now; '' if they may.
 * @param division the stored slot assignment; null if there is none yet.
 */
export function planResharding(
  shards: readonly MigratingShard[],
  revision: number,
  pause = '',
  division: SlotAssignment | null = null,
): Resharding {
  const owners = ownersOf(shards) ?? [];
  const isKnown = countSlots(owners.flatMap(({ slots }) => slots)) === SLOT_COUNT;
  const isDecided = division !== null && isFor(division, owners);
  const towards = isDecided ? transfersTowards(owners, division) : balance(owners);
  const transfers = isKnown ? towards : new Map<string, readonly SlotTransfer[]>();
  const slotsToGo = isKnown ? slotsToMigrate(transfers) : null;
  const hasGoal = ({ primary }: MigratingShard): boolean =>
    (primary?.status.moves?.slotsToGo ?? 0) > 0;
  const clearedGoals = shards.filter(hasGoal).map(({ name }) => [name, []] as const);
  if (pause !== '') {
    return {
      ...SETTLED,
      goals: new Map(clearedGoals),
      slotsToGo,
      blocker: slotsToGo === 0 ? '' : pause,
    };
  }
  if (slotsToGo === null) return { ...SETTLED, slotsToGo };
  const isLeaving = shards.some(({ leaving }) => leaving);
  if (!shards.every((shard) => isReady(shard, revision))) return { ...SETTLED, slotsToGo };
  const held = { ...SETTLED, goals: new Map(clearedGoals), slotsToGo };
  const primaries = new Map(
    shards.flatMap(({ name, primary }) => (primary ? [[name, primary.status] as const] : [])),
  );
  const fills = [...primaries.values()];
  const roomBytes = roomBytesOf(fills);
  const toDivide = owners.map((owner) => ({ ...owner, roomBytes }));
  const isWeighed = division !== null || totalBytes(fills) > LITTLE_BYTES;
  if (!isDecided && isWeighed && slotsToGo > 0) return { ...held, toDivide };
  // The assignment of a reverted scale-in would apply to the next one, although the data changes in between.
  if (!isDecided && division !== null && !isLeaving) {
    const unmeasured = { survey: nextSurvey(division), bytes: null, memoryBytes: 0 };
    return { ...held, toStore: divide(owners, unmeasured) };
  }
  if (isLeaving && slotsToGo > 0 && division?.sizes !== undefined) {
    const isRunning = clearedGoals.length > 0;
    const { blocker, isOutdated } = checkScaleIn(primaries, transfers, division.sizes, isRunning);
    if (isOutdated) return { ...held, blocker, toDivide };
    if (blocker !== '') return { ...held, blocker, isRefused: true };
  }
  if (!isLeaving && division !== null && isOutgrown(division, primaries, transfers))
    return { ...held, toDivide };
  // An empty goal cancels an earlier one that is now obsolete.
  const goals = new Map<string, readonly MigrationGoal[]>(clearedGoals);
  for (const [name, targets] of transfers)
    goals.set(name, isLeaving ? targets.map((one) => ({ ...one, isScaleIn: true })) : targets);
  const empty = shards.filter((shard) => shard.leaving && isEmpty(shard)).map(({ name }) => name);
  const [failure] = shards.flatMap(({ name, primary }) => {
    const last = primary?.status.moves?.lastFailure ?? null;
    const isOver = last === null || last.agoMs > REPORT_FAILURE_MS || !transfers.has(name);
    return isOver ? [] : [`shard ${name} is retrying its slot migration: ${last.reason}`];
  });
  return { goals, slotsToGo, empty, blocker: failure ?? '' };
}

/** Up to this much data, equal slot counts are as good as any other assignment. */
const LITTLE_BYTES = 16 * 2 ** 20;

/** A scale-out measures again after the data has grown by this share of one shard's memory. */
const OUTGROWN_SHARE = 0.1;

/** A failed migration is reported for this long. */
const REPORT_FAILURE_MS = 60_000;

/**
 * True if a scale-out sends slots to a nearly full shard while another has room, because the data has grown since it was
 * measured. Search indexes that were incomplete then can multiply its size.
 */
function isOutgrown(
  { sizes }: SlotAssignment,
  primaries: ReadonlyMap<string, MemberStatus>,
  transfers: ReadonlyMap<string, readonly SlotTransfer[]>,
): boolean {
  const fills = [...primaries.values()];
  // The memory usage counts the keys of a running slice twice.
  if (sizes === undefined || fills.some(({ moves }) => isMigrating(moves))) return false;
  const targets = [...transfers.values()].flat().flatMap(({ shard }) => primaries.get(shard) ?? []);
  return (
    targets.some(isNearlyFull) &&
    !fills.every(isNearlyFull) &&
    totalBytes(fills) - sizes.memoryBytes > usableBytes(fills) * OUTGROWN_SHARE
  );
}

/** No slots migrate while a shard is unavailable, because its share would go to the other shards. */
function isReady({ serves, primary }: MigratingShard, revision: number): boolean {
  return serves && (primary?.status.settingsRevision ?? 0) >= revision;
}

function isEmpty({ primary }: MigratingShard): boolean {
  const { slots = null, moves = null } = primary?.status ?? {};
  return slots?.length === 0 && moves !== null && !isMigrating(moves);
}

function isMigrating(moves: MigrationStatus | null = null): boolean {
  return moves !== null && (moves.moving !== null || moves.importing > 0);
}
