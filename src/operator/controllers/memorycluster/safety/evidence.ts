/** Converts the observed state of a cluster to the evidence of the safety gate. Pure. */
import { ANNOTATIONS, peerTlsSecretName } from '#api/names.ts';
import type { Evidence, MemberEvidence } from '#control/safety/gate.ts';
import { parseMemberName, type Member } from '#control/topology/members.ts';
import { fieldAt, type KubeObject, stringAt } from '#kube/object.ts';
import { setsOf } from '#operator/controllers/memorycluster/membership/member-list.ts';
import type { Observed, ObservedMember } from '#operator/controllers/memorycluster/observed.ts';
import { knownClusterId } from '#operator/controllers/memorycluster/records/records.ts';
import {
  allClaimsOf,
  isEncrypted,
  isRetired,
  isTerminating,
  listedIn,
  memberOf,
  isMarkedEmpty,
} from '#operator/controllers/memorycluster/storage/claims.ts';
import { mayHoldData } from '#operator/controllers/memorycluster/storage/unbound-claims.ts';

export function evidenceOf(observed: Observed): Evidence {
  const { object, records, retired } = observed;
  const claims = Map.groupBy(
    allClaimsOf(observed),
    ({ metadata }) => memberOf(metadata.name)?.name,
  );
  // Once one member is encrypted, every new pod mounts the Secret, even if its files need no key yet.
  const mountsKeys = observed.encryption !== null && setsOf(observed).some(isEncrypted);
  const members = [...observed.members.values()].flatMap((seen) =>
    memberEvidence(observed, seen, claims.get(seen.name) ?? [], mountsKeys),
  );
  return {
    clusterId: knownClusterId(observed),
    isProtected: fieldAt(object, 'spec', 'deletionProtection') === true,
    shards: Map.groupBy(members, ({ shard }) => shard),
    records,
    retired,
  };
}

function memberEvidence(
  observed: Observed,
  { name, pod, status }: ObservedMember,
  claims: readonly KubeObject[],
  mountsKeys: boolean,
): readonly MemberEvidence[] {
  const member = parseMemberName(name);
  if (member === undefined) return [];
  const mounted = claims.find(({ metadata }) => metadata.name === pod?.claim);
  const needed =
    status?.neededKeys ??
    listedIn(mounted ?? claims.find((one) => !isRetired(one)), ANNOTATIONS.keys);
  // A key decrypts under any ID.
  const digests = (observed.encryption?.keys ?? []).map((key) => key.split(':')[1]);
  const isStopped = pod === null || pod.deleting || (status === null && pod.isRunning !== true);
  return [
    {
      ...member,
      status,
      volume: volumeOf(mounted, claims),
      wasEmpty: claims.every(isMarkedEmpty),
      process: isStopped ? 'stopped' : pod.ready ? 'ready' : 'running',
      missingSecret: missingSecret(observed, member, mountsKeys || needed.length > 0),
      missingKeys: needed
        .filter((key) => !digests.includes(key.split(':')[1]))
        .map((key) => key.split(':')[0]),
    },
  ];
}

function volumeOf(
  mounted: KubeObject | undefined,
  claims: readonly KubeObject[],
): MemberEvidence['volume'] {
  // No later pod mounts a retired claim, so its member could never report that volume as empty again.
  const isLeftEmpty = (claim: KubeObject): boolean =>
    claim !== mounted && isRetired(claim) && isMarkedEmpty(claim);
  if (claims.every((claim) => !mayHoldData(claim) || isLeftEmpty(claim))) return 'none';
  if (mounted === undefined) return 'present';
  return isTerminating(mounted) ? 'deleting' : isRetired(mounted) ? 'retired' : 'present';
}

function missingSecret(
  { object, encryption, certificates }: Observed,
  { name, kind }: Member,
  needsKeys: boolean,
): string | undefined {
  if (needsKeys && encryption?.keys === undefined)
    return stringAt(object, 'spec', 'storage', 'encryption', 'secretName');
  if (kind === 'data' && certificates.given?.ca === '')
    return stringAt(object, 'spec', 'tls', 'secretName');
  return certificates.peers.get(name)?.renew === 'Missing'
    ? peerTlsSecretName(object.metadata.name, name)
    : undefined;
}
