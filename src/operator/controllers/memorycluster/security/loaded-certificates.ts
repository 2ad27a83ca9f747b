/**
 * Determines which members have loaded the certificates in their Secrets. A member reports only the expiry time of each
 * certificate. That time identifies the version of the Secret, including its `ca.crt`: the operator issues a new
 * certificate with another expiry time whenever the trusted CAs change, and the kubelet replaces all files at once.
 * Pure.
 */
import { caConfigMapName, connectionSecretName } from '#api/names.ts';
import { stringAt } from '#kube/object.ts';
import type { Action } from '#operator/controllers/memorycluster/actions.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { CaName, ObservedMember } from '#operator/controllers/memorycluster/observed.ts';
import { contentHash } from '#control/resources/content-hash.ts';
import type { Member } from '#control/topology/members.ts';

/** Returns the members that may still use an older certificate of `ca`. */
export function membersBehind(view: ClusterView, ca: CaName): readonly ObservedMember[] {
  return view.members.flatMap((member) => {
    const observed = view.observed.members.get(member.name);
    // A pod that has no node yet mounts the Secret as it is when the pod starts.
    if (observed === undefined || observed.pod?.unscheduledSince !== '') return [];
    const wanted = wantedExpiry(view, member, ca);
    return wanted === null || wanted === loadedExpiry(observed, ca) ? [] : [observed];
  });
}

/** Returns true if the ConfigMap and the connection Secret contain the CAs that clients should trust. */
export function isPublished({ observed, context }: ClusterView): boolean {
  const configMap = observed.live.get(`ConfigMap/${caConfigMapName(context.name)}`);
  const connection = `Secret/${connectionSecretName(context.name)}`;
  return (
    stringAt(configMap, 'data', 'ca.crt') === observed.certificates.trusted &&
    !observed.applyErrors.some(({ object }) => object === connection)
  );
}

/**
 * Annotates the pods that use an outdated certificate, once for each version. The kubelet then updates the mounted
 * Secrets immediately instead of at its next periodic sync, which may be 90 seconds away.
 */
export function refreshActions(view: ClusterView): readonly Action[] {
  const cas: readonly CaName[] =
    view.observed.certificates.given === null ? ['peer', 'client'] : ['peer'];
  // If a lost peer CA was replaced, no running member accepts the operator.
  const isCutOff = [...view.observed.members.values()].every(({ status }) => status === null);
  return view.members.flatMap((member): Action[] => {
    const observed = view.observed.members.get(member.name);
    if (observed?.pod?.deleting !== false) return [];
    const wanted = cas.map((ca) => wantedExpiry(view, member, ca));
    const isOutdated = cas.some((ca, at) => {
      const loaded = loadedExpiry(observed, ca);
      return loaded !== '' && wanted[at] !== null && wanted[at] !== loaded;
    });
    // A member that does not respond may be waiting for a certificate that the operator accepts.
    const isRotating = (view.observed.certificates.authorities.peer?.since ?? '') !== '';
    if (
      !isOutdated &&
      !(observed.status === null && (isRotating || (isCutOff && observed.pod.ready)))
    )
      return [];
    const version = contentHash({ wanted });
    const { name: pod, uid, certificatesVersion } = observed.pod;
    return certificatesVersion === version ? [] : [{ type: 'refresh-pod', pod, uid, version }];
  });
}

function wantedExpiry({ observed }: ClusterView, member: Member, ca: CaName): string | null {
  const { peers, shown } = observed.certificates;
  if (ca === 'peer') return peers.get(member.name)?.notAfter ?? null;
  return member.kind === 'data' ? (shown?.notAfter ?? null) : null;
}

function loadedExpiry({ status }: ObservedMember, ca: CaName): string {
  return status?.certificates?.[ca === 'peer' ? 'peerNotAfter' : 'clientNotAfter'] ?? '';
}
