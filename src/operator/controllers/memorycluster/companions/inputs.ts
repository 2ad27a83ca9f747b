/** Derives the inputs that the plans of the archiver and the replicator share. Pure. */
import type { MemberStatus } from '#api/memorycluster-status.ts';
import { type Companion, companionPolicyName } from '#api/names.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import { NAMES_KNOWN_MS } from '#operator/controllers/memorycluster/membership/addresses.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import type { KnownShard } from '#control/resources/backup-job.ts';

/** Returns true if any object of the companion exists. */
export function isCompanionDeployed(
  { live, object }: Pick<Observed, 'live' | 'object'>,
  companion: Companion,
): boolean {
  return live.has(`NetworkPolicy/${companionPolicyName(object.metadata.name, companion)}`);
}

export function companionSettings({ context, observed, intent }: ClusterView): {
  readonly image: string;
  readonly caPhase: string;
} {
  return {
    image: context.spec.image || observed.operator.image || intent.image,
    caPhase: observed.certificates.authorities.peer?.phase ?? 'stable',
  };
}

/** Returns the members whose ID is known. */
export function addressedMembers(
  observed: Observed,
  members: readonly MemberStatus[],
  now: string,
): KnownShard['members'] {
  return members.flatMap(({ memberId, ...member }) =>
    memberId === undefined
      ? []
      : [{ ...member, memberId, address: newAddress(observed, member.name, now) }],
  );
}

/**
 * Returns the IP address of a pod that DNS caches may not know yet. Afterward the host name is better, because it stays
 * correct while the operator is down.
 */
function newAddress({ members }: Observed, member: string, now: string): string | undefined {
  const pod = members.get(member)?.pod ?? null;
  if (pod === null || pod.deleting || pod.ip === '') return undefined;
  if (members.get(member)?.status?.formed === false) return pod.ip;
  return Date.parse(now) - Date.parse(pod.readySince) < NAMES_KNOWN_MS ? pod.ip : undefined;
}
