/**
 * A cluster as plan() sees it after the first judgements: what it shall be, which members it has, what each
 * shard is. Computed once, read by everything that decides or reports. Pure.
 */
import type { ClusterContext } from '#operator/resources/manifest.ts';
import { logStorageSize, planMemory, smallestStorageBytes } from '#operator/resources/memory.ts';
import type { MemoryPlan } from '#operator/resources/memory.ts';
import { parseQuantity } from '#api/schema/quantity.ts';
import { claimGeneration, claimName } from '#api/names.ts';
import type { Member } from '#operator/topology/members.ts';
import { planResharding, unownedSlots } from '#operator/topology/resharding.ts';
import type { Resharding } from '#operator/topology/resharding.ts';
import { departedMembers } from '#operator/topology/shard.ts';
import type { ShardView } from '#operator/topology/shard.ts';
import type { SlotRange } from '#operator/topology/slots.ts';
import { accept } from './accept.ts';
import type { Intent } from './accept.ts';
import { whyHidden } from './membership/addresses.ts';
import { allClaimsOf, clusterIdOf, isRetired } from './storage/adoption.ts';
import { keptDivision } from './resharding/slot-assignment.ts';
import type { MemberFacts, Observed } from './observed.ts';
import { placeMembers } from './membership/placement.ts';
import { rosterOf } from './membership/member-list.ts';
import { planRestoration } from './backups/restore.ts';
import type { Restoration } from './backups/restore.ts';
import { viewShards } from './shard-views.ts';
import { stringAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';

export interface ClusterView {
  readonly observed: Observed;
  readonly intent: Intent;
  readonly context: ClusterContext;
  /** '' until the peer CA is there and carries it. */
  readonly clusterId: string;
  /** What the peer CA shall carry; '' for one that is made with it. */
  readonly wantedClusterId: string;
  /** All but those that have left. */
  readonly members: readonly Member[];
  /** Members that have left, with objects that are still there. */
  readonly departed: readonly Member[];
  readonly shards: readonly ShardView[];
  /** Shards that hold slots, or will when they are formed: not those that are being added or taken away. */
  readonly settled: readonly ShardView[];
  /** Slots that belonged to a shard whose disks are lost, and to none now. */
  readonly unowned: readonly SlotRange[];
  readonly resharding: Resharding;
  readonly zones: ReadonlyMap<string, string>;
  readonly claimGenerations: ReadonlyMap<string, number>;
  readonly memory: MemoryPlan;
  /** null: the cluster begins empty, or has begun. */
  readonly restoration: Restoration | null;
  readonly logStorageSize: string;
}

/** @param now RFC 3339 */
export function viewCluster(observed: Observed, now: string): ClusterView | null {
  const { cluster, object, operator } = observed;
  if (!cluster.ok) return null;
  const intent = accept(observed, cluster.value.spec);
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
  const roster = rosterOf(observed, spec, planned);
  const claimGenerations = newestClaims(observed, roster, wantedClusterId);
  const claimOfMember = (member: Member): KubeObject | undefined =>
    claimOf(observed, member, claimGenerations.get(member.name) ?? 1);
  const zones = placeMembers(observed, intent, roster, claimOfMember);
  const dataLimit = parseQuantity(intent.resources.data.limits.memory) ?? 0;
  const claims = roster.filter(({ leaving = false }) => !leaving).map(claimOfMember);
  const memory = memoryFor(observed, dataLimit, smallestStorageBytes(spec), claims);
  const { maxmemoryBytes } = memory;
  // Who is added to others begins empty, whatever the cluster began with.
  const isNew = planned.some(({ slots }) => slots !== null);
  const restoration = isNew
    ? planRestoration(observed, context, { clusterId, maxmemoryBytes, now })
    : null;
  const seeds = restoration?.seeds ?? new Map();
  const shards = viewShards(observed, { context, clusterId, planned, roster, seeds, now });
  const pause = pauseOf(observed) || whyHidden({ observed, context }, shards, now);
  const departed = spec.suspend
    ? []
    : departedMembers(roster, shards, (shard) => observed.records.has(shard));
  return {
    observed,
    intent,
    context,
    clusterId,
    wantedClusterId,
    members: roster.filter((member) => !departed.includes(member)),
    departed,
    shards,
    settled: shards.filter((shard) => !hasNoSlots(shard, intent, observed)),
    unowned: unownedOf(observed, shards),
    resharding: reshardingOf({ observed, context, shards }, pause),
    zones,
    claimGenerations,
    memory,
    restoration,
    logStorageSize: logStorageSize(spec),
  };
}

/** @param pause why no slots may move now, in words; '' when they may */
export function reshardingOf(
  { observed, context, shards }: Pick<ClusterView, 'observed' | 'context' | 'shards'>,
  pause: string,
): Resharding {
  const revision = observed.settings?.revision ?? 0;
  return planResharding(shards, revision, pause, keptDivision(observed, context));
}

/** Members get no more memory than before until all volumes have grown for it, which may take long, or never be. */
function memoryFor(
  { previous }: Observed,
  limitBytes: number,
  storageBytes: number,
  claims: readonly (KubeObject | undefined)[],
): MemoryPlan {
  const wanted = planMemory(limitBytes, storageBytes);
  if ((previous?.effective?.maxmemoryBytes ?? 0) >= wanted.maxmemoryBytes) return wanted;
  return planMemory(limitBytes, Math.min(storageBytes, ...claims.flatMap(capacityOf)));
}

/** What a volume really has; none: there is no volume yet. */
export function capacityOf(claim: KubeObject | undefined): readonly number[] {
  const bytes = parseQuantity(stringAt(claim, 'status', 'capacity', 'storage')) ?? 0;
  return bytes === 0 ? [] : [bytes];
}

/** It was added to others, or is about to go, and has nothing that anybody could miss. */
function hasNoSlots(
  { name, record, leaving, primary }: ShardView,
  { shards }: Intent,
  { previous }: Observed,
): boolean {
  const before = previous?.shards.find((shard) => shard.name === name);
  const isAdded =
    record === undefined
      ? before?.bootstrapped !== true && shards.find((shard) => shard.name === name)?.added === true
      : record.slots.length === 0;
  const slots = primary?.status.slots ?? before?.slots ?? [];
  return (isAdded || leaving) && slots.length === 0;
}

/**
 * Each shard is copied as it was at a moment of its own: what moved between two of them could be in neither. A courier
 * that does not get on is not waited for: it may take long, and finds out itself what does not fit.
 */
function pauseOf({ snapshots }: Observed): string {
  const making = snapshots.find(
    ({ phase, reason, copyOf, isCut }) =>
      phase === 'creating' && reason === 'Creating' && copyOf === '' && !isCut,
  );
  if (making === undefined) return '';
  return `slots wait until the Snapshot ${making.name} has a copy of each shard`;
}

function unownedOf({ previous }: Observed, shards: readonly ShardView[]): readonly SlotRange[] {
  if (!shards.every(({ record }) => record !== undefined)) return [];
  return unownedSlots(shards, previous?.shards ?? []) ?? [];
}

/** A CA that was lost is made anew for the cluster that is there. */
function wantedId({ certificates, records, previous }: Observed, intent: Intent): string {
  const { adoptClusterId } = intent.spec.storage;
  if (intent.adopts) return adoptClusterId;
  const [record] = records.values();
  const known = certificates.peerCa ?? record ?? previous;
  return known?.clusterId ?? adoptClusterId;
}

/**
 * The generation of each member's newest claim; 1 where it has none, and the next one where that was left behind by a
 * member that was taken away: who comes back begins with an empty disk. One of another cluster counts only where there
 * is none of `clusterId`.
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
    newest.set(member, Math.max(known, isRetired(claim) ? generation + 1 : generation));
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

/** Ready, in touch, and nothing wrong with it. */
export function isHealthy(facts: MemberFacts | undefined): boolean {
  return facts?.pod?.ready === true && !facts.pod.deleting && facts.status?.ready === true;
}

/** It answers, and has no room for more of the log. */
export function hasFullDisk(facts: MemberFacts | undefined): boolean {
  return facts?.status?.disk.healthy === false;
}
