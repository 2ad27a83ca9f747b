/**
 * Requests a cluster's server certificate from cert-manager, and finds out why there is none. The objects are polled by
 * name instead of watched, so the operator needs cert-manager's CRDs only for clusters that set `tls.issuerRef`.
 */
import { clientHost, issuedSecretName, memberHost } from '#api/names.ts';
import { truncatedList } from '#api/truncated-list.ts';
import { FIELD_MANAGER, ownedBy } from '#kube/apply.ts';
import { ApiError, isNotFound } from '#kube/errors.ts';
import type { KindName } from '#kube/kinds.ts';
import { listAt, numberAt, stringAt } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import { applyNeeded } from '#kube/owned-fields.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import type { IssuerProblem } from '#operator/controllers/memorycluster/observed.ts';
import { REFERENCED_SECRET_MS, secretText } from '#operator/controllers/secrets.ts';
import {
  expiryMs,
  inspect,
  isNamed,
  lacksRoot,
  pairProblem,
  signerOf,
} from '#control/pki/inspect.ts';
import { joinBundle } from '#control/pki/rotation.ts';
import { issuerCertificate } from '#control/resources/issuer-certificate.ts';
import type { ClusterScope, Manifest } from '#control/resources/manifest.ts';
import type { PemIdentity } from '#control/resources/secrets.ts';
import { type Owner, pairOf } from './authorities.ts';
import type { ServingSubject } from './serving-names.ts';

/** The polling interval while the certificate is not ready. */
const PENDING_MS = 2000;
const LONGEST_MESSAGE = 500;

/** The objects of cert-manager for one cluster, as read at one time. */
interface Reading {
  readonly readAtMs: number;
  readonly certificate: KubeObject | null;
  readonly secret: KubeObject | null;
  readonly problem: IssuerProblem | null;
}

export interface IssuerState {
  /** The issued certificate; null if there is none that members can use. */
  readonly identity: PemIdentity | null;
  readonly problem: IssuerProblem | null;
  /** True if {@link Issuers.request} has work to do. */
  readonly isOutdated: boolean;
}

export class Issuers {
  readonly #env: ControllerEnv;
  readonly #readings = new Map<string, Reading>();

  constructor(env: ControllerEnv) {
    this.#env = env;
  }

  /** Never rejects because of cert-manager, so that the rest of the cluster is still reconciled. */
  async state(context: ClusterScope, subject: ServingSubject): Promise<IssuerState> {
    const reading = await this.#reading(context);
    const { certificate, secret } = reading;
    const isOutdated =
      reading.problem?.reason !== 'IssuerNotSupported' &&
      (certificate === null ||
        isUnowned(secret, certificate) ||
        applyNeeded(wanted(context, subject, certificate), certificate, FIELD_MANAGER) !== null);
    const pair = pairOf(secret);
    if (pair === null) {
      return { identity: null, problem: reading.problem ?? issuing(context), isOutdated };
    }
    const identity = { ...pair, ca: joinBundle([secretText(secret, 'ca.crt')]) };
    const unusable = whyUnusable(context, identity);
    if (unusable !== null) {
      return { identity: null, problem: reading.problem ?? unusable, isOutdated };
    }
    const omitted = isOutdated ? issuing(context) : omittedNames(identity, subject.dnsNames);
    const rootless = missingRoot(issuedSecretName(context.name), identity);
    return { identity, problem: reading.problem ?? rootless ?? omitted, isOutdated };
  }

  /** Applies the Certificate, and makes it the owner of its Secret so that the key is deleted with it. */
  async request(context: ClusterScope, subject: ServingSubject): Promise<void> {
    const { applier } = this.#env;
    const { certificate, secret } = await this.#reading(context);
    const manifest = wanted(context, subject, certificate);
    const { object } = await applier.apply(manifest, undefined, ownedBy(context.uid));
    this.#readings.delete(keyOf(context));
    if (!isUnowned(secret, object)) return;
    const { name, uid = '' } = object.metadata;
    await applier.patchMetadata('Secret', context.namespace, name, {
      uid: secret?.metadata.uid ?? '',
      ownerReferences: [{ apiVersion: manifest.apiVersion, kind: manifest.kind, name, uid }],
    });
  }

  /** Returns true if this process has looked for the cluster's Certificate and has not deleted it since. */
  isKnown(owner: Owner): boolean {
    return this.#readings.has(keyOf(owner));
  }

  /** Deletes the Certificate, if the cluster owns one. */
  async withdraw(owner: Owner): Promise<void> {
    const name = issuedSecretName(owner.name);
    const found = await this.#get('Certificate', owner.namespace, name);
    if (!(found instanceof ApiError) && ownedBy(owner.uid)(found)) {
      await this.#env.client.delete('Certificate', owner.namespace, name, found.metadata.uid);
    }
    this.forget(keyOf(owner));
    this.#env.secrets.forget(owner.namespace, name);
  }

  forget(cluster: string): void {
    this.#readings.delete(cluster);
  }

  async #reading(context: ClusterScope): Promise<Reading> {
    const kept = this.#readings.get(keyOf(context));
    const maxAgeMs = kept?.problem === null ? REFERENCED_SECRET_MS : PENDING_MS;
    if (kept !== undefined && Date.now() - kept.readAtMs < maxAgeMs) return kept;
    const reading = { ...(await this.#read(context)), readAtMs: Date.now() };
    this.#readings.set(keyOf(context), reading);
    return reading;
  }

  async #read(context: ClusterScope): Promise<Omit<Reading, 'readAtMs'>> {
    const { namespace } = context;
    const name = issuedSecretName(context.name);
    const certificate = await this.#get('Certificate', namespace, name);
    const none = { certificate: null, secret: null };
    if (certificate instanceof ApiError) {
      return { ...none, problem: whyUnread(certificate, name) ?? issuing(context) };
    }
    if (!ownedBy(context.uid)(certificate)) return { ...none, problem: issuing(context) };
    // The Secret is read second, so that it is at least as new as the Certificate's conditions.
    const secret = await this.#env.secrets.read(namespace, name, 0);
    const problem = (await this.#issuerProblem(context)) ?? progressOf(context, certificate);
    return { certificate, secret, problem };
  }

  /** Checks cert-manager's own kinds of issuer. The operator has no permission to read others. */
  async #issuerProblem({ namespace, spec }: ClusterScope): Promise<IssuerProblem | null> {
    const { name = '', kind, group } = spec.tls.issuerRef ?? {};
    if (group !== 'cert-manager.io') return null;
    if (kind !== 'Issuer' && kind !== 'ClusterIssuer') {
      const message = `cert-manager has no kind ${kind}; set tls.issuerRef.kind to Issuer or ClusterIssuer`;
      return { reason: 'IssuerNotFound', message };
    }
    const issuer = await this.#get(kind, namespace, name);
    if (issuer instanceof ApiError) {
      const message = `${kind} ${name} not found`;
      return isNotFound(issuer) ? { reason: 'IssuerNotFound', message } : null;
    }
    const ready = conditionOf(issuer, 'Ready');
    if (stringAt(ready, 'status') === 'True') return null;
    const why = messageOf(ready) || 'it has no status; check that cert-manager is running';
    return { reason: 'IssuerNotReady', message: `${kind} ${name} is not ready: ${why}` };
  }

  async #get(kind: KindName, namespace: string, name: string): Promise<KubeObject | ApiError> {
    try {
      return await this.#env.client.get(kind, namespace, name);
    } catch (error) {
      if (error instanceof ApiError) return error;
      throw error;
    }
  }
}

function keyOf({ namespace, name }: Owner): string {
  return `${namespace}/${name}`;
}

/** An optional address is not added, because each change is a request to the issuer, but it is not removed either. */
function wanted(
  context: ClusterScope,
  { dnsNames, ipAddresses, optionalAddresses }: ServingSubject,
  live: KubeObject | null,
): Manifest {
  const present = listAt(live, 'spec', 'ipAddresses');
  const due = ipAddresses.filter(
    (one) => present.includes(one) || !optionalAddresses.includes(one),
  );
  return issuerCertificate(context, dnsNames, due);
}

function isUnowned(secret: KubeObject | null, { metadata }: KubeObject): boolean {
  if (secret?.metadata.annotations?.['cert-manager.io/certificate-name'] !== metadata.name)
    return false;
  return (secret.metadata.ownerReferences ?? []).length === 0;
}

function issuing({ name }: Owner): IssuerProblem {
  const message = `waiting for cert-manager to issue Certificate ${issuedSecretName(name)}`;
  return { reason: 'Issuing', message };
}

/** Returns null if only the object is missing. The API server's error for an unknown kind does not name the object. */
function whyUnread(error: ApiError, name: string): IssuerProblem | null {
  if (isNotFound(error)) {
    const message = 'tls.issuerRef requires cert-manager, which is not installed';
    return error.message.includes(name) ? null : { reason: 'IssuerNotSupported', message };
  }
  const message = `Certificate ${name} cannot be read: ${error.message.slice(0, LONGEST_MESSAGE)}`;
  return { reason: error.status === 403 ? 'IssuerNotSupported' : 'IssuerNotReady', message };
}

function progressOf(context: ClusterScope, certificate: KubeObject): IssuerProblem | null {
  const { name, generation = 0 } = certificate.metadata;
  const attempt = conditionOf(certificate, 'Issuing');
  if (stringAt(attempt, 'status') === 'False') {
    const message = `Certificate ${name} was not issued: ${messageOf(attempt)}`;
    return { reason: 'IssuerRefused', message };
  }
  const ready = conditionOf(certificate, 'Ready');
  const isCurrent = numberAt(ready, 'observedGeneration') >= generation;
  return stringAt(ready, 'status') === 'True' && isCurrent ? null : issuing(context);
}

function whyUnusable(context: ClusterScope, identity: PemIdentity): IssuerProblem | null {
  const secret = `Secret ${issuedSecretName(context.name)}`;
  const damage = pairProblem(identity, identity.certificate);
  if (damage !== null) return { reason: 'SecretInvalid', message: `${secret}: ${damage}` };
  const signer = signerOf(identity.certificate, identity.ca);
  if (signer === null) {
    const message = `${secret} has no ca.crt that verifies its certificate; use an issuer that provides its CA`;
    return { reason: 'IssuerCaMissing', message };
  }
  if (Math.min(expiryMs(identity.certificate), expiryMs(signer)) <= Date.now()) {
    return { reason: 'Expired', message: `the certificate in ${secret} or its CA has expired` };
  }
  // Clients need these two names to reach every member, including one that has no Service yet.
  return omittedNames(identity, [clientHost(context), memberHost(context, 'any')]);
}

/** Such a certificate stays usable, because some clients accept it and need its renewals. */
export function missingRoot(
  secret: string,
  { certificate, ca }: Pick<PemIdentity, 'certificate' | 'ca'>,
): IssuerProblem | null {
  if (!lacksRoot(certificate, ca)) return null;
  const message = `ca.crt in Secret ${secret} does not lead to a root CA, so OpenSSL clients reject the certificate; provide the root and every intermediate CA`;
  return { reason: 'RootCaMissing', message };
}

function omittedNames(
  { certificate }: PemIdentity,
  names: readonly string[],
): IssuerProblem | null {
  const dnsNames = new Set(inspect(certificate).dnsNames);
  const omitted = names
    .filter((name) => !isNamed(dnsNames, name))
    .map((name) => name.replace(/^any-0\./, '*.'));
  if (omitted.length === 0) return null;
  return { reason: 'IssuerRefused', message: `the issuer omitted ${truncatedList(omitted)}` };
}

function conditionOf(object: KubeObject, type: string): unknown {
  return listAt(object, 'status', 'conditions').find((one) => stringAt(one, 'type') === type);
}

function messageOf(condition: unknown): string {
  return stringAt(condition, 'message').slice(0, LONGEST_MESSAGE);
}
