/**
 * How slots come to be where they should be: what each shard's primary is to give away, decided anew at each look from
 * what the shards' logs say. The primaries move the slots; who asks them may end at any moment. Pure.
 */
import { SLOT_COUNT } from '#base/slot.ts';
import type { MovesStatus } from '#admin-client/wire.ts';
import { balance, countSlots, type Gift, type Owner, slotsToMove } from './balance.ts';
import { type Division, giftsTowards, isFor } from './slot-assignment.ts';
import type { SeenMember, ShardView } from './shard.ts';
import { parseSlotRange, type SlotRange } from './slots.ts';

export type MovingShard = Pick<ShardView, 'name' | 'members' | 'primary' | 'serves' | 'leaving'>;

export interface Resharding {
  /** By shard, what its primary is to be told: all that it gives away. */
  readonly goals: ReadonlyMap<string, readonly Gift[]>;
  /** Slots that are not yet where they should be; null: not known now. */
  readonly slotsToGo: number | null;
  /** Shards that are empty and are to go. */
  readonly empty: readonly string[];
  /** What it waits for, or what went wrong, in words; '' when nothing is in the way. */
  readonly trouble: string;
  /**
   * Given when it has to be decided anew which shard is to have which slots: by `divide`, with what their keys take. It
   * is to be kept, and known here before slots move.
   */
  readonly toDivide?: readonly Owner[];
}

const SETTLED: Resharding = { goals: new Map(), slotsToGo: 0, empty: [], trouble: '' };

/**
 * Who owns what by the shards' logs; null while one of them has no primary that says so. A slice that its source has
 * let go and its target has not got yet counts as the target's.
 */
export function ownersOf(shards: readonly MovingShard[]): readonly Owner[] | null {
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

/**
 * Slots that are nobody's for good: now, and when the status was written of which `before` is. What is on its way
 * between two shards may be seen at neither, but not at both times. null: not known now.
 */
export function unownedSlots(
  shards: readonly MovingShard[],
  before: readonly { readonly name: string; readonly slots: readonly string[] }[],
): readonly SlotRange[] | null {
  const owners = ownersOf(shards);
  if (owners === null) return null;
  if (freeSlots(owners).length === 0) return [];
  // What its source has let go is told by the target alone, until it has it.
  if (shards.some(({ primary }) => isMoving(primary?.status.moves))) return null;
  const known = new Set(shards.map(({ name }) => name));
  const past = before
    .filter(({ name }) => known.has(name))
    .map(({ name, slots }) => ({ name, slots: slots.map(parseSlotRange), leaving: false }));
  if (past.length === 0) return null;
  return freeSlots([...owners, ...past]);
}

/**
 * What a shard owns whose log may not know what has come or gone: all slots that no other has, or where that is not
 * known of each of them, those that it had by anybody's word.
 * @param had by its log, or at an earlier look
 * @param before who owned what at an earlier look: that counts for others that have no primary either
 */
export function slotsLeftFor(
  shard: string,
  had: readonly string[],
  shards: readonly Pick<ShardView, 'name' | 'primary' | 'record'>[],
  before: readonly { readonly name: string; readonly slots: readonly string[] }[],
): { readonly slots: readonly SlotRange[] } | { readonly waitsFor: string } {
  const others = shards.filter(({ name }) => name !== shard);
  // what one of them has let go and this one never got is this one's, too
  const areKnown = others.every(({ record, primary }) => record !== undefined && primary);
  const left = new Uint8Array(SLOT_COUNT).fill(areKnown ? 1 : 0);
  for (const [first, last] of had.map(parseSlotRange)) left.fill(1, first, last + 1);
  for (const { name, primary, record } of others) {
    if (record === undefined) continue;
    // a move that is not over ends by itself; until then nobody may own its slots
    if ((primary?.status.moves?.moving ?? null) !== null) {
      return { waitsFor: `shard ${name} to be done with slots that are on their way` };
    }
    const slots = primary?.status.slots ?? before.find((known) => known.name === name)?.slots;
    if (slots === undefined) return { waitsFor: `word of which slots shard ${name} owns` };
    for (const [first, last] of slots.map(parseSlotRange)) left.fill(0, first, last + 1);
  }
  return { slots: rangesOf(left, 1) };
}

function freeSlots(owners: readonly Owner[]): readonly SlotRange[] {
  const owned = new Uint8Array(SLOT_COUNT);
  for (const [first, last] of owners.flatMap(({ slots }) => slots)) owned.fill(1, first, last + 1);
  return rangesOf(owned, 0);
}

/** Where `marks`, one for each slot, are `mark`: 0 or 1. */
function rangesOf(marks: Uint8Array, mark: 0 | 1): readonly SlotRange[] {
  const ranges: SlotRange[] = [];
  for (let first = marks.indexOf(mark); first !== -1; ) {
    const next = marks.indexOf(1 - mark, first);
    const end = next === -1 ? SLOT_COUNT : next;
    ranges.push([first, end - 1]);
    first = next === -1 ? -1 : marks.indexOf(mark, next);
  }
  return ranges;
}

/**
 * @param revision of the settings: who has older ones is given no slots, or users could do there what they may not
 * @param pause why nothing may move now, in words; '' when it may
 * @param division what was decided last; null before the first time
 */
export function planResharding(
  shards: readonly MovingShard[],
  revision: number,
  pause = '',
  division: Division | null = null,
): Resharding {
  const owners = ownersOf(shards) ?? [];
  const isKnown = countSlots(owners.flatMap(({ slots }) => slots)) === SLOT_COUNT;
  const isDecided = division !== null && isFor(division, owners);
  const towards = isDecided ? giftsTowards(owners, division) : balance(owners);
  const gifts = isKnown ? towards : new Map<string, readonly Gift[]>();
  const slotsToGo = isKnown ? slotsToMove(gifts) : null;
  const isTold = ({ primary }: MovingShard): boolean => (primary?.status.moves?.slotsToGo ?? 0) > 0;
  const told = shards.filter(isTold).map(({ name }) => [name, []] as const);
  if (pause !== '') {
    return { ...SETTLED, goals: new Map(told), slotsToGo, trouble: slotsToGo === 0 ? '' : pause };
  }
  if (slotsToGo === null) return { ...SETTLED, slotsToGo };
  const isLeaving = shards.some(({ leaving }) => leaving);
  const fixed = slotsToGo === 0 && !isLeaving ? '' : whyFixed(shards);
  if (fixed !== '' || !shards.every((shard) => isReady(shard, revision))) {
    return { ...SETTLED, slotsToGo, trouble: fixed };
  }
  if (!isDecided && slotsToGo > 0 && (division !== null || hasMuch(shards))) {
    return { ...SETTLED, goals: new Map(told), slotsToGo, toDivide: owners };
  }
  // Who was told before to give away what he is to keep by now is told so.
  const goals = new Map<string, readonly Gift[]>([...told, ...gifts]);
  const empty = shards.filter((shard) => shard.leaving && isEmpty(shard)).map(({ name }) => name);
  const [failure] = shards.flatMap(({ name, primary }) => {
    const last = primary?.status.moves?.lastFailure ?? null;
    const isOver = last === null || last.agoMs > TOLD_MS || !gifts.has(name);
    return isOver ? [] : [`shard ${name} tries again: ${last.reason}`];
  });
  return { goals, slotsToGo, empty, trouble: failure ?? '' };
}

/** With less, as many slots for each are as good as any other division. */
const LITTLE_BYTES = 16 * 2 ** 20;

function hasMuch(shards: readonly MovingShard[]): boolean {
  return shards.reduce((sum, { primary }) => sum + bytesOf(primary), 0) > LITTLE_BYTES;
}

function bytesOf(primary: MovingShard['primary']): number {
  return primary?.status.memoryBytes ?? 0;
}

/** For so long it is told that a move has failed. */
const TOLD_MS = 60_000;

/** Why members cannot move slots; '' when they can. */
export function whyFixed(
  shards: readonly { readonly members: readonly Pick<SeenMember, 'name' | 'status'>[] }[],
): string {
  for (const { name, status } of shards.flatMap(({ members }) => members)) {
    if (status?.formed !== true || status.moves !== undefined) continue;
    return `${name} runs version ${status.version}, which cannot move slots`;
  }
  return '';
}

/** Nothing moves while a shard is missing: those that are there would be given what is its. */
function isReady({ serves, primary }: MovingShard, revision: number): boolean {
  return serves && (primary?.status.settingsRevision ?? 0) >= revision;
}

function isEmpty({ primary }: MovingShard): boolean {
  const { slots = null, moves = null } = primary?.status ?? {};
  return slots?.length === 0 && moves !== null && !isMoving(moves);
}

function isMoving(moves: MovesStatus | null = null): boolean {
  return moves !== null && (moves.moving !== null || moves.importing > 0);
}
