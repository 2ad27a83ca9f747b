/** Plans the actions that create a cluster's CAs and keep its certificates current. Pure. */
import { caConfigMapName } from '#api/names.ts';
import { truncatedList } from '#api/truncated-list.ts';
import type { Action, ClaimReference } from '#operator/controllers/memorycluster/actions.ts';
import { claimOf } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import { foreignClaims } from '#operator/controllers/memorycluster/objects.ts';
import type { CaName } from '#operator/controllers/memorycluster/observed.ts';
import { type RotationPlan, SETTLE_MS } from './ca-rotation.ts';
import { isPublished, membersBehind, refreshActions } from './loaded-certificates.ts';

/** @param now RFC 3339 */
export function certificateActions(
  view: ClusterView,
  rotation: RotationPlan,
  now: string,
): readonly Action[] {
  // Another cluster's volumes exist. Create no CA until the user adopts or deletes them, because adoption reuses their
  // cluster ID and client CA.
  if (view.clusterId === '' && foreignClaims(view).length > 0) return [];
  return [
    ...rotation.actions,
    ...peerActions(view, now),
    ...ownCaActions(view, now),
    ...signerActions(view, now),
    ...refreshActions(view),
  ];
}

function peerActions(view: ClusterView, now: string): readonly Action[] {
  if (view.clusterId === '') {
    return [{ type: 'make-ca', ca: 'peer', clusterId: view.wantedClusterId }];
  }
  if (hasExpired(view, 'peer', now)) return [];
  return view.members.flatMap(({ name }): Action[] => {
    const why = view.observed.certificates.peers.get(name)?.renew ?? null;
    return why === null ? [] : [{ type: 'issue', member: name, why }];
  });
}

function ownCaActions(view: ClusterView, now: string): readonly Action[] {
  const { signer, clientCa, serving } = view.observed.certificates;
  if (!signer.usesOwnCa) return [];
  if (clientCa === null)
    return [{ type: 'make-ca', ca: 'client', clusterId: view.wantedClusterId }];
  const actions: Action[] = [];
  // A change of the signer writes the same Secret.
  if (serving.renew !== null && !hasExpired(view, 'client', now) && !isStepDue(view, now)) {
    actions.push({ type: 'issue', member: null, why: serving.renew });
  }
  const claims = keepersOfCa(view);
  const kept = new Set(clientCa.keptBy);
  if (claims.length !== kept.size || !claims.every(({ uid }) => kept.has(uid))) {
    actions.push({ type: 'keep-ca', claims });
  }
  return actions;
}

/** An expired CA cannot sign. Its rotation replaces it without waiting. */
function hasExpired({ observed }: ClusterView, name: CaName, now: string): boolean {
  const ca = observed.certificates.authorities[name];
  return ca !== null && Date.parse(ca.notAfter) <= Date.parse(now);
}

function signerActions(view: ClusterView, now: string): readonly Action[] {
  const { step, certificate } = view.observed.certificates.signer;
  const actions: Action[] = [];
  if (certificate === 'outdated') actions.push({ type: 'request-certificate' });
  if (certificate === 'unwanted') actions.push({ type: 'withdraw-certificate' });
  if (step !== null && isStepDue(view, now))
    actions.push({ type: 'change-signer', step, time: now });
  return actions;
}

function isStepDue(view: ClusterView, now: string): boolean {
  return view.observed.certificates.signer.step !== null && signerBlocker(view, now) === null;
}

/** Returns what the next step of a change of the signer waits for; null if there is no step or it is due. */
export function signerBlocker(view: ClusterView, now: string): string | null {
  const { step, since } = view.observed.certificates.signer;
  if (step !== 'switch' && step !== 'drop') return null;
  if (!isPublished(view)) return `ConfigMap ${caConfigMapName(view.context.name)} to be updated`;
  const overlapMs = Math.max(view.context.spec.tls.caOverlapSeconds * 1000, SETTLE_MS);
  const untilMs = Date.parse(since) + overlapMs;
  if (Date.parse(now) < untilMs) {
    const what = step === 'switch' ? 'clients to trust the new CA' : 'the end of the overlap';
    return `${what}, until ${new Date(untilMs).toISOString()}`;
  }
  const behind = step === 'drop' ? membersBehind(view, 'client').map(({ name }) => name) : [];
  return behind.length === 0 ? null : `${truncatedList(behind)} to load the certificate`;
}

/**
 * Returns the claims that keep the client CA after the cluster is deleted. The first shard's data claims are enough,
 * and their number is small.
 */
function keepersOfCa({ observed, members, claimGenerations, context }: ClusterView) {
  if (context.spec.storage.reclaimPolicy === 'Delete') return [];
  const [first] = members;
  return members.flatMap((member): ClaimReference[] => {
    if (member.shard !== first.shard || member.kind !== 'data') return [];
    const claim = claimOf(observed, member, claimGenerations.get(member.name) ?? 1);
    const { name = '', uid = '' } = claim?.metadata ?? {};
    return uid === '' ? [] : [{ name, uid }];
  });
}
