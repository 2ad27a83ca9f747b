/**
 * Reads and issues a cluster's certificates, which are stored in Secrets. This file handles those of the peer CA, and
 * delegates the CAs to authorities.ts and the server certificate to serving-certificate.ts. Private keys leave these
 * files only to be written to Secrets or to be used by the operator's own connections.
 */
import { peerDnsNames, peerTlsSecretName } from '#api/names.ts';
import type { Companion } from '#api/names.ts';
import type { ClusterDnsScope } from '#api/names.ts';
import { ownedBy } from '#kube/apply.ts';
import { splitKey } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import type { CertificateAction } from '#operator/controllers/memorycluster/actions.ts';
import type { OperatorIdentity } from '#operator/controllers/memorycluster/membership/member-pool.ts';
import type {
  CertificateState,
  Certificates,
} from '#operator/controllers/memorycluster/observed.ts';
import { secretText } from '#operator/controllers/secrets.ts';
import { forEachLimited, Sequence } from '#service/concurrency/concurrency.ts';
import {
  backupJobUri,
  issue,
  memberUri,
  operatorUri,
  replicatorUri,
} from '#control/pki/certificate.ts';
import type { SubjectNames } from '#control/pki/certificate.ts';
import { expiryMs, renewalReason } from '#control/pki/inspect.ts';
import { trustBundle } from '#control/pki/rotation.ts';
import type { ClusterContext } from '#control/resources/manifest.ts';
import { peerTlsSecret } from '#control/resources/secrets.ts';
import type { PemIdentity } from '#control/resources/secrets.ts';
import { type Member, parseMemberName } from '#control/topology/members.ts';
import { Authorities, keepersOf, observeCa, pairOf } from './authorities.ts';
import type { Authority, Owner } from './authorities.ts';
import { Issuers } from './issuer.ts';
import type { ServiceAddresses } from './service-addresses.ts';
import { NO_SIGNER, ServingCertificate } from './serving-certificate.ts';
import type { ServingInputs } from './serving-certificate.ts';
import { servingSubject } from './serving-names.ts';

const OPERATOR_DAYS = 2;
/** Lifetime of a backup job's certificate. It is longer than a job may run. */
const BACKUP_JOB_DAYS = 2;
/** Maximum number of concurrent reads of a cluster's Secrets. */
const MAX_READS = 8;
const HALF = 0.5;
const DAY_MS = 86_400_000;
const MISSING: CertificateState = { renew: 'Missing', notAfter: null };
const WITHOUT_TLS = {
  serving: { renew: null, notAfter: null },
  shown: null,
  given: null,
  trusted: '',
  signer: NO_SIGNER,
} as const;

/** The parts of a cluster that determine its certificates. */
export interface CertificateHolders {
  readonly members: readonly Member[];
  readonly addresses: ServiceAddresses;
  /** The cluster's objects, by `Kind/name`. */
  readonly live: ReadonlyMap<string, KubeObject>;
}

export class CertificateStore {
  readonly #env: ControllerEnv;
  readonly #clusterDomain: string;
  readonly #authorities: Authorities;
  readonly #issuers: Issuers;
  readonly #serving: ServingCertificate;
  /** Encoding many certificates at once would block the event loop until requests and the Lease time out. */
  readonly #signing = new Sequence();
  /** The UID of each cluster, by cluster key. */
  readonly #owners = new Map<string, string>();
  readonly #identities = new Map<string, OperatorIdentity & { readonly renewAtMs: number }>();

  constructor(env: ControllerEnv, clusterDomain: string) {
    this.#env = env;
    this.#clusterDomain = clusterDomain;
    this.#authorities = new Authorities(env);
    this.#issuers = new Issuers(env);
    this.#serving = new ServingCertificate(env, this.#issuers);
  }

  /**
   * Returns the state of the cluster's certificates, including which of them must be issued again.
   *
   * @param spec null if it cannot be parsed
   */
  async state(
    { metadata }: KubeObject,
    spec: ClusterContext['spec'] | null,
    holders: CertificateHolders,
  ): Promise<Certificates> {
    const { name, namespace = '', uid = '' } = metadata;
    this.#owners.set(`${namespace}/${name}`, uid);
    const scope = { name, namespace, uid, clusterDomain: this.#clusterDomain };
    const peerCa = await this.#authorities.read(scope, 'peer');
    const clientCa = await this.#authorities.read(scope, 'client');
    const peers = new Map<string, CertificateState>();
    await forEachLimited(holders.members, MAX_READS, async (member) => {
      peers.set(member.name, await this.#peerState(scope, member, peerCa));
    });
    const running = holders.members.filter((one) => holders.live.has(`StatefulSet/${one.name}`));
    const context = spec?.tlsEnabled === true ? { ...scope, spec } : null;
    return {
      peerCa: peerCa === null ? null : { clusterId: peerCa.clusterId },
      clientCa: clientCa === null ? null : { keptBy: keepersOf(clientCa.secret) },
      authorities: {
        peer: peerCa === null ? null : observeCa(peerCa),
        client: clientCa === null ? null : observeCa(clientCa),
      },
      peers,
      ...(context === null
        ? WITHOUT_TLS
        : await this.#serving.state(inputsOf(context, holders, clientCa), running)),
    };
  }

  /** @param holders must match those given to {@link state}, or every reconcile would reissue a certificate. */
  async perform(
    context: ClusterContext,
    action: CertificateAction,
    holders: CertificateHolders,
  ): Promise<void> {
    const inputs = async (): Promise<ServingInputs> =>
      inputsOf(context, holders, await this.#authorities.read(context, 'client'));
    switch (action.type) {
      case 'make-ca':
        await this.#authorities.make(context, action.ca, action.clusterId);
        return;
      case 'keep-ca':
        await this.#authorities.keepClientCa(context, action.claims);
        return;
      case 'rotate-ca':
        await this.#authorities.rotate(context, action);
        return;
      case 'issue':
        await (action.member === null
          ? this.#serving.issue(await inputs())
          : this.#issuePeer(context, action.member));
        return;
      case 'change-signer':
        await this.#serving.change(await inputs(), action.step, action.time);
        return;
      case 'request-certificate':
        await this.#issuers.request(context, (await inputs()).subject);
        return;
      case 'withdraw-certificate':
        await this.#issuers.withdraw(context);
        return;
    }
  }

  /**
   * Returns the operator's client certificate for a cluster; null while the cluster has no valid peer CA. It exists
   * only in memory and is valid for two days.
   */
  async identity(cluster: string): Promise<OperatorIdentity | null> {
    const uid = this.#owners.get(cluster) ?? '';
    const ca = await this.#validPeerCa({ ...splitKey(cluster), uid });
    if (ca === null) return null;
    const kept = this.#identities.get(cluster);
    // The bundle starts with the signer, so it changes in every phase of a rotation.
    const bundle = trustBundle(ca);
    if (kept?.tls.ca === bundle && kept.clusterId === ca.clusterId && Date.now() < kept.renewAtMs)
      return kept;
    const pair = await issue({
      ca: ca.current,
      commonName: 'holdfast-operator',
      uris: [operatorUri(ca.clusterId)],
      days: OPERATOR_DAYS,
    });
    const renewAtMs = Date.now() + OPERATOR_DAYS * HALF * DAY_MS;
    const tls = { cert: pair.certificate, key: pair.key, ca: bundle };
    const identity = { clusterId: ca.clusterId, tls, renewAtMs };
    this.#identities.set(cluster, identity);
    return identity;
  }

  /**
   * Issues the certificate with which a backup job connects to a cluster's members; null while the cluster has no valid
   * peer CA.
   */
  async backupJobIdentity(owner: Owner): Promise<PemIdentity | null> {
    const ca = await this.#validPeerCa(owner);
    if (ca === null) return null;
    const pair = await issue({
      ca: ca.current,
      commonName: 'holdfast-courier',
      uris: [backupJobUri(ca.clusterId)],
      days: BACKUP_JOB_DAYS,
    });
    return { ...pair, ca: trustBundle(ca) };
  }

  /**
   * Returns a companion's certificate: the one in `secret`, or a new one if that is due. It has the lifetime of a
   * member's certificate, so that it outlasts an operator outage. An archiver has the permissions of a backup job.
   */
  async companionIdentity(
    owner: Owner,
    companion: Companion,
    secret: KubeObject | null,
  ): Promise<PemIdentity | null> {
    const ca = await this.#validPeerCa(owner);
    if (ca === null) return null;
    const uriOf = companion === 'archiver' ? backupJobUri : replicatorUri;
    const names = { uris: [uriOf(ca.clusterId)] };
    const kept = pairOf(secret);
    const isGood =
      kept !== null &&
      renewalReason(kept.certificate, names, ca.current.certificate, Date.now()) === null;
    const pair = isGood
      ? kept
      : await issue({ ca: ca.current, commonName: `holdfast-${companion}`, ...names });
    return { ...pair, ca: trustBundle(ca) };
  }

  forget(cluster: string): void {
    this.#identities.delete(cluster);
    this.#owners.delete(cluster);
    this.#issuers.forget(cluster);
  }

  async #validPeerCa(owner: Owner): Promise<Authority | null> {
    const ca = await this.#authorities.read(owner, 'peer');
    return ca !== null && expiryMs(ca.current.certificate) > Date.now() ? ca : null;
  }

  async #issuePeer(context: ClusterContext, name: string): Promise<void> {
    const { applier, secrets } = this.#env;
    const member = parseMemberName(name);
    const ca = await this.#validPeerCa(context);
    if (ca === null || member === undefined) return;
    const live = await secrets.read(context.namespace, peerTlsSecretName(context.name, name), 0);
    const names = peerNames(context, member, ca);
    const replaces = secretText(live, 'tls.crt');
    const pair = await this.#signing.run(() =>
      issue({ ca: ca.current, commonName: name, ...names, replaces }),
    );
    const manifest = peerTlsSecret(context, member, { ...pair, ca: trustBundle(ca) });
    secrets.wrote((await applier.apply(manifest, live ?? undefined, ownedBy(context.uid))).object);
  }

  async #peerState(
    scope: Owner & ClusterDnsScope,
    member: Member,
    ca: Authority | null,
  ): Promise<CertificateState> {
    const name = peerTlsSecretName(scope.name, member.name);
    const secret = await this.#env.secrets.readOwned(scope.namespace, name, scope.uid);
    const pair = pairOf(secret);
    if (ca === null || pair === null) return MISSING;
    const names = peerNames(scope, member, ca);
    const renew = renewalReason(pair.certificate, names, ca.current.certificate, Date.now());
    if (renew === 'Unreadable') return { renew, notAfter: null };
    const notAfter = new Date(expiryMs(pair.certificate)).toISOString();
    const trusts = secretText(secret, 'ca.crt') === trustBundle(ca);
    return { renew: renew ?? (trusts ? null : 'OtherIssuer'), notAfter };
  }
}

function inputsOf(
  context: ServingInputs['context'],
  { members, addresses, live }: CertificateHolders,
  ca: Authority | null,
): ServingInputs {
  return { context, subject: servingSubject(context, members, addresses), ca, live };
}

function peerNames(scope: ClusterDnsScope, member: Member, { clusterId }: Authority): SubjectNames {
  return { dnsNames: peerDnsNames(scope, member), uris: [memberUri(clusterId)] };
}
