/**
 * Scripted fault sequences for slot migration. Each is a short schedule that targets one rule and that random faults
 * would rarely produce. No other fault is injected meanwhile, and all members are running and connected at the end.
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
/** The timeout after which an expected event counts as never happening. */
const NEVER_MS = 30_000;

/**
 * Migrates `slots` back and forth while the target is slow to prepare. A key that expires during the decision must not
 * reappear, even if the target's clock is behind. WATCH must detect that a key migrated away and back.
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
 * Delays the target's `prepared` frame until about when the source gives up. Writes that wait for the decision must
 * resume only after it is made, however long that takes.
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
 * Checks that a deposed primary does not respond about a migration that it may not know. The target's primary is
 * partitioned from its shard and paused while a new primary imports the slots. The source's primary releases the slots
 * and crashes. Its successor has missed the target's failover, and sends the decision to the deposed primary.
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
  // The deposed primary reads its queued frames before it learns that it is no longer the leader.
  world.runUntil(endMs + 100);
  moments.disarm();
  network.heal();
  for (const heir of heirs) heir.hearsGossip = true;
  if (first.member === null) source.start(first);
}

/**
 * Checks that a slot migrates to one shard at a time. The source gets a second target while the first target has all
 * keys.
 */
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
 * Checks that a slot is imported by one migration at a time. The source's primary crashes when the target has all keys.
 * The next primary offers the slot again before the target learns that the first migration was aborted.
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

/**
 * Drains and removes the last shard. Then adds a shard, named as the operator would name it, and migrates `slot` to it.
 */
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
