/**
 * Faults in a certain order while slots move: short schedules that single faults would seldom make, each aimed at one
 * rule. Nothing else fails meanwhile, and everybody runs and hears the others at the end.
 */
import { invariant } from '#base/invariant.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import type { BootstrapRecord } from '#admin-client/wire.ts';
import { planShards } from '#operator/topology/shards.ts';
import type { SimCluster } from '../parts/cluster.ts';
import type { SimMember } from '../parts/member.ts';
import type { MovingMoments } from './moments.ts';
import type { SimShard } from '../parts/shard.ts';

const STANDS_MS = 2500;
/** Writes are held back for 2 s at most. */
const LATE_MS = [1950, 2200] as const;
const PATIENCE_MS = 1000;
/** What has not happened by then never does. */
const NEVER_MS = 30_000;

/**
 * A key whose time ends while it is decided who has it does not come back, though the clock of the target may be late;
 * and who watches a key hears that it was elsewhere: `slots` go to and fro, and the target takes its time.
 */
export function decideSlowly(
  { shards: [one, other], world }: SimCluster,
  moments: MovingMoments,
  slots: readonly number[],
): void {
  const spans = slots.map((slot) => [slot, slot] as const);
  for (let round = 0; round < 4; round++) {
    const [from, to] = round % 2 === 0 ? [one, other] : [other, one];
    for (let left = slots.length; left > 0; left--) {
      moments.arm('prepare', (_from, { shard, place }) => {
        shard.pause(place, world.between(5, 60));
      });
    }
    from.primary?.member?.slotMoves.moves.setGoal([{ shard: to.name, slots: spans }]);
    world.runUntil(world.nowMs + 300);
    moments.disarm();
  }
}

/**
 * Writes that wait for a verdict go on only when there is one, however long it takes: the target has all keys, and the
 * source hears of it about when it gives up.
 */
export function answerLate(
  { shards: [source, target], network, world }: SimCluster,
  moments: MovingMoments,
  slots: readonly number[],
): void {
  moments.arm('prepare', (from, to) => network.slow(to.place.id, from.place.id, LATE_MS));
  const spans = slots.map((slot) => [slot, slot] as const);
  source.primary?.member?.slotMoves.moves.setGoal([{ shard: target.name, slots: spans }]);
  world.runUntil(world.nowMs + 2400);
  moments.disarm();
  network.heal();
}

/**
 * Who does not lead any more may not know of a move, and says nothing about it. The primary of the target is cut off
 * from its shard and stands still while another one takes the slots. The source has released them when its primary
 * ends, and the next one has not heard of all this: it tells the wrong one.
 */
export function tellTheWrongOne(
  { shards: [source, target], network, world }: SimCluster,
  moments: MovingMoments,
): void {
  const { primary: outdated } = target;
  const { primary: first } = source;
  if (outdated === undefined || first === undefined) return;
  const heirs = heirsOf(source, first);
  if (heirs.length === 0 || heirsOf(target, outdated).length === 0) return;
  const endMs = world.nowMs + STANDS_MS;
  for (const heir of heirs) heir.hearsGossip = false;
  network.isolate(
    outdated.id,
    target.members.map(({ id }) => id),
  );
  target.pause(outdated, STANDS_MS);
  const leads = (place: SimMember): boolean => place.member?.state === 'primary';
  const hasAnother = (): boolean => heirsOf(target, outdated).some(leads);
  if (world.runWhile(hasAnother, PATIENCE_MS)) {
    world.runUntil(world.nowMs + 50);
    moments.arm('prepared', (from, to) => network.cut(to.place.id, from.place.id));
    moments.arm('verdict', ({ place }) => source.crash(place, false));
    const [[slot] = [0]] = first.member?.ownership.spans ?? [];
    const goal = [{ shard: target.name, slots: [[slot, slot + 99]] as const }];
    first.member?.slotMoves.moves.setGoal(goal);
  }
  // it reads what was sent to it before it finds out that it does not lead
  world.runUntil(endMs + 100);
  moments.disarm();
  network.heal();
  for (const heir of heirs) heir.hearsGossip = true;
  if (first.member === null) source.start(first);
}

/** A slot goes to one shard at a time: the source is told of another target while the first one has all its keys. */
export function giveTwice(
  { shards, world }: SimCluster,
  moments: MovingMoments,
  slot: number,
): void {
  const source = shards.find((shard) => owns(shard, slot));
  if (source === undefined) return;
  const [one, other = one] = shards.filter((shard) => shard !== source);
  moments.lose('prepared');
  for (const target of [one, other]) {
    give(source, target, slot, slot);
    world.runUntil(world.nowMs + 100);
  }
  moments.disarm();
  world.runUntil(world.nowMs + 300);
}

/**
 * A slot comes by one move at a time: the primary of the source ends when the target has all keys, and the next one
 * offers the slot again before the target has heard that the first move is off.
 */
export function offerAgain(
  { shards, world }: SimCluster,
  moments: MovingMoments,
  slot: number,
): void {
  const source = shards.find((shard) => owns(shard, slot));
  if (source === undefined) return;
  const [target] = shards.filter((shard) => shard !== source);
  moments.lose('verdict');
  moments.arm('prepare', ({ place }) => {
    source.crash(place, false);
    source.start(place);
  });
  world.runWhile(() => {
    give(source, target, slot, slot);
    return false;
  }, PATIENCE_MS);
  moments.disarm();
}

/** The last shard is emptied and taken away. One that comes after it, named as the operator does, is given `slot`. */
export function shrinkAndGrow(cluster: SimCluster, slot: number): void {
  const { shards, world } = cluster;
  const [heir] = shards;
  const leaving = shards[shards.length - 1];
  const hasRetired = world.runWhile(() => {
    give(leaving, heir, 0, SLOT_COUNT - 1);
    const { primary } = leaving;
    if (primary !== undefined) leaving.ask(primary, ({ slotMoves }) => void slotMoves.retire());
    return primary?.member?.ownership.retired === true;
  }, NEVER_MS);
  invariant(hasRetired, 'a shard gives all slots away, and retires');
  cluster.pass(100);
  const added = planShards(shards.length, {
    formed: shards.slice(0, -1).map(recordOf),
    retired: [recordOf(leaving)],
    retiring: new Set(),
    held: [],
    isAdopted: false,
  }).find((shard) => shard.added);
  invariant(added !== undefined, 'a shard is added');
  const newcomer = cluster.replace(leaving, added.name);
  const hasCome = world.runWhile(() => {
    for (const shard of shards) if (shard !== newcomer) give(shard, newcomer, slot, slot);
    return owns(newcomer, slot);
  }, NEVER_MS);
  invariant(hasCome, 'a new shard is given slots');
}

function recordOf({ name, options }: SimShard): BootstrapRecord {
  return {
    clusterId: 'c',
    shard: name,
    createdAt: '',
    voters: [],
    slots: options.part?.slots ?? [],
  };
}

function give(from: SimShard, to: SimShard, first: number, last: number): void {
  from.primary?.member?.slotMoves.moves.setGoal([{ shard: to.name, slots: [[first, last]] }]);
}

function owns({ primary }: SimShard, slot: number): boolean {
  return primary?.member?.ownership.owns(slot) === true;
}

function heirsOf({ members }: SimShard, primary: SimMember): SimMember[] {
  return members.filter((place) => place !== primary && place.kind === 'data');
}
