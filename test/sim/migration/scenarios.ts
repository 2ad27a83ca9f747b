/**
 * Scripted fault sequences for slot migration. Each is a short schedule that targets one rule and that random faults
 * would rarely produce. No other fault is injected meanwhile, and all members are running and connected at the end.
 */
import type { BootstrapRecord } from '#protocol/admin/wire.ts';
import { invariant } from '#base/invariant.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { planShards } from '#control/topology/shards.ts';
import type { SimCluster } from '../parts/cluster.ts';
import type { SimMember } from '../parts/member.ts';
import type { SimShard } from '../parts/shard.ts';
import type { MigrationTriggers } from './moments.ts';

const PAUSE_MS = 2500;
/** Writes are held back for 2 s at most. */
const LATE_MS = [1950, 2200] as const;
const TIMEOUT_MS = 1000;
/** The timeout after which an expected event counts as never happening. */
const NEVER_MS = 30_000;

/**
 * Migrates `slots` back and forth while the target is slow to prepare. A key that expires during the decision must not
 * reappear, even if the target's clock is behind. WATCH must detect that a key migrated away and back.
 */
export function decideSlowly(
  { shards: [one, other], world }: SimCluster,
  moments: MigrationTriggers,
  slots: readonly number[],
): void {
  const spans = slots.map((slot) => [slot, slot] as const);
  for (let round = 0; round < 4; round++) {
    const [from, to] = round % 2 === 0 ? [one, other] : [other, one];
    for (let left = slots.length; left > 0; left--) {
      moments.arm('prepare', (_from, { shard, node }) => {
        shard.pause(node, world.between(5, 60));
      });
    }
    from.primary?.member?.slotMigration.migrations.setGoal([{ shard: to.name, slots: spans }]);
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
  moments: MigrationTriggers,
  slots: readonly number[],
): void {
  moments.arm('prepare', (from, to) => network.slow(to.node.id, from.node.id, LATE_MS));
  const spans = slots.map((slot) => [slot, slot] as const);
  source.primary?.member?.slotMigration.migrations.setGoal([{ shard: target.name, slots: spans }]);
  world.runUntil(world.nowMs + 2400);
  moments.disarm();
  network.heal();
}

/**
 * Checks that a deposed primary does not respond about a migration that it may not know. The target's primary is
 * partitioned from its shard and paused while a new primary imports the slots. The source's primary releases the slots
 * and crashes. Its successor has missed the target's failover, and sends the decision to the deposed primary.
 */
export function notifyDeposedPrimary(
  { shards: [source, target], network, world }: SimCluster,
  moments: MigrationTriggers,
): void {
  const { primary: outdated } = target;
  const { primary: first } = source;
  if (outdated === undefined || first === undefined) return;
  const successors = successorsOf(source, first);
  if (successors.length === 0 || successorsOf(target, outdated).length === 0) return;
  const endMs = world.nowMs + PAUSE_MS;
  for (const successor of successors) successor.receivesGossip = false;
  network.isolate(
    outdated.id,
    target.members.map(({ id }) => id),
  );
  target.pause(outdated, PAUSE_MS);
  const leads = (node: SimMember): boolean => node.member?.state === 'primary';
  const hasAnother = (): boolean => successorsOf(target, outdated).some(leads);
  if (world.runUntilDone(hasAnother, TIMEOUT_MS)) {
    world.runUntil(world.nowMs + 50);
    moments.arm('prepared', (from, to) => network.cut(to.node.id, from.node.id));
    moments.arm('decision', ({ node }) => source.crash(node, false));
    const [[slot] = [0]] = first.member?.ownership.spans ?? [];
    const goal = [{ shard: target.name, slots: [[slot, slot + 99]] as const }];
    first.member?.slotMigration.migrations.setGoal(goal);
  }
  // The deposed primary reads its queued frames before it learns that it is no longer the leader.
  world.runUntil(endMs + 100);
  moments.disarm();
  network.heal();
  for (const successor of successors) successor.receivesGossip = true;
  if (first.member === null) source.start(first);
}

/**
 * Checks that a slot migrates to one shard at a time. The source gets a second target while the first target has all
 * keys.
 */
export function giveTwice(
  { shards, world }: SimCluster,
  moments: MigrationTriggers,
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
  moments: MigrationTriggers,
  slot: number,
): void {
  const source = shards.find((shard) => owns(shard, slot));
  if (source === undefined) return;
  const [target] = shards.filter((shard) => shard !== source);
  moments.lose('decision');
  moments.arm('prepare', ({ node }) => {
    source.crash(node, false);
    source.start(node);
  });
  world.runUntilDone(() => {
    give(source, target, slot, slot);
    return false;
  }, TIMEOUT_MS);
  moments.disarm();
}

/**
 * Drains and removes the last shard. Then adds a shard, named as the operator would name it, and migrates `slot` to it.
 */
export function shrinkAndGrow(cluster: SimCluster, slot: number): void {
  const { shards, world } = cluster;
  const [successor] = shards;
  const leaving = shards[shards.length - 1];
  const hasRetired = world.runUntilDone(() => {
    give(leaving, successor, 0, SLOT_COUNT - 1);
    const { primary } = leaving;
    if (primary !== undefined)
      leaving.ask(primary, ({ slotMigration }) => void slotMigration.retire());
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
  const hasCome = world.runUntilDone(() => {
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
  from.primary?.member?.slotMigration.migrations.setGoal([
    { shard: to.name, slots: [[first, last]] },
  ]);
}

function owns({ primary }: SimShard, slot: number): boolean {
  return primary?.member?.ownership.owns(slot) === true;
}

function successorsOf({ members }: SimShard, primary: SimMember): SimMember[] {
  return members.filter((node) => node !== primary && node.kind === 'data');
}
