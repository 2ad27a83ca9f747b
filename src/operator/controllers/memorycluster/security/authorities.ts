/**
 * Stores a cluster's two CAs in Secrets: the client CA, and the peer CA for members, backup jobs and the operator. The
 * peer CA's Secret also stores the cluster ID.
 *
 * `tls.crt` and `tls.key` are always the CA that signs, so an operator that cannot rotate CAs can use the Secret in any
 * phase. The other keys hold the state of a rotation (ca-rotation.ts). Each step is one conditional write.
 */
import { randomUUID } from 'node:crypto';
import { ANNOTATIONS, caSecretName } from '#api/names.ts';
import { FIELD_MANAGER, isLeftover, ownedBy, isAbandoned } from '#kube/apply.ts';
import type { MetadataPatch } from '#kube/apply.ts';
import { PATCH } from '#kube/client.ts';
import { isConflict, LeftoverError, NameTakenError } from '#kube/errors.ts';
import { pathOf } from '#kube/kinds.ts';
import { controllerOf } from '#kube/object.ts';
import type { KubeObject } from '#kube/object.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import type { ClaimReference, RotationStep } from '#operator/controllers/memorycluster/actions.ts';
import type { CaName, ObservedCa } from '#operator/controllers/memorycluster/observed.ts';
import { OWN_SECRET_MS, secretText } from '#operator/controllers/secrets.ts';
import { createCa, createSuccessor, crossSign } from '#control/pki/certificate.ts';
import { expiryMs } from '#control/pki/inspect.ts';
import { adoptNext, beginRotation, caPhase, finishRotation } from '#control/pki/rotation.ts';
import type { CaState } from '#control/pki/rotation.ts';
import { ownerReference, withoutEmpty } from '#control/resources/manifest.ts';
import type { ClusterContext, Manifest } from '#control/resources/manifest.ts';
import { caSecret } from '#control/resources/secrets.ts';
import type { PemPair } from '#control/resources/secrets.ts';

/** The MemoryCluster that Secrets belong to. */
export type Owner = Pick<ClusterContext, 'namespace' | 'name' | 'uid'>;

/** The content of a CA Secret. */
interface StoredCa extends CaState {
  /** The current client CA, signed by its predecessor; '' if there is none. */
  readonly cross: string;
  /** The token of the last `rotate-ca` command; '' if the last rotation was automatic. */
  readonly token: string;
  /** When the current phase began (RFC 3339); '' outside a rotation. */
  readonly since: string;
  /** When all members were first seen with the certificates of this phase (RFC 3339), or ''. */
  readonly loadedAt: string;
}

export interface Authority extends StoredCa {
  readonly secret: KubeObject;
  readonly clusterId: string;
}

export class Authorities {
  readonly #env: ControllerEnv;

  constructor(env: ControllerEnv) {
    this.#env = env;
  }

  /** Returns null if the CA does not exist, or if it is the peer CA and has no cluster ID. */
  async read({ namespace, name, uid }: Owner, ca: CaName): Promise<Authority | null> {
    // A cluster without TLS, or with another signer, never has a client CA. `make` notices one that exists by then.
    const missingMs = ca === 'client' ? OWN_SECRET_MS : 0;
    const { secrets } = this.#env;
    const secret = await secrets.readOwned(namespace, caSecretName(name, ca), uid, missingMs);
    const current = pairOf(secret);
    const clusterId = secret?.metadata.annotations?.[ANNOTATIONS.clusterId] ?? '';
    if (secret === null || current === null || (ca === 'peer' && clusterId === '')) return null;
    return {
      secret,
      clusterId,
      current,
      next: pairOf(secret, 'next'),
      previous: secretText(secret, 'previous.crt') || null,
      cross: secretText(secret, 'cross.crt'),
      token: secretText(secret, 'rotation-token'),
      since: secretText(secret, 'rotation-since'),
      loadedAt: secretText(secret, 'rotation-loaded-at'),
    };
  }

  /** Generates a CA and creates its Secret. If the Secret already exists, the existing CA wins. */
  async make(context: ClusterContext, ca: CaName, givenId: string): Promise<void> {
    // Members and the operator authenticate each other by the cluster ID. On the client CA, the ID identifies the
    // cluster whose claims own it.
    const clusterId = givenId === '' && ca === 'peer' ? randomUUID() : givenId;
    const pair = await createCa(`${context.name} ${ca} CA`, { mayCrossSign: ca === 'client' });
    const manifest = caSecret(context, ca, pair);
    const annotations = withoutEmpty({ [ANNOTATIONS.clusterId]: clusterId });
    const body = { ...manifest, metadata: { ...manifest.metadata, annotations } };
    try {
      this.#env.secrets.wrote(await this.#env.client.create(body, FIELD_MANAGER));
    } catch (error) {
      if (!isConflict(error)) throw error;
      await this.#handleExisting(context, manifest, givenId);
    }
  }

  /**
   * Adds `claims` as owners of the client CA, besides the cluster. Kubernetes deletes the Secret with its last owner.
   */
  async keepClientCa(context: ClusterContext, claims: readonly ClaimReference[]): Promise<void> {
    const { secret } = (await this.read(context, 'client')) ?? {};
    const { clusterId } = (await this.read(context, 'peer')) ?? {};
    if (secret === undefined || clusterId === undefined) return;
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

  /** Performs one step of a rotation. Rejects with a conflict if the Secret has changed since it was read. */
  async rotate(owner: Owner, step: RotationStep): Promise<void> {
    const before = await this.read(owner, step.ca);
    if (before === null) return;
    const { client, secrets, log } = this.#env;
    const { name, namespace = '', resourceVersion } = before.secret.metadata;
    const data = dataOf(await afterStep(before, step, owner.name));
    // After a conflict, the next read must not come from the cache.
    secrets.forget(namespace, name);
    const written = await client.request<KubeObject>({
      method: 'PATCH',
      path: pathOf('Secret', namespace, name),
      query: { fieldManager: FIELD_MANAGER },
      contentType: PATCH.merge,
      body: { metadata: { resourceVersion }, data },
    });
    secrets.wrote(written);
    log.info({ namespace, secret: name, step: step.step }, 'CA rotation step');
  }

  /**
   * Handles a CA Secret that already exists. A CA that another operator replica created is kept and gets the requested
   * ID. A CA without a controller is adopted if its ID matches. Otherwise, one that claims own is expected to be
   * deleted with them. Any other Secret is a name conflict.
   */
  async #handleExisting(
    context: ClusterContext,
    manifest: Manifest,
    givenId: string,
  ): Promise<void> {
    const { namespace, name } = manifest.metadata;
    const { applier, client, secrets } = this.#env;
    secrets.forget(namespace, name);
    const live = await client.find('Secret', namespace, name);
    if (live === undefined) return;
    const id = live.metadata.annotations?.[ANNOTATIONS.clusterId] ?? '';
    if (ownedBy(context.uid)(live)) {
      const annotations = { [ANNOTATIONS.clusterId]: givenId };
      if (givenId !== '' && id !== givenId) await this.#patch(live, { annotations });
      return;
    }
    const isKept = controllerOf(live) === undefined && keepersOf(live).length > 0;
    const mayAdopt = isKept
      ? id !== '' && id === givenId
      : isAbandoned(live, context.name) && (givenId === '' || [givenId, ''].includes(id));
    if (mayAdopt) {
      const ownerReferences = [ownerReference(context), ...(live.metadata.ownerReferences ?? [])];
      const metadata = { ...live.metadata, labels: manifest.metadata.labels, ownerReferences };
      secrets.wrote(await applier.repairMetadata({ ...live, metadata }));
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
}

async function afterStep(
  before: StoredCa,
  { ca, step, token, time }: RotationStep,
  cluster: string,
): Promise<StoredCa> {
  const phase = { since: time, loadedAt: '' };
  switch (step) {
    case 'begin': {
      // A request takes over a rotation that is in progress.
      if (caPhase(before) !== 'stable') return { ...before, token };
      const crossSigner = ca === 'client' ? before.current : null;
      const next = await createSuccessor(`${cluster} ${ca} CA`, crossSigner);
      return { ...before, ...beginRotation(before, next), ...phase, token };
    }
    case 'confirm':
      return { ...before, loadedAt: time };
    case 'adopt': {
      const { current, next } = before;
      if (next === null) return before;
      const canSign = ca === 'client' && expiryMs(current.certificate) > Date.parse(time);
      const cross = canSign ? await crossSign(next.certificate, current) : '';
      return { ...before, ...adoptNext(before), ...phase, cross };
    }
    case 'drop':
      return { ...before, ...finishRotation(before), ...phase };
    default:
      return { ...before, since: '', loadedAt: '' };
  }
}

/** Returns the merge patch for the Secret's data, in which null removes a key. */
function dataOf(ca: StoredCa): Readonly<Record<string, string | null>> {
  const texts = {
    'tls.crt': ca.current.certificate,
    'tls.key': ca.current.key,
    'next.crt': ca.next?.certificate ?? '',
    'next.key': ca.next?.key ?? '',
    'previous.crt': ca.previous ?? '',
    'cross.crt': ca.cross,
    'rotation-token': ca.token,
    'rotation-since': ca.since,
    'rotation-loaded-at': ca.loadedAt,
  };
  return Object.fromEntries(
    Object.entries(texts).map(([key, text]) => [key, Buffer.from(text).toString('base64') || null]),
  );
}

/** Returns the state of a CA without its keys. */
export function observeCa(ca: Authority): ObservedCa {
  const { current, previous, token, since, loadedAt } = ca;
  const phase = caPhase(ca);
  const isoOf = (pem: string): string => new Date(expiryMs(pem)).toISOString();
  return {
    phase: phase === 'stable' && since !== '' ? 'dropping' : phase,
    notAfter: isoOf(current.certificate),
    oldestNotAfter: isoOf(previous ?? current.certificate),
    token,
    since,
    loadedAt,
  };
}

/** Returns the UIDs of the claims that own `secret`. */
export function keepersOf(secret: KubeObject): readonly string[] {
  const owners = secret.metadata.ownerReferences ?? [];
  return owners.filter(({ kind }) => kind === 'PersistentVolumeClaim').map(({ uid }) => uid);
}

/** Returns the keys `<prefix>.crt` and `<prefix>.key` of a Secret; null if one is missing. */
export function pairOf(secret: KubeObject | null, prefix = 'tls'): PemPair | null {
  const certificate = secretText(secret, `${prefix}.crt`);
  const key = secretText(secret, `${prefix}.key`);
  return certificate === '' || key === '' ? null : { certificate, key };
}
