/**
 * Plans the actions that create, update and delete a cluster's Kubernetes objects. This file writes a member's
 * StatefulSet only if it is missing or edited, if the cluster is suspended, or if its `replicas` is not 1. Any other
 * change waits until the rollout reaches the member (rollout/rollout.ts), and so does a template that may fit no node.
 * An operator upgrade therefore restarts no member by itself. Pure.
 */
import { ANNOTATIONS, claimName, LABELS, memberServiceName } from '#api/names.ts';
import { parseQuantity } from '#api/schema/quantity.ts';
import { ownedBy } from '#kube/apply.ts';
import { numberAt, stringAt, fieldAt, listAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import type { Manifest } from '#control/resources/manifest.ts';
import {
  inputsHash,
  memberClaim,
  memberInputs,
  memberStatefulSet,
} from '#control/resources/member.ts';
import { logOldSpaceMib } from '#control/resources/memory.ts';
import { disruptionBudget, serviceAccount } from '#control/resources/policies.ts';
import { caConfigMap } from '#control/resources/secrets.ts';
import { services } from '#control/resources/services.ts';
import type { Member } from '#control/topology/members.ts';
import { editsTemplate } from '#kube/cache.ts';
import type { Action, ObjectReference } from './actions.ts';
import { capacityOf, claimOf } from './cluster-view.ts';
import type { ClusterView } from './cluster-view.ts';
import { memberServiceActions } from './membership/addresses.ts';
import { votersToProtect } from './membership/membership.ts';
import { memberZoneSpread } from './membership/placement.ts';
import { templateHash } from './pod-template.ts';
import { claimNotes } from './records/claim-notes.ts';
import { leftovers } from './resharding/migration.ts';
import type { SchedulingPlan } from './rollout/rollout-plan.ts';
import {
  allClaimsOf,
  claimsOf,
  clusterIdOf,
  isRetired,
  templateClaim,
  keepsClaims,
} from './storage/claims.ts';
import {
  isReplaceable,
  largestSize,
  needsRecreation,
  withAllowedChanges,
} from './storage/unbound-claims.ts';

/**
 * Returns the actions for all objects except certificates, client access and rollout updates.
 *
 * @param now RFC 3339
 */
export function objectActions(
  view: ClusterView,
  scheduling: SchedulingPlan,
  now: string,
): readonly Action[] {
  const { context, observed, shards } = view;
  const manifests: Manifest[] = [...services(context)];
  const account = serviceAccount(context);
  if (account !== undefined) manifests.push(account);
  for (const shard of shards) {
    manifests.push(disruptionBudget(context, shard.name, votersToProtect(shard)));
  }
  const ca = observed.certificates.trusted;
  if (context.spec.tlsEnabled && ca !== '') manifests.push(caConfigMap(context, ca));
  return [
    ...observed.repairs.map((object): Action => ({ type: 'repair-metadata', object })),
    ...manifests.map((manifest): Action => ({ type: 'apply', manifest })),
    ...memberServiceActions(view),
    ...memberActions(view, scheduling, now),
    ...removals(view),
    ...leftovers(view),
  ];
}

/**
 * Applies claims and StatefulSets, but not before the cluster has its ID and peer CA, and not while another cluster's
 * claims exist or the source of its data is being checked or replayed.
 */
function memberActions(
  view: ClusterView,
  { holdsVolumes, keepingTemplate }: SchedulingPlan,
  now: string,
): readonly Action[] {
  if (view.clusterId === '' || foreignClaims(view).length > 0) return [];
  if (view.restoration?.preparation !== undefined || view.seeding?.isChecking === true) return [];
  const actions: Action[] = [];
  const held = holdsVolumes ? currentVolumeSizes(view) : undefined;
  for (const member of view.members) {
    if (member.leaving !== true) {
      const size = held?.[member.kind] ?? '';
      actions.push(claimAction(view, member, size || volumeSizeOf(view, member), now));
    }
    const live = liveSet(view, member);
    if (live === undefined || mayWrite(view, member, live)) {
      const build = keepingTemplate.has(member.name) ? withOnlyNewClaim : desiredSet;
      actions.push({ type: 'apply', manifest: build(view, member) });
    }
  }
  return actions;
}

/**
 * Deletes the objects of members that have left. Claims that are kept are labeled as retired.
 */
function removals(view: ClusterView): readonly Action[] {
  const { observed, context } = view;
  const isOurs = ownedBy(context.uid);
  return view.departed.flatMap((member): readonly Action[] => {
    const set = liveSet(view, member);
    const pod = observed.members.get(member.name)?.pod ?? null;
    const claims = allClaimsOf(observed).filter(
      (claim) =>
        claim.metadata.labels?.[LABELS.member] === member.name &&
        clusterIdOf(claim) === view.clusterId &&
        !isRetired(claim),
    );
    const service = observed.live.get(`Service/${memberServiceName(member.name)}`);
    const isKept = keepsClaims(context.spec);
    const marks = isKept ? claims.map(({ metadata }) => metadata) : [];
    const going = [
      ...(isKept ? [] : claims),
      ...(service !== undefined && isOurs(service) ? [service] : []),
      ...(set === undefined && pod !== null ? [{ kind: 'Pod', metadata: pod }] : []),
    ];
    return [
      ...marks.map(
        ({ name, uid = '' }): Action => ({
          type: 'mark-retired',
          isRemoval: true,
          kind: 'PersistentVolumeClaim',
          name,
          uid,
          state: 'true',
        }),
      ),
      {
        type: 'remove-member',
        member: member.name,
        uid: set?.metadata.uid ?? '',
        objects: going.map(({ kind, metadata }) => ({
          kind: kind as ObjectReference['kind'],
          name: metadata.name,
          uid: metadata.uid ?? '',
        })),
        marks: marks.map(({ name }) => `PersistentVolumeClaim/${name}`),
      },
    ];
  });
}

/**
 * Returns the members' claims whose annotation shows that they hold another cluster's data. Until the cluster has an
 * ID, the claims of members that its spec lacks also count, because a new ID would prevent their adoption.
 */
export function foreignClaims(view: ClusterView): readonly KubeObject[] {
  const ofMembers = view.members.flatMap((member) => {
    const claim = claimOf(view.observed, member, view.claimGenerations.get(member.name) ?? 1);
    if (claim === undefined) return [];
    const id = clusterIdOf(claim);
    return id !== '' && id === view.wantedClusterId ? [] : [claim];
  });
  if (ofMembers.length > 0 || view.wantedClusterId !== '') return ofMembers;
  return claimsOf(view.observed).filter((claim) => clusterIdOf(claim) !== '');
}

export function liveSet(view: ClusterView, member: Pick<Member, 'name'>): KubeObject | undefined {
  return view.observed.live.get(`StatefulSet/${member.name}`);
}

export function desiredSet(view: ClusterView, member: Member): Manifest {
  return memberStatefulSet(view.context, member, inputsOf(view, member));
}

/** Returns true if the live template and the pod were rendered from the desired inputs. */
export function isCurrent(view: ClusterView, member: Member): boolean {
  const live = liveSet(view, member);
  if (live === undefined) return false;
  const wanted = inputsHash(inputsOf(view, member));
  const template = templateHash(live);
  const pod = view.observed.members.get(member.name)?.pod ?? null;
  return (
    template === wanted &&
    (pod === null || pod.specHash === wanted) &&
    !failsOnOldTemplate(view, member)
  );
}

/** Returns true if the pod cannot start, and the template has changed since. An edit by hand changes no input. */
export function failsOnOldTemplate(view: ClusterView, member: Member): boolean {
  const { members, podFailures } = view.observed;
  const { revision = '', unschedulable = '' } = members.get(member.name)?.pod ?? {};
  if (unschedulable === '' && !podFailures.some((one) => one.member === member.name)) return false;
  const newest = stringAt(liveSet(view, member), 'status', 'updateRevision');
  return newest !== '' && revision !== newest;
}

/** Returns true if the member's template is updated but its pod still has the old one. */
export function isMidUpdate(view: ClusterView, member: Member): boolean {
  const live = liveSet(view, member);
  const pod = view.observed.members.get(member.name)?.pod ?? null;
  return live !== undefined && pod !== null && pod.specHash !== templateHash(live);
}

/** Returns true if the member's template still names a retired claim. */
export function isChangingClaim(view: ClusterView, member: Member): boolean {
  return templateClaim(liveSet(view, member)) !== wantedClaim(view, member);
}

export function wantedClaim({ claimGenerations }: ClusterView, { name }: Member): string {
  return claimName(name, claimGenerations.get(name) ?? 1);
}

/** Returns the member's StatefulSet with its present template, but with its newest claim. It stays outdated. */
export function withOnlyNewClaim(view: ClusterView, member: Member): Manifest {
  const desired = desiredSet(view, member);
  const claim = wantedClaim(view, member);
  const { metadata, spec } = fieldAt(liveSet(view, member), 'spec', 'template') as KubeObject;
  const volumes = listAt(spec, 'volumes').map((volume) =>
    stringAt(volume, 'name') === 'data'
      ? { name: 'data', persistentVolumeClaim: { claimName: claim } }
      : volume,
  );
  const hash = isChangingClaim(view, member) ? { [ANNOTATIONS.specHash]: claim } : {};
  const template = {
    metadata: { labels: metadata.labels, annotations: { ...metadata.annotations, ...hash } },
    spec: { ...(spec as object), volumes },
  };
  return { ...desired, spec: { ...(desired['spec'] as object), template } };
}

/** Returns true if the StatefulSet is written to stop its member or to start it again. */
export function isScaled({ context }: ClusterView, live: KubeObject): boolean {
  return context.spec.suspend || numberAt(live, 'spec', 'replicas') !== 1;
}

/** Outside a rollout, a write may only suspend the member, restore `replicas`, or undo an edit of its template. */
function mayWrite(view: ClusterView, member: Member, live: KubeObject): boolean {
  if (isScaled(view, live)) return true;
  return (
    live.metadata.managedFields?.some(editsTemplate) === true &&
    templateHash(live) === inputsHash(inputsOf(view, member))
  );
}

function inputsOf(view: ClusterView, member: Member) {
  const { context, intent, memory, zones, claimGenerations } = view;
  const isData = member.kind === 'data';
  const resources = isData ? intent.resources.data : intent.resources.log;
  return memberInputs(context, {
    member,
    image: intent.image,
    zone: zones.get(member.name) ?? '',
    zoneSpread: memberZoneSpread(view, member),
    claimGeneration: claimGenerations.get(member.name) ?? 1,
    resources,
    maxmemoryBytes: memory.maxmemoryBytes,
    maxResidentBytes: memory.maxResidentBytes,
    oldSpaceMib: isData
      ? memory.oldSpaceMib
      : logOldSpaceMib(parseQuantity(resources.limits.memory) ?? 0),
  });
}

export function volumeSizeOf({ context, logStorageSize }: ClusterView, { kind }: Member): string {
  return kind === 'data' ? context.spec.storage.size : logStorageSize;
}

/** Returns the claims whose volumes are smaller than the spec requires and whose expansion was not rejected. */
export function growingClaims(view: ClusterView): readonly string[] {
  const { observed, claimGenerations } = view;
  const refused = new Set(observed.applyErrors.map(({ object }) => object));
  return view.members.flatMap((member) => {
    const claim = claimOf(observed, member, claimGenerations.get(member.name) ?? 1);
    const [bytes = Infinity] = capacityOf(claim);
    if (claim === undefined || bytes >= (parseQuantity(volumeSizeOf(view, member)) ?? 0)) return [];
    const { name } = claim.metadata;
    return member.leaving === true || refused.has(`PersistentVolumeClaim/${name}`) ? [] : [name];
  });
}

/** Returns the size that the volumes of each kind of member have been given so far; '' if there is no volume. */
export function currentVolumeSizes({
  observed,
}: ClusterView): Readonly<Record<Member['kind'], string>> {
  const claims = claimsOf(observed).filter((claim) => !isReplaceable(claim));
  const of = (kind: Member['kind']): string =>
    largestSize(claims.filter(({ metadata }) => metadata.labels?.[LABELS.component] === kind));
  return { data: of('data'), log: of('log') };
}

function claimAction(view: ClusterView, member: Member, size: string, now: string): Action {
  const { observed, context, clusterId, zones } = view;
  const generation = view.claimGenerations.get(member.name) ?? 1;
  const live = claimOf(observed, member, generation);
  const claim = memberClaim(context, {
    member,
    generation,
    size,
    clusterId,
    notes: claimNotes(view, member, live),
    zone: zones.get(member.name) ?? '',
  });
  if (live === undefined) return { type: 'apply', manifest: claim };
  if (needsRecreation(live, claim, now)) return { type: 'delete-unbound-claim', claim: live };
  return { type: 'apply', manifest: withAllowedChanges(live, claim) };
}
