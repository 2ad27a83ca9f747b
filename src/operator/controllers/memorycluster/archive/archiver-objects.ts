/**
 * Applies and deletes the Kubernetes objects of archivers. Deployments are read by name and not watched, so the
 * operator needs no permission for them until a cluster enables archiving. The NetworkPolicy is watched. It is created
 * first and deleted last, so it shows whether any of the objects exists.
 */
import { createHash } from 'node:crypto';
import { bucketOf } from '#api/backups.ts';
import type { BackupLocation } from '#api/backups.ts';
import { ANNOTATIONS, archiverName, archiverPolicyName } from '#api/names.ts';
import { ownedBy } from '#kube/apply.ts';
import { isForbidden, isNotFound } from '#kube/errors.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import { INDEX } from '#operator/controllers/context.ts';
import type { ApplyArchiver } from '#operator/controllers/memorycluster/actions.ts';
import type { CertificateStore } from '#operator/controllers/memorycluster/security/certificates.ts';
import { REFERENCED_SECRET_MS } from '#operator/controllers/secrets.ts';
import {
  archiverDeployment,
  archiverPolicy,
  archiverSecret,
} from '#operator/resources/archiver.ts';
import { contentHash } from '#operator/resources/content-hash.ts';
import type { ClusterContext } from '#operator/resources/manifest.ts';
import { archiverPod } from './archiver-observer.ts';

interface Applied {
  readonly inputsHash: string;
  readonly atMs: number;
  /** The resourceVersion of the archiver's Secret. */
  readonly version: string;
}

export class ArchiverObjects {
  readonly #env: ControllerEnv;
  readonly #certificates: CertificateStore;
  readonly #nowMs: () => number;
  readonly #applied = new Map<string, Applied>();

  constructor(
    env: ControllerEnv,
    certificates: CertificateStore,
    nowMs = (): number => performance.now(),
  ) {
    this.#env = env;
    this.#certificates = certificates;
    this.#nowMs = nowMs;
  }

  /** Applies the objects if their inputs have changed, and otherwise every 20 seconds. */
  async apply(context: ClusterContext, action: ApplyArchiver): Promise<void> {
    const { namespace, name, uid } = context;
    const key = `${namespace}/${name}`;
    const inputsHash = contentHash({ context, action });
    const last = this.#applied.get(key);
    const atMs = this.#nowMs();
    if (last?.inputsHash === inputsHash && atMs - last.atMs < REFERENCED_SECRET_MS) {
      await this.#refreshPod(key, last.version);
      return;
    }
    this.forget(key);
    const { applier, secrets, backupEgress } = this.#env;
    const live = await secrets.read(namespace, archiverName(name), 0);
    const identity = await this.#certificates.archiverIdentity(context, live);
    if (identity === null) return;
    const isOurs = ownedBy(uid);
    const secret = archiverSecret(context, action.config, identity);
    await applier.apply(archiverPolicy(context, action.backups, backupEgress), undefined, isOurs);
    const { object } = await applier.apply(secret, live ?? undefined, isOurs);
    const secretsHash = await this.#hashSecrets(namespace, action.backups);
    await applier.apply(archiverDeployment(context, action, secretsHash), undefined, isOurs);
    const version = object.metadata.resourceVersion ?? '';
    this.#applied.set(key, { inputsHash, atMs, version });
    if (version === last?.version) await this.#refreshPod(key, version);
  }

  /** Deletes the objects. A terminating pod keeps its NetworkPolicy, because it still stores the last entries. */
  async delete(context: ClusterContext): Promise<void> {
    const { namespace, name } = context;
    const key = `${namespace}/${name}`;
    this.forget(key);
    const hasPods = this.#env.caches.Pod.by(INDEX.archiver, key).length > 0;
    try {
      await this.#deleteOwned(context, 'Deployment', archiverName(name));
    } catch (error) {
      // An operator without the permission for Deployments has not created one.
      if (hasPods || !isForbidden(error)) throw error;
    }
    if (hasPods) return;
    await this.#deleteOwned(context, 'Secret', archiverName(name));
    await this.#deleteOwned(context, 'NetworkPolicy', archiverPolicyName(name));
    this.#env.secrets.forget(namespace, archiverName(name));
  }

  forget(key: string): void {
    this.#applied.delete(key);
  }

  /**
   * Annotates the pod, which makes the kubelet update the mounted Secret. This happens one reconcile after the write,
   * so that the kubelet's cache has the new version.
   */
  async #refreshPod(key: string, version: string): Promise<void> {
    const pod = archiverPod(this.#env, key);
    if (pod === undefined || pod.metadata.annotations?.[ANNOTATIONS.certificates] === version)
      return;
    const { namespace = '', name, uid = '' } = pod.metadata;
    const annotations = { [ANNOTATIONS.certificates]: version };
    try {
      await this.#env.applier.patchMetadata('Pod', namespace, name, { uid, annotations });
    } catch (error) {
      if (!isNotFound(error)) throw error;
    }
  }

  /** The UID of each Secret salts the hash, because users who cannot read Secrets can see it. */
  async #hashSecrets(namespace: string, backups: BackupLocation): Promise<string> {
    const { secretName = '', caSecretName = '' } = bucketOf(backups) ?? {};
    const hash = createHash('sha256');
    for (const name of [secretName, caSecretName]) {
      const secret = name === '' ? null : await this.#env.secrets.read(namespace, name, 0);
      hash.update(JSON.stringify([secret?.metadata.uid, secret?.['data']]));
    }
    return hash.digest('hex');
  }

  async #deleteOwned(
    { namespace, uid }: ClusterContext,
    kind: 'Deployment' | 'Secret' | 'NetworkPolicy',
    name: string,
  ): Promise<void> {
    const { client } = this.#env;
    try {
      const object = await client.get(kind, namespace, name);
      if (ownedBy(uid)(object)) await client.delete(kind, namespace, name, object.metadata.uid);
    } catch (error) {
      if (!isNotFound(error)) throw error;
    }
  }
}
