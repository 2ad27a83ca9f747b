/**
 * Reads and issues a cluster's certificates, which are stored in Secrets. There are two CAs: the client CA, and the
 * peer CA for members and the operator. The peer CA's Secret also stores the cluster ID. CA keys leave this file only
 * to be written to Secrets.
 */
import { randomUUID } from 'node:crypto';
import type { MemoryCluster } from '#api/kinds.ts';
import {
  ANNOTATIONS,
  caSecretName,
  memberDnsNames,
  peerDnsNames,
  peerTlsSecretName,
  servingNames,
  servingSecretName,
} from '#api/names.ts';
import type { ClusterDnsScope } from '#api/names.ts';
import type { Parsed } from '#api/schema/parse.ts';
import { isLeftover, ownedBy } from '#kube/apply.ts';
import type { MetadataPatch } from '#kube/apply.ts';
import { isConflict, LeftoverError, NameTakenError } from '#kube/errors.ts';
import { controllerOf, splitKey } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import type { ClaimReference } from '#operator/controllers/memorycluster/actions.ts';
import type { OperatorIdentity } from '#operator/controllers/memorycluster/membership/member-pool.ts';
import type {
  CertificateState,
  Certificates,
} from '#operator/controllers/memorycluster/observed.ts';
import { REFERENCED_SECRET_MS, secretText } from '#operator/controllers/secrets.ts';
import {
  backupJobUri,
  createCa,
  issue,
  memberUri,
  operatorUri,
} from '#operator/pki/certificate.ts';
import { inspect, isNamed, pairProblem, renewalReason } from '#operator/pki/inspect.ts';
import { splitNames } from '#operator/resources/certificate-names.ts';
import { ownerReference, withoutEmpty } from '#operator/resources/manifest.ts';
import type { ClusterContext, Manifest } from '#operator/resources/manifest.ts';
import { caSecret, peerTlsSecret, servingSecret } from '#operator/resources/secrets.ts';
import type { PemIdentity, PemPair } from '#operator/resources/secrets.ts';
import type { Member } from '#operator/topology/members.ts';
import type { ServiceAddresses } from './service-addresses.ts';

const OPERATOR_DAYS = 2;
/** Lifetime of a backup job's certificate. It is longer than a job may run. */
const BACKUP_JOB_DAYS = 2;
const HALF = 0.5;
const DAY_MS = 86_400_000;
const MISSING: CertificateState = { renew: 'Missing', notAfter: null };

/** The MemoryCluster that Secrets belong to. */
type Owner = Pick<ClusterContext, 'namespace' | 'name' | 'uid'>;

interface PeerCa extends PemPair {
  readonly clusterId: string;
}

export class CertificateStore {
  readonly #env: ControllerEnv;
  readonly #clusterDomain: string;
  /** The UID of each cluster, by cluster key. */
  readonly #owners = new Map<string, string>();
  readonly #identities = new Map<string, OperatorIdentity & { readonly renewAtMs: number }>();

  constructor(env: ControllerEnv, clusterDomain: string) {
    this.#env = env;
    this.#clusterDomain = clusterDomain;
  }

  /**
   * Returns the state of the cluster's certificates, including which of them must be issued again.
   *
   * @param running the subset of `members` that may already be advertised to clients
   */
  async state(
    object: KubeObject,
    cluster: Parsed<MemoryCluster>,
    members: readonly Member[],
    running: readonly Member[],
    addresses: ServiceAddresses,
  ): Promise<Certificates> {
    const { name, namespace = '', uid = '' } = object.metadata;
    this.#owners.set(`${namespace}/${name}`, uid);
    const owner: Owner = { namespace, name, uid };
    const peerCa = await this.#peerCa(owner);
    const clientSecret = await this.#clientSecret(owner);
    const clientCa = pairOf(clientSecret);
    const scope: ClusterDnsScope = { name, namespace, clusterDomain: this.#clusterDomain };
    const peers = new Map<string, CertificateState>();
    for (const member of members) {
      const secret = peerTlsSecretName(name, member.name);
      const names = peerNames(scope, member, peerCa?.clusterId ?? '');
      peers.set(member.name, await this.#leaf(owner, secret, names, peerCa));
    }
    const spec = cluster.ok ? cluster.value.spec : null;
    const hosts = memberDnsNames(scope, running);
    const extraNames = spec?.tls.extraNames ?? [];
    const names = {
      ...namesOf([...servingNames(scope, members), ...addresses.all, ...extraNames]),
      optionalAddresses: addresses.deferred,
    };
    return {
      peerCa: peerCa === null ? null : { clusterId: peerCa.clusterId },
      clientCa:
        clientCa === null
          ? null
          : { certificate: clientCa.certificate, keptBy: keepersOf(clientSecret) },
      serving:
        spec === null || !spec.tlsEnabled || spec.tls.secretName !== ''
          ? { renew: null, notAfter: null }
          : await this.#leaf(owner, servingSecretName(name), names, clientCa),
      peers,
      shown:
        spec?.tlsEnabled === true ? await this.#shown(owner, spec.tls.secretName, hosts) : null,
      given:
        spec === null || !spec.tlsEnabled || spec.tls.secretName === ''
          ? null
          : await this.#given(namespace, spec.tls.secretName),
    };
  }

  /** Generates a CA and creates its Secret. If the Secret already exists, the existing CA wins. */
  async makeCa(context: ClusterContext, ca: 'peer' | 'client', givenId: string): Promise<void> {
    // Members and the operator authenticate each other by the cluster ID. On the client CA, the ID identifies the
    // cluster whose claims own it.
    const clusterId = givenId === '' && ca === 'peer' ? randomUUID() : givenId;
    const pair = await createCa(`${context.name} ${ca} CA`);
    const manifest = caSecret(context, ca, pair);
    const annotations = withoutEmpty({ [ANNOTATIONS.clusterId]: clusterId });
    const body = { ...manifest, metadata: { ...manifest.metadata, annotations } };
    try {
      const made = await this.#env.client.create(body, 'holdfast-operator');
      this.#env.secrets.wrote(made);
    } catch (error) {
      if (!isConflict(error)) throw error;
      await this.#handleExistingCa(context, manifest, givenId);
    }
  }

  /**
   * Adds `claims` as owners of the client CA, besides the cluster. Kubernetes deletes the Secret with its last owner.
   */
  async keepClientCa(context: ClusterContext, claims: readonly ClaimReference[]): Promise<void> {
    const secret = await this.#clientSecret(context);
    const { clusterId } = (await this.#peerCa(context)) ?? {};
    if (secret === null || clusterId === undefined) return;
    const owners = claims.map(({ name, uid }) => ({
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      name,
      uid,
    }));
    await this.#patch(secret, {
      annotations: { [ANNOTATIONS.clusterId]: clusterId },
      ownerReferences: [ownerReference(context), ...owners],
    });
  }

  /**
   * Issues a member's peer certificate or, if `member` is null, the serving certificate for `members` and `addresses`.
   */
  async issue(
    context: ClusterContext,
    member: Member | null,
    members: readonly Member[],
    addresses: ServiceAddresses,
  ): Promise<void> {
    const { name } = context;
    if (member === null) {
      const ca = pairOf(await this.#clientSecret(context));
      if (ca === null) return;
      const { extraNames } = context.spec.tls;
      const names = namesOf([...servingNames(context, members), ...addresses.all, ...extraNames]);
      const pair = await issue({ ca, commonName: name, ...names });
      await this.#write(context, servingSecret(context, { ...pair, ca: ca.certificate }));
      return;
    }
    const ca = await this.#peerCa(context);
    if (ca === null) return;
    const names = peerNames(context, member, ca.clusterId);
    const pair = await issue({ ca, commonName: member.name, ...names });
    await this.#write(context, peerTlsSecret(context, member, { ...pair, ca: ca.certificate }));
  }

  /** Returns the operator's client certificate for a cluster. It exists only in memory and is valid for two days. */
  async identity(cluster: string): Promise<OperatorIdentity | null> {
    const uid = this.#owners.get(cluster) ?? '';
    const ca = await this.#peerCa({ ...splitKey(cluster), uid });
    if (ca === null) return null;
    const kept = this.#identities.get(cluster);
    if (
      kept?.ca === ca.certificate &&
      kept.clusterId === ca.clusterId &&
      Date.now() < kept.renewAtMs
    )
      return kept;
    const pair = await issue({
      ca,
      commonName: 'holdfast-operator',
      uris: [operatorUri(ca.clusterId)],
      days: OPERATOR_DAYS,
    });
    const identity = {
      clusterId: ca.clusterId,
      certificate: pair.certificate,
      key: pair.key,
      ca: ca.certificate,
      renewAtMs: Date.now() + OPERATOR_DAYS * HALF * DAY_MS,
    };
    this.#identities.set(cluster, identity);
    return identity;
  }

  /**
   * Issues the certificate with which a backup job connects to a cluster's members; null while the cluster has no peer
   * CA.
   */
  async backupJobIdentity(owner: Owner): Promise<PemIdentity | null> {
    const ca = await this.#peerCa(owner);
    if (ca === null) return null;
    const uris = [backupJobUri(ca.clusterId)];
    const pair = await issue({ ca, commonName: 'holdfast-courier', uris, days: BACKUP_JOB_DAYS });
    return { ...pair, ca: ca.certificate };
  }

  forget(cluster: string): void {
    this.#identities.delete(cluster);
    this.#owners.delete(cluster);
  }

  /**
   * Handles a CA Secret that already exists. A CA that another operator replica created is kept and gets the requested
   * ID. A CA that only claims own is adopted if its ID matches; otherwise it is expected to be deleted with the claims.
   * Any other Secret is a name conflict.
   */
  async #handleExistingCa(
    context: ClusterContext,
    manifest: Manifest,
    givenId: string,
  ): Promise<void> {
    const { namespace, name } = manifest.metadata;
    const live = await this.#env.secrets.read(namespace, name, 0);
    if (live === null) return;
    const id = live.metadata.annotations?.[ANNOTATIONS.clusterId] ?? '';
    if (ownedBy(context.uid)(live)) {
      const annotations = { [ANNOTATIONS.clusterId]: givenId };
      if (givenId !== '' && id !== givenId) await this.#patch(live, { annotations });
      return;
    }
    const isKept = controllerOf(live) === undefined && keepersOf(live).length > 0;
    if (isKept && id !== '' && id === givenId) {
      const owners = live.metadata.ownerReferences ?? [];
      await this.#patch(live, { ownerReferences: [ownerReference(context), ...owners] });
      return;
    }
    if (isKept || isLeftover(live, manifest)) throw new LeftoverError('Secret', name);
    throw new NameTakenError('Secret', name);
  }

  async #patch({ metadata }: KubeObject, change: Omit<MetadataPatch, 'uid'>): Promise<void> {
    const { applier, secrets } = this.#env;
    const { name, namespace = '', uid = '' } = metadata;
    secrets.wrote(await applier.patchMetadata('Secret', namespace, name, { uid, ...change }));
  }

  async #write(context: ClusterContext, manifest: Manifest): Promise<void> {
    const { applier, secrets } = this.#env;
    const { namespace, name } = manifest.metadata;
    const live = (await secrets.read(namespace, name, 0)) ?? undefined;
    const { object } = await applier.apply(manifest, live, ownedBy(context.uid));
    secrets.wrote(object);
  }

  async #peerCa(owner: Owner): Promise<PeerCa | null> {
    const name = caSecretName(owner.name, 'peer');
    const secret = await this.#env.secrets.readOwned(owner.namespace, name, owner.uid);
    const clusterId = secret?.metadata.annotations?.[ANNOTATIONS.clusterId] ?? '';
    const pair = pairOf(secret);
    return pair === null || clusterId === '' ? null : { ...pair, clusterId };
  }

  #clientSecret(owner: Owner): Promise<KubeObject | null> {
    const name = caSecretName(owner.name, 'client');
    return this.#env.secrets.readOwned(owner.namespace, name, owner.uid);
  }

  async #leaf(
    owner: Owner,
    name: string,
    names: Names,
    ca: PemPair | null,
  ): Promise<CertificateState> {
    const secret = await this.#env.secrets.readOwned(owner.namespace, name, owner.uid);
    const pair = pairOf(secret);
    if (ca === null || pair === null) return MISSING;
    const renew = renewalReason(pair.certificate, names, ca.certificate, Date.now());
    const trusts = secretText(secret, 'ca.crt').includes(ca.certificate.trim());
    if (renew === 'Unreadable') return { renew, notAfter: null };
    const notAfter = inspect(pair.certificate).notAfter.toISOString();
    return { renew: renew ?? (trusts ? null : 'OtherIssuer'), notAfter };
  }

  /** @param given the name of the user-supplied Secret, or '' */
  async #shown(
    { namespace, name, uid }: Owner,
    given: string,
    hosts: readonly string[],
  ): Promise<Certificates['shown']> {
    const { secrets } = this.#env;
    const secret =
      given === ''
        ? await secrets.readOwned(namespace, servingSecretName(name), uid)
        : await secrets.read(namespace, given, REFERENCED_SECRET_MS);
    try {
      const state = inspect(secretText(secret, 'tls.crt'));
      const namesMembers = hosts.length > 0 && hosts.every((host) => isNamed(state, host));
      return { namesMembers, notAfter: state.notAfter.toISOString() };
    } catch {
      return null;
    }
  }

  async #given(namespace: string, name: string): Promise<Certificates['given']> {
    const secret = await this.#env.secrets.read(namespace, name, REFERENCED_SECRET_MS);
    if (secret === null) return { problem: 'SecretNotFound', ca: '' };
    const pair = pairOf(secret);
    const ca = secretText(secret, 'ca.crt');
    if (pair !== null && pairProblem(pair, ca) === null) return { problem: null, ca };
    return { problem: 'SecretInvalid', ca: '' };
  }
}

interface Names {
  readonly dnsNames: readonly string[];
  readonly ipAddresses: readonly string[];
  readonly uris: readonly string[];
}

function peerNames(scope: ClusterDnsScope, member: Pick<Member, 'name'>, clusterId: string): Names {
  return { dnsNames: peerDnsNames(scope, member), ipAddresses: [], uris: [memberUri(clusterId)] };
}

/** Drops invalid names. accept.ts reports them. */
function namesOf(names: readonly string[]): Names {
  const { dnsNames, ipAddresses } = splitNames(names);
  return { dnsNames, ipAddresses, uris: [] };
}

/** Returns the UIDs of the claims that own `secret`. */
function keepersOf(secret: KubeObject | null): readonly string[] {
  const owners = secret?.metadata.ownerReferences ?? [];
  return owners.filter(({ kind }) => kind === 'PersistentVolumeClaim').map(({ uid }) => uid);
}

function pairOf(secret: KubeObject | null): PemPair | null {
  const certificate = secretText(secret, 'tls.crt');
  const key = secretText(secret, 'tls.key');
  return certificate === '' || key === '' ? null : { certificate, key };
}
