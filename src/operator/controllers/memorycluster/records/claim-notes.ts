/**
 * Computes the annotations in which a claim keeps what its member last reported. They guide the operator while the
 * member is stopped, or if only the claims are left. They never justify the deletion of a claim. Pure.
 */
import { ANNOTATIONS } from '#api/names.ts';
import { withoutEmpty } from '#control/resources/manifest.ts';
import { whyUnsafe } from '#control/safety/gate.ts';
import type { Member } from '#control/topology/members.ts';
import { reportsEmptyVolume } from '#control/topology/shard.ts';
import type { KubeObject } from '#kube/object.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import { isMarkedEmpty, listedIn } from '#operator/controllers/memorycluster/storage/claims.ts';
import { notedRemovals } from './records.ts';

/** @param claim the member's newest claim, if it exists yet */
export function claimNotes(
  view: ClusterView,
  member: Member,
  claim: KubeObject | undefined,
): Readonly<Record<string, string>> {
  const { observed, shards } = view;
  const seen = observed.members.get(member.name);
  const status = seen?.pod?.claim === claim?.metadata.name ? (seen?.status ?? null) : null;
  const isEmpty =
    status === null ? claim === undefined || isMarkedEmpty(claim) : reportsEmptyVolume(status);
  const keys = status?.neededKeys ?? listedIn(claim, ANNOTATIONS.keys);
  return withoutEmpty({
    [ANNOTATIONS.keys]: keys.toSorted().join(),
    [ANNOTATIONS.memberId]:
      status?.memberId ?? claim?.metadata.annotations?.[ANNOTATIONS.memberId] ?? '',
    // An apply could not remove the annotation from a claim that another tool has restored.
    [ANNOTATIONS.empty]: String(isEmpty),
    [ANNOTATIONS.storageClass]:
      claim === undefined
        ? (view.context.spec.storage.storageClassName ?? '')
        : (claim.metadata.annotations?.[ANNOTATIONS.storageClass] ?? ''),
    [ANNOTATIONS.removedShards]: member.shard === shards[0].name ? removedShards(view).join() : '',
  });
}

/** The note is permanent, so it needs the same proof as the removal. */
function removedShards({ observed, evidence }: ClusterView): readonly string[] {
  if (observed.retired.size === 0) return [];
  const noted = notedRemovals(observed);
  return [...observed.retired.keys()]
    .filter(
      (shard) => noted.has(shard) || whyUnsafe({ step: 'remove-shard', shard }, evidence) === '',
    )
    .toSorted();
}
