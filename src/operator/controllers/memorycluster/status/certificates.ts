/** Reports a cluster's certificates in `status.certificates` and in the condition `TLSReady`. Pure. */
import type { CLUSTER_CONDITIONS, ReasonOf } from '#api/conditions/conditions.ts';
import type { MemoryClusterStatus } from '#api/memorycluster-status.ts';
import { servingSecretName } from '#api/names.ts';
import type { ClusterView } from '#operator/controllers/memorycluster/cluster-view.ts';
import type { RotationPlan } from '#operator/controllers/memorycluster/security/ca-rotation.ts';
import { signerBlocker } from '#operator/controllers/memorycluster/security/certificate-plan.ts';

/** A CA that is still needed this close to its expiry is reported. */
const CA_WARNING_MS = 30 * 86_400_000;

interface TlsResult {
  readonly status: 'True' | 'False';
  readonly reason: ReasonOf<typeof CLUSTER_CONDITIONS, 'TLSReady'>;
  readonly message: string;
}

export function reportCertificates(
  { observed }: ClusterView,
  { rotations }: RotationPlan,
): NonNullable<MemoryClusterStatus['certificates']> {
  const { serving, peers, authorities, signer } = observed.certificates;
  const [peerNotAfter] = [...peers.values()].flatMap(({ notAfter }) => notAfter ?? []).toSorted();
  const { peer, client } = authorities;
  return {
    ...(serving.notAfter === null ? {} : { servingNotAfter: serving.notAfter }),
    ...(peerNotAfter === undefined ? {} : { peerNotAfter }),
    ...(client === null || !signer.usesOwnCa ? {} : { clientCaNotAfter: client.notAfter }),
    ...(peer === null ? {} : { peerCaNotAfter: peer.notAfter }),
    ...(rotations.length === 0 ? {} : { rotations }),
  };
}

/** @param now RFC 3339 */
export function tlsReady(view: ClusterView, { rotations }: RotationPlan, now: string): TlsResult {
  const { peerCa, peers, serving, signer } = view.observed.certificates;
  const changes = rotations.map(({ ca, waitingFor }) => progress(`the ${ca} CA`, waitingFor));
  if (signer.step === 'announce' || signer.since !== '') {
    changes.push(progress("the server certificate's CA", signerBlocker(view, now) ?? ''));
  }
  const problem = servingProblem(view, now) ?? expiringCa(view, now);
  if (problem !== null) {
    return { ...problem, status: 'False', message: [problem.message, ...changes].join('; ') };
  }
  const leaves = [serving, ...peers.values()];
  // The certificates that a rotation replaces are still valid.
  const isDue = ({ renew }: (typeof leaves)[number]): boolean =>
    renew !== null && (renew !== 'OtherIssuer' || changes.length === 0);
  if (peerCa === null || leaves.some(isDue)) {
    return { status: 'False', reason: 'Issuing', message: 'certificates are being issued' };
  }
  if (changes.length > 0)
    return { status: 'True', reason: 'Rotating', message: changes.join('; ') };
  return view.context.spec.tlsEnabled
    ? { status: 'True', reason: 'Issued', message: 'all certificates are issued and valid' }
    : { status: 'True', reason: 'Disabled', message: 'clients connect without TLS' };
}

function progress(subject: string, waitingFor: string): string {
  return `${subject} is being replaced${waitingFor === '' ? '' : `: waiting for ${waitingFor}`}`;
}

type Problem = Omit<TlsResult, 'status'>;

function servingProblem({ observed, context }: ClusterView, now: string): Problem | null {
  const { given, shown, signer } = observed.certificates;
  const secret = `Secret ${context.spec.tls.secretName || servingSecretName(context.name)}`;
  if (given?.problem === 'SecretNotFound') {
    return { reason: given.problem, message: `${secret} not found` };
  }
  if (given?.problem === 'SecretInvalid') {
    const message = `${secret} must contain a valid tls.crt, tls.key and ca.crt`;
    return { reason: given.problem, message };
  }
  const { problem } = signer;
  if (shown !== null && !signer.usesOwnCa && Date.parse(shown.notAfter) < Date.parse(now)) {
    const message = `the certificate in ${secret} expired at ${shown.notAfter}; ${problem?.message ?? 'renew it'}`;
    return { reason: 'Expired', message };
  }
  if (problem === null || !signer.usesOwnCa) return problem;
  const message = `${problem.message}; meanwhile the certificate is signed by the cluster's own CA`;
  return { ...problem, message };
}

function expiringCa({ observed }: ClusterView, now: string): Problem | null {
  const { authorities, shown, signer } = observed.certificates;
  const ends = {
    'the peer CA': authorities.peer?.oldestNotAfter,
    'the CA of the server certificate': signer.usesOwnCa
      ? authorities.client?.notAfter
      : // A renewal brings the current CA, so only a certificate that outlives its CA is at risk.
        [shown?.caNotAfter].find((end) => end !== undefined && end < (shown?.notAfter ?? '')),
  };
  for (const [ca, notAfter] of Object.entries(ends)) {
    if (notAfter === undefined || Date.parse(notAfter) - Date.parse(now) > CA_WARNING_MS) continue;
    return { reason: 'CAExpiring', message: `${ca} is valid only until ${notAfter}` };
  }
  return null;
}
