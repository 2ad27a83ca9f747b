/** Runs one seed: creates a cluster, injects overlapping faults, reverts them, and waits for a quiet, whole cluster. */
import { Prng } from '#base/prng.ts';
import { listAt, stringAt } from '#kube/object.ts';
import { Access } from './access.ts';
import { Administrator } from './administrator.ts';
import { difference } from './convergence.ts';
import { data, INITIAL_SLOT_BYTES } from './database/member.ts';
import { Faults } from './faults.ts';
import { Growth } from './growth.ts';
import { conditionOf } from './kubernetes/pods.ts';
import { CLAIM, isDeleted } from './kubernetes/store.ts';
import { chance, platform } from './platform/platform.ts';
import { RETIRED, Rules } from './rules.ts';
import { features } from './spec-changes.ts';
import { diskOf } from './truth.ts';
import { World } from './world.ts';

const IDLE_MS = 80_000;
const LONGEST_RETRY_MS = 300_000;
/** Longer than the operator's longest retry delay and a CA rotation's overlap. */
const PATIENCE_MS = 900_000;

export async function runSeed(seed: number, isAutoscaled: boolean): Promise<World> {
  Object.assign(platform, { elapsedMs: 0, random: new Prng(seed) });
  data.slotBytes = INITIAL_SLOT_BYTES;
  const world = new World();
  const growth = isAutoscaled ? new Growth(world) : null;
  const administrator = new Administrator(world, isAutoscaled);
  const access = features.has('users') ? new Access(world, administrator) : null;
  const rules = new Rules(world, administrator.seed, access);
  const faults = new Faults(world, administrator, rules, access);
  const wait = async (most: number) => {
    for (let ticks = platform.random.below(most + 1); ticks > 0; ticks--) await world.tick();
  };
  if (chance(0.15)) await wait(8);
  else await world.settle(IDLE_MS, () => conditionOf(world.cluster, 'Ready')?.status === 'True');
  for (let left = 3 + platform.random.below(7); left > 0 && world.violations.size === 0; left--) {
    if (growth !== null && (left === 1 || chance(0.4))) growth.grow();
    faults.inject();
    if (chance(0.8)) await wait(chance(0.5) ? 1 : 8);
    else if ((await world.settle(IDLE_MS)) && world.violations.size === 0) {
      rules.checkIdle();
      access?.checkIdle();
    }
  }
  access?.repair();
  if (world.violations.size === 0) await converge(world, administrator);
  if (world.violations.size === 0) access?.checkIdle();
  if (world.violations.size > 0) logState(world);
  world.crash(0);
  return world;
}

async function converge(world: World, administrator: Administrator): Promise<void> {
  world.log('revert all mistakes');
  // After refused writes, the operator may be silent only because it waits to retry.
  const idleMs = world.api.refusals.size > 0 ? LONGEST_RETRY_MS + IDLE_MS : IDLE_MS;
  world.api.refusals.clear();
  world.ambush = null;
  const isDone = () => {
    administrator.repair();
    return difference(world) === null;
  };
  // A cached Secret or a stale cache can hide a fault at first, so the repair may need several passes.
  for (let pass = 0; pass < 4 && (pass === 0 || difference(world) !== null); pass++) {
    await world.settle(PATIENCE_MS, isDone);
    if (difference(world) !== null) break;
    await world.settle(idleMs);
  }
  const found = difference(world);
  if (world.violations.size > 0) return;
  if (found !== null) {
    const { reason = 'no condition' } =
      conditionOf(world.cluster, 'Stalled') ?? conditionOf(world.cluster, 'Reconciling') ?? {};
    world.violate(found[0], `${found[1]} (${reason})`);
    return;
  }
  world.writes.length = 0;
  await world.tick(30_000);
  const hasFigures = 'pointInTimeRecovery' in administrator.good;
  const write = world.writes.find((one) => !(hasFigures && one.endsWith('/status')));
  if (write !== undefined) world.violate('O7', `a quiet cluster causes ${write}`);
}

function logState(world: World): void {
  const { store, kubelet, cluster } = world;
  for (const one of listAt(cluster, 'status', 'conditions')) {
    const [type, status, reason, message] = ['type', 'status', 'reason', 'message'].map((field) =>
      stringAt(one, field),
    );
    world.log(`condition ${type}=${status} ${reason}: ${message}`);
  }
  for (const { record, log, leader } of kubelet.shards)
    world.log(
      `shard ${record.shard}: slots ${log.slots.join(' ')}, voters ${log.voters.join()}, leader ${leader?.member}, retired ${log.retired}`,
    );
  for (const claim of store.list(CLAIM)) {
    const { name, labels } = claim.metadata;
    const disk = diskOf(world, claim);
    const facts = [
      disk?.memberId,
      disk?.isOpen && 'running',
      labels?.[RETIRED] && 'retired',
      isDeleted(claim) && 'terminating',
    ];
    world.log(`claim ${name}: ${facts.filter(Boolean).join(', ')}`);
  }
}
