/**
 * Derives the view of a cluster that plan() works from: the desired state, the members and the state of each shard. The
 * view is computed once per plan and read by all planning and status code. Pure.
 */
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { claimGeneration, claimName } from '#api/names.ts';
import { parseQuantity } from '#api/schema/quantity.ts';
import { truncatedList } from '#api/truncated-list.ts';
import { stringAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import type { ClusterContext } from '#control/resources/manifest.ts';
import {
  capacityBytesOf,
  logStorageSize,
  planMemory,
  planTieredMemory,
  smallestStorageBytes,
  tieredStorageBytes,
} from '#control/resources/memory.ts';
import type { MemoryPlan } from '#control/resources/memory.ts';
import { departedMembers } from '#control/safety/departed.ts';
import { type Evidence, whyUnsafe } from '#control/safety/gate.ts';
import { followingPause } from '#control/topology/following/inputs.ts';
import type { Member } from '#control/topology/members.ts';
import { planResharding } from '#control/topology/resharding.ts';
import type { Resharding } from '#control/topology/resharding.ts';
import type { ShardView } from '#control/topology/shard.ts';
import { type SlotOwnership, slotOwnership } from '#control/status/facts.ts';
import { accept } from './accept.ts';
import type { DesiredState } from './accept.ts';
import { type ArchiveWait, isWaiting, migrationPause, suspensionWait } from './archive/waits.ts';
import { planRestoration } from './backups/restore.ts';
import type { Restoration } from './backups/restoration.ts';
import { type ExternalAccess, externalAccess } from './external/addresses.ts';
import { planSeeding, type Seeding } from './following/seeding.ts';
import { whyUnreachableByClients } from './membership/addresses.ts';
import { memberListOf } from './membership/member-list.ts';
import { placeMembers } from './membership/placement.ts';
import type { ObservedMember, Observed } from './observed.ts';
import { knownClusterId } from './records/records.ts';
import { storedAssignment } from './resharding/slot-assignment.ts';
import { evidenceOf } from './safety/evidence.ts';
import { viewShards } from './shard-views.ts';
import { allClaimsOf, clusterIdOf, isRetired, isTerminating } from './storage/claims.ts';

export interface ClusterView extends SlotOwnership {
  readonly observed: Observed;
  readonly evidence: Evidence;
  readonly intent: DesiredState;
  readonly context: ClusterContext;
  /** '' until the peer CA exists and is annotated with this ID. */
  readonly clusterId: string;
  /** The ID that the peer CA should have; '' if a new ID is to be generated with the CA. */
  readonly wantedClusterId: string;
  /** All members except those that have left. */
  readonly members: readonly Member[];
  /** Members that have left but still have Kubernetes objects. */
  readonly departed: readonly Member[];
  readonly shards: readonly ShardView[];
  readonly resharding: Resharding;
  readonly zones: ReadonlyMap<string, string>;
  readonly claimGenerations: ReadonlyMap<string, number>;
  readonly memory: MemoryPlan;
  /** null if the cluster starts empty or is already restored. */
  readonly restoration: Restoration | null;
  /** null unless shards are still to be formed from `spec.follow`. */
  readonly seeding: Seeding | null;
  /** While a suspension waits for the archiver, `context.spec.suspend` is false. */
  readonly suspension: ArchiveWait | null;
  /** Why a requested suspension would lose data, or ''. It waits in the same way. */
  readonly unsafeSuspension: string;
  readonly logStorageSize: string;
  /** null if clients outside Kubernetes have no access. */
  readonly external: ExternalAccess | null;
}

/** @param now RFC 3339 */
export function viewCluster(observed: Observed, now: string): ClusterView | null {
  const { cluster, object, operator } = observed;
  if (!cluster.ok) return null;
  const written = cluster.value.spec;
  const evidence = evidenceOf(observed);
  const unsafeSuspension = written.suspend ? whyNotSuspended(evidence) : '';
  const suspension = unsafeSuspension === '' ? suspensionWait(observed, written, now) : null;
  const keepsRunning = unsafeSuspension !== '' || isWaiting(suspension);
  const intent = accept(observed, keepsRunning ? { ...written, suspend: false } : written);
  const { spec } = intent;
  const { name, namespace = '', uid = '' } = object.metadata;
  const context: ClusterContext = {
    name,
    namespace,
    uid,
    clusterDomain: operator.clusterDomain,
    spec,
    operatorNamespace: operator.namespace,
    userId: operator.userId,
  };
  const wantedClusterId = wantedId(observed, intent);
  const carried = observed.certificates.peerCa?.clusterId ?? '';
  const clusterId = carried === wantedClusterId ? carried : '';
  const planned = intent.shards;
  const memberList = memberListOf(observed, spec, planned);
  const claimGenerations = newestClaims(observed, memberList, wantedClusterId);
  const claimOfMember = (member: Member): KubeObject | undefined =>
    claimOf(observed, member, claimGenerations.get(member.name) ?? 1);
  const zones = placeMembers({ observed, intent, claimGenerations }, memberList);
  const dataLimit = parseQuantity(intent.resources.data.limits.memory) ?? 0;
  const claims = memberList.filter(({ leaving = false }) => !leaving).map(claimOfMember);
  const memory = memoryFor(observed, dataLimit, spec, claims);
  // A shard that is added to an existing cluster starts empty, even if the cluster was restored from a backup.
  const isNew = planned.some(({ slots }) => slots !== null);
  const restoration = isNew
    ? planRestoration(observed, context, {
        clusterId,
        limits: memory,
        captures: intent.captures,
        now,
      })
    : null;
  const seeding = isNew ? planSeeding(observed, context) : null;
  const snapshotDigests = (restoration ?? seeding)?.snapshotDigests ?? new Map();
  const shards = viewShards(observed, {
    context,
    // The volumes still belong to this cluster while its lost CA is being recreated.
    clusterId: wantedClusterId,
    planned,
    memberList,
    snapshotDigests,
    now,
  });
  const departed = spec.suspend ? [] : departedMembers(memberList, evidence);
  const members = [...new Set(memberList).difference(new Set(departed))];
  const external = externalAccess(observed, members);
  const follow = observed.previous?.follow;
  const pause =
    pauseOf(observed) ||
    // A demotion waits for the end of a migration.
    (follow?.phase === 'demoting' ? '' : followingPause(follow)) ||
    whyUnreachableByClients({ observed, context, external }, shards, now) ||
    migrationPause({ observed, context, shards }, now);
  return {
    observed,
    evidence,
    intent,
    context,
    clusterId,
    wantedClusterId,
    members,
    departed,
    shards,
    ...slotOwnership(shards, planned, observed.previous),
    resharding: reshardingOf({ observed, context, shards }, pause),
    zones,
    claimGenerations,
    memory,
    restoration,
    seeding,
    suspension,
    unsafeSuspension,
    logStorageSize: logStorageSize(spec),
    external,
  };
}

function whyNotSuspended(evidence: Evidence): string {
  const reasons = [...evidence.shards.values()]
    .flat()
    .map((member) => whyUnsafe({ step: 'suspend', member }, evidence));
  return truncatedList(
    reasons.filter((why) => why !== ''),
    '; ',
  );
}

/** @param pause a message that explains why slot migration is paused; '' if it is not */
export function reshardingOf(
  { observed, context, shards }: Pick<ClusterView, 'observed' | 'context' | 'shards'>,
  pause: string,
): Resharding {
  const revision = observed.settings?.revision ?? 0;
  return planResharding(shards, revision, pause, storedAssignment(observed, context));
}

/**
 * Plans member memory. `maxmemory` is not raised until all volumes are large enough, which may take long or never
 * happen.
 */
function memoryFor(
  observed: Observed,
  limitBytes: number,
  spec: MemoryClusterSpec,
  claims: readonly (KubeObject | undefined)[],
): MemoryPlan {
  const capacityBytes = capacityBytesOf(spec);
  const appliedBytes = observed.previous?.effective?.maxmemoryBytes ?? 0;
  // A rejected volume size never lowers the capacity.
  const leastBytes = tieredStorageBytes(appliedBytes);
  const planFor = (bytes: number): MemoryPlan =>
    capacityBytes === 0
      ? planMemory(limitBytes, bytes)
      : planTieredMemory(limitBytes, Math.max(bytes, leastBytes), capacityBytes);
  const storageBytes = smallestStorageBytes(spec);
  const wanted = planFor(storageBytes);
  if (appliedBytes >= wanted.maxmemoryBytes) return wanted;
  return planFor(Math.min(storageBytes, ...claims.flatMap(capacityOf)));
}

/** Returns the actual capacity of a claim's volume, or an empty list if there is no volume yet. */
export function capacityOf(claim: KubeObject | undefined): readonly number[] {
  const bytes = parseQuantity(stringAt(claim, 'status', 'capacity', 'storage')) ?? 0;
  return bytes === 0 ? [] : [bytes];
}

/**
 * Returns why a backup pauses slot migration, or ''. Each shard is captured at a different moment, so a key that
 * migrates in between could be in neither part. A backup job that is refused, retrying or without progress does not
 * pause migration: it may take long, and it detects inconsistent parts itself.
 */
function pauseOf({ snapshots }: Observed): string {
  const making = snapshots.find(
    ({ phase, reason, copyOf, isCut }) =>
      phase === 'creating' && reason === 'Creating' && copyOf === '' && !isCut,
  );
  if (making === undefined) return '';
  return `slot migration is paused until Snapshot ${making.name} has captured every shard`;
}

/** Returns the cluster ID for the peer CA. A lost CA is recreated with the ID of the existing cluster. */
function wantedId(observed: Observed, intent: DesiredState): string {
  const { adoptClusterId } = intent.spec.storage;
  if (intent.adopts) return adoptClusterId;
  return observed.certificates.peerCa?.clusterId ?? (knownClusterId(observed) || adoptClusterId);
}

/**
 * Returns the generation of each member's newest claim, or 1 if it has none. If that claim is retired or being deleted,
 * returns the next generation, so that the rollout gives the member an empty disk. A claim of another cluster counts
 * only if the member has no claim of `clusterId`.
 */
function newestClaims(
  observed: Observed,
  members: readonly Member[],
  clusterId: string,
): ReadonlyMap<string, number> {
  const newest = new Map(members.map(({ name }) => [name, 1]));
  const claims = allClaimsOf(observed);
  const isOwn = (claim: KubeObject): boolean => clusterIdOf(claim) === clusterId;
  const withOwn = new Set<string>();
  for (const claim of [...claims.filter(isOwn), ...claims.filter((one) => !isOwn(one))]) {
    const { name } = claim.metadata;
    const member = name.slice(0, name.lastIndexOf('-'));
    const known = newest.get(member);
    if (known === undefined || (withOwn.has(member) && !isOwn(claim))) continue;
    if (isOwn(claim)) withOwn.add(member);
    const generation = claimGeneration(member, name) ?? 1;
    // Replacing another cluster's claim would prevent its adoption.
    const isDoomed = isTerminating(claim) && [clusterId, ''].includes(clusterIdOf(claim));
    newest.set(member, Math.max(known, isRetired(claim) || isDoomed ? generation + 1 : generation));
  }
  return newest;
}

export function claimOf(
  observed: Observed,
  member: Member,
  generation: number,
): KubeObject | undefined {
  return observed.live.get(`PersistentVolumeClaim/${claimName(member.name, generation)}`);
}

/** Returns true if the pod is ready and not terminating, and the member reports that it is ready. */
export function isHealthy(observedMember: ObservedMember | undefined): boolean {
  return (
    observedMember?.pod?.ready === true &&
    !observedMember.pod.deleting &&
    observedMember.status?.ready === true
  );
}

/** Returns true if the member responds and reports that its disk has no space for the log. */
export function hasFullDisk(observedMember: ObservedMember | undefined): boolean {
  return observedMember?.status?.disk.healthy === false;
}
