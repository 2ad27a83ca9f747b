/**
 * Replaces volumes that are smaller than the spec requires if their StorageClass cannot expand them. One volume in the
 * cluster is replaced at a time, and only while the other members are healthy; shards without slots are not waited for.
 *
 * The PersistentVolumeClaim is labeled as retired, which makes the operator create a new one. The rollout restarts the
 * member on it (rollout/rollout.ts), and the member rejoins as after any disk loss. The old claim is not deleted before
 * the member on the new disk is a voter. A rebuild that an administrator requests (rollout/requested-operations.ts)
 * and a move to another zone (scheduling/zone-move.ts) use the same steps. Pure.
 */
import { ANNOTATIONS, LABELS } from '#api/names.ts';
import { parseQuantity } from '#api/schema/quantity.ts';
import type { KubeObject } from '#kube/object.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import {
  capacityOf,
  claimOf,
  isHealthy,
} from '#operator/controllers/memorycluster/cluster-view.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import { MIN_VOTERS } from '#operator/controllers/memorycluster/membership/membership.ts';
import { canSpare } from '#operator/controllers/memorycluster/membership/removable.ts';
import { volumeSizeOf } from '#operator/controllers/memorycluster/objects.ts';
import type { ApplyError } from '#operator/controllers/memorycluster/observed.ts';
import { areHealthy } from '#operator/controllers/memorycluster/rollout/exclusion.ts';
import type { OperationsPlan } from '#operator/controllers/memorycluster/rollout/requested-operations.ts';
import type { RolloutPlan } from '#operator/controllers/memorycluster/rollout/rollout-plan.ts';
import type { EventInput } from '#control/status/event.ts';
import type { Member } from '#control/topology/members.ts';
import { nextRolloutStep } from '#control/topology/rollout.ts';
import { isReshaping } from '#control/topology/shard.ts';
import type { ShardView } from '#control/topology/shard.ts';
import { allClaimsOf, clusterIdOf, keepsClaims } from './claims.ts';

/** Part of the API server's error message. A new claim would not fix a rejection by a quota or a webhook. */
const CANNOT_EXPAND = 'must support resize';
/**
 * Either annotation marks a dynamically provisioned volume; a manually created one may have no replacement. A claim
 * lacks the first if its provisioner acted on the second before the volume controller did.
 */
const PROVISIONED = [
  'volume.kubernetes.io/storage-provisioner',
  'volume.kubernetes.io/selected-node',
];
const OUTGROWN = 'outgrown';
const REBUILT = 'rebuilt';

interface Volume {
  readonly member: Member;
  readonly claim: KubeObject;
}

interface VolumePlan {
  readonly actions: readonly Action[];
  readonly events: readonly EventInput[];
}

const NOTHING: VolumePlan = { actions: [], events: [] };

/** Returns the volumes that still have to be replaced. */
export function outgrownVolumes(view: ClusterView): readonly Volume[] {
  const { observed, claimGenerations } = view;
  const refusals = observed.applyErrors.filter(({ message }) => message.includes(CANNOT_EXPAND));
  const refused = new Set(refusals.map(({ object }) => observed.live.get(object)));
  const staying = view.members.filter(({ leaving = false }) => !leaving);
  const shards = [...Map.groupBy(staying, ({ shard }) => shard).values()];
  const spared = shards.filter(({ length }) => length >= MIN_VOTERS).flat();
  return spared.flatMap((member) => {
    const claim = claimOf(observed, member, claimGenerations.get(member.name) ?? 1);
    if (claim === undefined || !refused.has(claim)) return [];
    if (!PROVISIONED.some((name) => claim.metadata.annotations?.[name] !== undefined)) return [];
    const [bytes = Infinity] = capacityOf(claim);
    return bytes < (parseQuantity(volumeSizeOf(view, member)) ?? 0) ? [{ member, claim }] : [];
  });
}

/** Returns the apply errors that an administrator must fix. Excludes claims that are being replaced. */
export function unresolvedApplyErrors(view: ClusterView): readonly ApplyError[] {
  const { applyErrors, live } = view.observed;
  const replaced = new Set(outgrownVolumes(view).map(({ claim }) => claim));
  return applyErrors.filter(({ object, message }) => {
    const claim = live.get(object);
    if (claim === undefined || !message.includes(CANNOT_EXPAND)) return true;
    return !replaced.has(claim) && !wasReplaced(claim);
  });
}

export function planVolumes(
  view: ClusterView,
  rollout: RolloutPlan,
  { rebuild }: OperationsPlan,
): VolumePlan {
  if (rebuild !== undefined) return planRebuild(view, rollout, rebuild);
  const { holdsBack, stranded } = rollout;
  const due = holdsBack ? [] : outgrownVolumes(view);
  const outgrown = due.filter(({ member }) => !stranded.has(member.shard));
  // In a stranded shard, the member on the new claim may not be a voter yet.
  const removed = stranded.size === 0 ? removals(view) : [];
  const move = planMove(rollout);
  if (outgrown.length + removed.length + move.actions.length === 0 || !isStable(view, rollout))
    return NOTHING;
  const next = nextOf(view, outgrown);
  if (next === undefined) return { ...move, actions: [...removed, ...move.actions] };
  const { name, uid = '' } = next.claim.metadata;
  const note = `claim ${name} cannot be expanded, so ${next.member.name} gets a new volume of ${volumeSizeOf(view, next.member)}`;
  return {
    actions: [
      ...removed,
      { type: 'mark-retired', kind: 'PersistentVolumeClaim', name, uid, state: OUTGROWN },
    ],
    events: [{ type: 'Normal', reason: 'VolumeOutgrown', action: 'Replace', note, occasion: uid }],
  };
}

/**
 * A cluster with an unhealthy member never becomes stable, so that member is rebuilt as soon as the others are a
 * majority.
 */
function planRebuild(
  view: ClusterView,
  rollout: RolloutPlan,
  { member, claim }: Volume,
): VolumePlan {
  const waits = isHealthy(view.observed.members.get(member.name)) && !isStable(view, rollout);
  if (waits || view.context.spec.suspend || !canSpare(view, member)) return NOTHING;
  const { name, uid = '' } = claim.metadata;
  const note = `rebuilding ${member.name} as requested: claim ${name} is replaced with a new volume`;
  return {
    actions: [{ type: 'mark-retired', kind: 'PersistentVolumeClaim', name, uid, state: REBUILT }],
    events: [
      { type: 'Normal', reason: 'RebuildingMember', action: 'Replace', note, occasion: uid },
    ],
  };
}

function planMove({ scheduling: { zoneMove } }: RolloutPlan): VolumePlan {
  if (zoneMove === null || zoneMove.zone === '') return NOTHING;
  const { member, claim, zone } = zoneMove;
  const { name, uid = '' } = claim.metadata;
  const annotations = { [ANNOTATIONS.nextZone]: zone };
  const note = `moving ${member} to ${zone} to spread its shard: claim ${name} is replaced with a new volume`;
  return {
    actions: [
      {
        type: 'mark-retired',
        kind: 'PersistentVolumeClaim',
        name,
        uid,
        state: REBUILT,
        annotations,
      },
    ],
    events: [{ type: 'Normal', reason: 'MovingMember', action: 'Replace', note, occasion: uid }],
  };
}

/** Returns the next volume to replace, in rollout order. */
function nextOf({ observed }: ClusterView, outgrown: readonly Volume[]): Volume | undefined {
  const next = nextRolloutStep(
    outgrown.map(({ member: { name, shard } }) => {
      const role = observed.members.get(name)?.status?.role ?? 'unformed';
      return { name, shard, role, healthy: true, current: false };
    }),
  );
  return outgrown.find(({ member }) => next.step === 'restart' && member.name === next.member);
}

/**
 * Returns true if every member runs on its newest claim, votes and has caught up. Slots may be migrating, because the
 * restart pauses that.
 */
function isStable(view: ClusterView, { outdated, stranded }: RolloutPlan): boolean {
  const isDue = ({ name, shard }: Member) => !stranded.has(shard) && outdated.includes(name);
  if (view.context.spec.suspend || view.members.some(isDue)) return false;
  const areFullyReplicated = view.shards.every(
    (shard) => stranded.has(shard.name) || isFullyReplicated(shard),
  );
  return areFullyReplicated && areHealthy(view, stranded);
}

function isFullyReplicated(shard: ShardView): boolean {
  const { primary, membership, members } = shard;
  if (primary === undefined || membership?.step !== 'settled' || isReshaping(shard)) return false;
  const { followers } = primary.status;
  return followers.filter(({ caughtUp }) => caughtUp).length === members.length - 1;
}

/** Deletes the replaced claims, unless the cluster keeps them. */
function removals({ observed, context, clusterId }: ClusterView): readonly Action[] {
  if (keepsClaims(context.spec)) return [];
  return allClaimsOf(observed).flatMap((claim): readonly Action[] => {
    const { name, uid = '', deletionTimestamp } = claim.metadata;
    if (!wasReplaced(claim) || clusterIdOf(claim) !== clusterId) return [];
    if (deletionTimestamp !== undefined) return [];
    return [{ type: 'remove-object', kind: 'PersistentVolumeClaim', name, uid }];
  });
}

function wasReplaced({ metadata }: KubeObject): boolean {
  return [OUTGROWN, REBUILT].includes(metadata.labels?.[LABELS.retired] ?? '');
}
