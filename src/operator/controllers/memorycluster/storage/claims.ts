/** Reads the names, labels and annotations of the members' claims. Pure. */
import type { MemoryClusterSpec } from '#api/memorycluster.ts';
import { ANNOTATIONS, LABELS } from '#api/names.ts';
import { ENCRYPTION_VOLUME } from '#control/resources/member.ts';
import { parseMemberName } from '#control/topology/members.ts';
import { itemNamed, type KubeObject, listAt, stringAt } from '#kube/object.ts';
import type { Observed } from '#operator/controllers/memorycluster/observed.ts';
import { mayHoldData } from './unbound-claims.ts';

/** Returns the unretired claims that are labeled with the cluster's name, whichever cluster ID they have. */
export function claimsOf(observed: Pick<Observed, 'live'>): readonly KubeObject[] {
  return allClaimsOf(observed).filter((claim) => !isRetired(claim));
}

/** Like `claimsOf`, but includes retired claims. */
export function allClaimsOf({ live }: Pick<Observed, 'live'>): readonly KubeObject[] {
  return [...live.values()].filter(({ kind }) => kind === 'PersistentVolumeClaim');
}

export function isRetired({ metadata }: KubeObject): boolean {
  return metadata.labels?.[LABELS.retired] !== undefined;
}

/** Returns the ID of the cluster whose data the claim holds; '' if the claim has no such annotation. */
export function clusterIdOf(claim: KubeObject): string {
  return claim.metadata.annotations?.[ANNOTATIONS.clusterId] ?? '';
}

/** Returns the member of the claim or pod with this name. */
export function memberOf(name: string): ReturnType<typeof parseMemberName> {
  return parseMemberName(name.slice(0, name.lastIndexOf('-')));
}

/** Returns the name of the claim that the next pod of a StatefulSet mounts; '' for any other object. */
export function templateClaim(set: KubeObject | undefined): string {
  return stringAt(
    itemNamed('data', set, 'spec', 'template', 'spec', 'volumes'),
    'persistentVolumeClaim',
    'claimName',
  );
}

/** True if the next pod of a StatefulSet encrypts the files on its claim. */
export function isEncrypted(set: KubeObject): boolean {
  const volumes = listAt(set, 'spec', 'template', 'spec', 'volumes');
  return volumes.some((volume) => stringAt(volume, 'name') === ENCRYPTION_VOLUME);
}

export function isMarkedEmpty({ metadata }: KubeObject): boolean {
  return metadata.annotations?.[ANNOTATIONS.empty] === 'true';
}

/** Returns the items of an annotation that is a list with commas. */
export function listedIn(claim: KubeObject | undefined, annotation: string): readonly string[] {
  return claim?.metadata.annotations?.[annotation]?.split(',') ?? [];
}

/** Kubernetes destroys the volume of such a claim as soon as no pod mounts it. */
export function isTerminating(claim: KubeObject): boolean {
  return claim.metadata.deletionTimestamp !== undefined && mayHoldData(claim);
}

/** True if the operator must not delete the claims that members have left. */
export function keepsClaims({ storage, deletionProtection }: MemoryClusterSpec): boolean {
  return storage.reclaimPolicy === 'Retain' || deletionProtection;
}
