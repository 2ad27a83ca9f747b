/**
 * Finds another zone for a voter whose shard would lose its majority with the voter's current zone. Pure.
 *
 * The existing nodes do not show which zones a node pool can have. A placeholder pod therefore requests the member's
 * resources and new volumes in any zone that is not full, and a node autoscaler may add a node for it. The member keeps
 * its volume until the placeholder is scheduled; storage/undersized-volumes.ts then replaces the volume.
 */
import { fieldAt, type KubeObject, listAt, stringAt } from '#kube/object.ts';
import type { PlaceholderRequest } from '#operator/controllers/memorycluster/actions.ts';
import { claimOf, type ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import {
  allowsZoneMoves,
  chosenNode,
} from '#operator/controllers/memorycluster/membership/placement.ts';
import { desiredSet, liveSet, volumeSizeOf } from '#operator/controllers/memorycluster/objects.ts';
import { areHealthy } from '#operator/controllers/memorycluster/rollout/exclusion.ts';
import type { ZoneMove } from '#operator/controllers/memorycluster/rollout/rollout-plan.ts';
import { inZone, outsideZones } from '#control/resources/affinity.ts';
import { contentHash } from '#control/resources/content-hash.ts';
import { ephemeralVolume } from '#control/tiering/volume.ts';
import type { Member } from '#control/topology/members.ts';
import { isReshaping, type ShardView } from '#control/topology/shard.ts';
import { crowdedVoter, usableZones } from '#control/topology/zones.ts';
import { hasSpreadConstraints } from './live-spread.ts';
import { dryRunPod } from './placeholder-pod.ts';
import { isScheduled, whyUnschedulable } from './placeholder-state.ts';
import { memberResources } from './pod-resources.ts';

/**
 * Unless the spec requires spread, the search for an unknown zone ends this long after the shard got its newest claim.
 * Otherwise every cluster on a Kubernetes with one zone would have a pending pod forever.
 */
export const SEARCH_MS = 15 * 60_000;

interface Candidate {
  readonly member: Member;
  readonly claim: KubeObject;
  /** The usable zones that may receive the member. */
  readonly known: readonly string[];
  /** A node selector term for all zones that may receive the member. */
  readonly term: object;
}

/** @param now RFC 3339 */
export function planZoneMove(view: ClusterView, now: string): ZoneMove | null {
  const { observed, intent } = view;
  if (!allowsZoneMoves(intent) || intent.spec.suspend || !areHealthy(view, new Set())) return null;
  const candidates = view.shards.flatMap((shard) => candidateOf(view, shard, now) ?? []);
  const next =
    candidates.find(({ known }) => known.some((zone) => observed.zones.includes(zone))) ??
    candidates.at(0);
  if (next === undefined) return null;
  const { member, claim, known } = next;
  const placeholder = placeholderFor(view, next);
  const pod = observed.placeholders.pods.get(placeholder.name);
  const refusal =
    pod === undefined ? observed.placeholders.refusals.get(placeholder.name) : undefined;
  const why = refusal?.message ?? whyUnschedulable(pod, now);
  const zone = observed.nodes.get(stringAt(pod, 'spec', 'nodeName')) ?? '';
  return {
    member: member.name,
    claim,
    placeholder,
    // The zone of a new node becomes known with the next list of the nodes.
    zone: isScheduled(pod) && known.includes(zone) ? zone : '',
    isProgressing: why === '' && (known.length > 0 || isScheduled(pod)),
    problem: why && `${member.name} cannot move to another zone: ${why}`,
  };
}

function candidateOf(view: ClusterView, shard: ShardView, now: string): Candidate | null {
  const { observed, claimGenerations, context } = view;
  const { primary, members } = shard;
  if (primary === undefined || shard.leaving || isReshaping(shard)) return null;
  const voters = members.map((member) => ({
    ...member,
    zone: observed.members.get(member.name)?.pod?.zone,
    claim: claimOf(observed, member, claimGenerations.get(member.name) ?? 1),
  }));
  const crowded = crowdedVoter(voters, primary.name);
  // An operator upgrade alone restarts no member, so the templates of 0.2.0 wait for their next rollout.
  if (crowded === null || !members.every((one) => hasSpreadConstraints(liveSet(view, one))))
    return null;
  const {
    voter: { claim, ...member },
    full,
  } = crowded;
  // Only a volume that is provisioned for the pod's node follows the pod to another zone.
  if (claim === undefined || chosenNode(claim) === '') return null;
  const { zones, zoneSpread } = context.spec.topology;
  const known = usableZones(zones, observed.zones).filter((zone) => !full.includes(zone));
  const isRecent = voters.some(
    (one) => Date.parse(now) - Date.parse(one.claim?.metadata.creationTimestamp ?? '') < SEARCH_MS,
  );
  const searches = zones.length === 0 && (zoneSpread === 'Required' || isRecent);
  if (known.length === 0 && !searches) return null;
  return { member, claim, known, term: zones.length > 0 ? inZone(...known) : outsideZones(full) };
}

function placeholderFor(view: ClusterView, { member, claim, term }: Candidate): PlaceholderRequest {
  const { context, intent } = view;
  const set = desiredSet({ ...view, zones: new Map() }, member);
  const podSpec = fieldAt(set, 'spec', 'template', 'spec');
  const { storageClassName = '' } = context.spec.storage;
  const volumes = [
    { ...ephemeralVolume({ size: volumeSizeOf(view, member), storageClassName }), name: 'data' },
    ...listAt(podSpec, 'volumes').filter((volume) => fieldAt(volume, 'ephemeral') !== undefined),
  ];
  const suffix = contentHash({ podSpec, term, volumes, claim: claim.metadata.uid }).slice(0, 8);
  const resources = memberResources(podSpec);
  return {
    name: `${member.name}-zone-${suffix}`,
    podSpec,
    image: intent.image,
    priorityClassName: context.spec.scheduling.priorityClassName,
    resources,
    running: resources,
    nextPod: dryRunPod(context, `${member.name}-${suffix}`, set),
    nodeTerms: [term],
    volumes,
    volume: '',
  };
}
