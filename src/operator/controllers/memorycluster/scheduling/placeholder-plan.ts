/**
 * Establishes that a member's next pod can be scheduled before its running pod is deleted or any volume grows. Pure.
 *
 * The scheduler decides, for one of two placeholder pods:
 * - `resize` requests only the increase, on the member's node. It fits if the next pod fits after the running one ends.
 * - `move` requests everything, on any node that can access the volume. It is created only if `resize` does not fit,
 *   and makes a node autoscaler add a node.
 *
 * A scheduled placeholder reserves its capacity until the member's template is written, so the members of a cluster
 * cannot count on the same capacity twice.
 */
import { ANNOTATIONS } from '#api/names.ts';
import { parseQuantity } from '#api/schema/quantity.ts';
import { fieldAt, stringAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import type { Action, PlaceholderRequest } from '#operator/controllers/memorycluster/actions.ts';
import { claimOf } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import {
  desiredSet,
  isScaled,
  liveSet,
  volumeSizeOf,
  wantedClaim,
} from '#operator/controllers/memorycluster/objects.ts';
import type { ObservedPod } from '#operator/controllers/memorycluster/observed.ts';
import { templateHash } from '#operator/controllers/memorycluster/pod-template.ts';
import type { SchedulingPlan } from '#operator/controllers/memorycluster/rollout/rollout-plan.ts';
import { sizeOf } from '#operator/controllers/memorycluster/storage/unbound-claims.ts';
import { inZone } from '#control/resources/affinity.ts';
import { contentHash } from '#control/resources/content-hash.ts';
import { EVICTABLE } from '#control/resources/pod-parts.ts';
import { dryRunPod, onNode, requiredNodeTerms } from './placeholder-pod.ts';
import { isEligible } from '#control/topology/eligible-nodes.ts';
import type { Member } from '#control/topology/members.ts';
import { hasEnded, isScheduled, unschedulable, whyUnschedulable } from './placeholder-state.ts';
import { exceeds, increase, memberResources, normalized } from './pod-resources.ts';
import { planZoneMove } from './zone-move.ts';

/** A member whose pod has a node, and whose next pod is scheduled differently. */
interface Change {
  readonly member: Member;
  readonly pod: ObservedPod;
}

interface Decision {
  readonly fits: boolean;
  /** The placeholders that should exist. */
  readonly wanted: readonly PlaceholderRequest[];
  /** Why the pod does not fit; '' if it does, or if that is not certain yet. */
  readonly problem: string;
}

/**
 * @param changing the members whose template is outdated
 * @param restarting the members that the rollout would restart now
 * @param now RFC 3339
 */
export function planScheduling(
  view: ClusterView,
  changing: readonly Member[],
  restarting: ReadonlySet<Member>,
  now: string,
): SchedulingPlan {
  const isGrowing = view.members.some((member) => needsLargerClaim(view, member));
  // A change that waits for the maintenance window reserves no capacity, except until its volumes start to grow.
  const rescheduled = changing.filter(
    (member) => (isGrowing || restarting.has(member)) && changesConstraints(view, member),
  );
  const unordered = rescheduled.flatMap((member) => changeOf(view, member));
  const changes = [false, true].flatMap((isLast) =>
    unordered.filter((change) => isPrimary(view, change) === isLast),
  );
  const priorityClassName = changes.length === 0 ? '' : placeholderPriority(view);
  const decisions = changes.map((change) => ({
    name: change.member.name,
    ...decide(view, change, requestsOf(view, change, priorityClassName), now),
  }));
  const waiting = [
    ...decisions.filter(({ fits }) => !fits),
    ...rescheduled
      .filter((member) => isBetweenPods(view, member))
      .map(({ name }) => ({ name, problem: '' })),
  ];
  const keeping = view.members.filter((member) => keepsTemplate(view, member));
  const isResizeUnproven = isUnprovenResize(view);
  const lacksPod = view.members.some(
    (member) => member.kind === 'data' && runsOrRan(view, member) && !hasNode(view, member),
  );
  const zoneMove = changing.length === 0 ? planZoneMove(view, now) : null;
  return {
    zoneMove,
    actions: placeholderActions(
      view,
      zoneMove === null ? decisions.flatMap(({ wanted }) => wanted) : [zoneMove.placeholder],
    ),
    waiting: new Set(waiting.map(({ name }) => name)),
    keepingTemplate: new Set(keeping.map(({ name }) => name)),
    problem: waiting.find(({ problem }) => problem !== '')?.problem ?? '',
    holdsVolumes:
      isGrowing && (waiting.length + keeping.length > 0 || (isResizeUnproven && lacksPod)),
    holdsResources:
      keeping.some(isData) || (isResizeUnproven && (lacksPod || changing.some(isData))),
  };
}

function isData({ kind }: Member): boolean {
  return kind === 'data';
}

/**
 * Returns true if the member must stop or start on its present template. Placeholders need a running pod, so the
 * rollout applies the change afterward. An edit by hand leaves the hash unchanged, and is undone.
 */
function keepsTemplate(view: ClusterView, member: Member): boolean {
  const live = liveSet(view, member);
  if (live === undefined || !isScaled(view, live) || !runsOrRan(view, member)) return false;
  return (
    changesConstraints(view, member) &&
    templateHash(live) !== templateHash(desiredSet(view, member))
  );
}

function needsLargerClaim(view: ClusterView, member: Member): boolean {
  const claim = claimOf(view.observed, member, view.claimGenerations.get(member.name) ?? 1);
  const bytes = parseQuantity(sizeOf(claim)) ?? Infinity;
  return member.leaving !== true && bytes < (parseQuantity(volumeSizeOf(view, member)) ?? 0);
}

function runsOrRan({ observed }: ClusterView, { shard, leaving = false }: Member): boolean {
  return !leaving && observed.records.has(shard);
}

function hasNode({ observed }: ClusterView, { name }: Member): boolean {
  const pod = observed.members.get(name)?.pod ?? null;
  return pod !== null && !pod.deleting && pod.node !== '';
}

/**
 * Returns true if the member's pod was deleted or evicted, and nothing shows that its successor cannot start. The
 * member keeps its template, which is known to work, and gets placeholders when it has a node again.
 */
function isBetweenPods(view: ClusterView, member: Member): boolean {
  if (!runsOrRan(view, member) || hasNode(view, member)) return false;
  const { members, podFailures } = view.observed;
  const pod = members.get(member.name)?.pod ?? null;
  if (pod?.deleting === true) return true;
  return (
    (pod?.unschedulable ?? '') === '' && podFailures.every((one) => one.member !== member.name)
  );
}

function isPrimary({ observed }: ClusterView, { member }: Change): boolean {
  return observed.members.get(member.name)?.status?.role === 'primary';
}

/** Returns true if the data members' requests were raised and no pod with such requests has a node yet. */
function isUnprovenResize({ observed, intent, members }: ClusterView): boolean {
  const { requests } = intent.resources.data;
  const before = observed.previous?.effective?.resources.requests;
  if (before === undefined || !exceeds(requests, before)) return false;
  return members.every(({ name, kind }) => {
    const pod = observed.members.get(name)?.pod ?? null;
    if (kind !== 'data' || pod === null || pod.node === '') return true;
    return exceeds(requests, pod.resources.requests);
  });
}

function changeOf(view: ClusterView, member: Member): readonly Change[] {
  const pod = view.observed.members.get(member.name)?.pod ?? null;
  // A member that cannot get a node loses nothing, and its next pod is as good as a placeholder.
  return pod !== null && hasNode(view, member) ? [{ member, pod }] : [];
}

function changesConstraints(view: ClusterView, member: Member): boolean {
  return constraintsOf(liveSet(view, member)) !== constraintsOf(desiredSet(view, member));
}

function podSpecOf(set: KubeObject | undefined): unknown {
  return fieldAt(set, 'spec', 'template', 'spec');
}

/** Returns a hash of the parts of a template on which scheduling and admission depend. */
function constraintsOf(set: KubeObject | undefined): string {
  const spec = podSpecOf(set);
  const metadata = fieldAt(set, 'spec', 'template', 'metadata');
  const annotations = fieldAt(metadata, 'annotations') as object | undefined;
  const fields = ['nodeSelector', 'tolerations', 'priorityClassName', 'serviceAccountName'];
  return contentHash({
    ...Object.fromEntries(fields.map((field) => [field, fieldAt(spec, field)])),
    resources: normalized(memberResources(spec)),
    nodeTerms: requiredNodeTerms(spec),
    labels: fieldAt(metadata, 'labels'),
    // The templates of 0.2.0 lack `EVICTABLE`, which does not affect scheduling.
    annotations: {
      ...EVICTABLE,
      ...annotations,
      [ANNOTATIONS.image]: '',
      [ANNOTATIONS.specHash]: '',
      [ANNOTATIONS.restartedAt]: '',
    },
  });
}

/** Placeholders have the members' priority. While that changes they have none, so that they preempt no member. */
function placeholderPriority(view: ClusterView): string {
  const { priorityClassName } = view.context.spec.scheduling;
  const sets = view.members.flatMap((member) => liveSet(view, member) ?? []);
  const isShared = sets.every(
    (set) => stringAt(podSpecOf(set), 'priorityClassName') === priorityClassName,
  );
  return isShared ? priorityClassName : '';
}

function requestsOf(
  view: ClusterView,
  { member, pod }: Change,
  priorityClassName: string,
): Readonly<Record<'resize' | 'move', PlaceholderRequest>> {
  const set = desiredSet(view, member);
  const podSpec = podSpecOf(set);
  const resources = memberResources(podSpec);
  const suffix = contentHash({ constraints: constraintsOf(set), pod: pod.uid }).slice(0, 8);
  const common = {
    podSpec,
    priorityClassName,
    image: pod.image,
    running: pod.resources,
    nextPod: dryRunPod(view.context, `${member.name}-${suffix}`, set),
  };
  const claim = view.observed.live.get(`PersistentVolumeClaim/${wantedClaim(view, member)}`);
  const volume = stringAt(claim, 'spec', 'volumeName');
  return {
    resize: {
      ...common,
      name: `${member.name}-resize-${suffix}`,
      resources: increase(pod.resources, resources),
      nodeTerms: [onNode(pod.node)],
      volume: '',
    },
    move: {
      ...common,
      name: `${member.name}-move-${suffix}`,
      resources,
      nodeTerms: volume === '' || pod.zone === '' ? [] : [inZone(pod.zone)],
      volume,
    },
  };
}

function decide(
  view: ClusterView,
  change: Change,
  { resize, move }: ReturnType<typeof requestsOf>,
  now: string,
): Decision {
  const { pods, refusals } = view.observed.placeholders;
  const [here, elsewhere] = [resize, move].map(({ name }) => pods.get(name));
  if (isScheduled(here) || lacksOnlyPodSlot(here)) {
    return { fits: true, wanted: [resize], problem: '' };
  }
  if (isScheduled(elsewhere)) return { fits: true, wanted: [move], problem: '' };
  const subject = `the new pod of ${change.member.name}`;
  const [refusedHere, refusedElsewhere] = [resize, move].map(({ name }) => refusals.get(name));
  if (refusedHere?.of === 'member') {
    const problem = `${subject} would be rejected: ${refusedHere.message}`;
    return { fits: false, wanted: [resize], problem };
  }
  const rejection = unschedulable(here);
  if (refusedHere === undefined && rejection === undefined) {
    return { fits: false, wanted: elsewhere ? [resize, move] : [resize], problem: '' };
  }
  const wanted = [resize, move];
  if (refusedElsewhere === undefined) {
    const why = whyUnschedulable(elsewhere, now);
    return { fits: false, wanted, problem: why && `${subject} fits no node: ${why}` };
  }
  // Without any placeholder, for example if a quota limits the number of pods, only the nodes' sizes are known.
  if (rejection === undefined && refusedElsewhere.of === 'placeholder') {
    if (hasLargeEnoughNode(view, change, move)) return { fits: true, wanted, problem: '' };
  }
  const problem = `${subject} needs another node, and its placeholder pod is rejected: ${refusedElsewhere.message}`;
  return { fits: false, wanted, problem };
}

/** The running pod frees its slot. The scheduler checks resources after taints and selectors, and lists each one. */
function lacksOnlyPodSlot(pod: KubeObject | undefined): boolean {
  const message = stringAt(unschedulable(pod), 'message');
  return message.includes('Too many pods') && !message.includes('Insufficient');
}

function hasLargeEnoughNode(
  { observed, context }: ClusterView,
  { pod }: Change,
  { resources }: PlaceholderRequest,
): boolean {
  return observed.placeholders.nodes.some(
    (node) =>
      node.zone === pod.zone &&
      isEligible(node, context.spec.scheduling) &&
      !exceeds(resources.requests, node.allocatable ?? {}),
  );
}

function placeholderActions(
  { observed }: ClusterView,
  wanted: readonly PlaceholderRequest[],
): readonly Action[] {
  const { pods } = observed.placeholders;
  const names = new Set(wanted.map(({ name }) => name));
  const removals = [...pods.values()].flatMap((pod): readonly Action[] => {
    const { name, uid = '', deletionTimestamp } = pod.metadata;
    if (deletionTimestamp !== undefined || (names.has(name) && !hasEnded(pod))) return [];
    return [{ type: 'remove-object', kind: 'Pod', name, uid }];
  });
  const requests = wanted.filter(({ name }) => !pods.has(name));
  return requests.length === 0
    ? removals
    : [...removals, { type: 'create-placeholders', requests }];
}
