/**
 * Applies and deletes the Kubernetes objects of companions. Deployments are read by name and not watched, so the
 * operator needs no permission for them until a cluster has a companion. The NetworkPolicy is watched. It is created
 * first and deleted last, so it shows whether any of the objects exists.
 */
import { createHash, randomBytes } from 'node:crypto';
import { bucketOf } from '#api/backups.ts';
import { ANNOTATIONS, type Companion, companionName, companionPolicyName } from '#api/names.ts';
import { ownedBy, isAbandoned } from '#kube/apply.ts';
import { isForbidden, isNotFound } from '#kube/errors.ts';
import type { KubeObject } from '#kube/object.ts';
import type { ControllerEnv } from '#operator/controllers/context.ts';
import { INDEX } from '#operator/controllers/context.ts';
import type {
  ApplyArchiver,
  ApplyReplicator,
} from '#operator/controllers/memorycluster/actions.ts';
import type { CertificateStore } from '#operator/controllers/memorycluster/security/certificates.ts';
import {
  needsRecreation,
  withAllowedChanges,
} from '#operator/controllers/memorycluster/storage/unbound-claims.ts';
import { REFERENCED_SECRET_MS, secretText } from '#operator/controllers/secrets.ts';
import { archiverSpec } from '#control/resources/archiver.ts';
import {
  companionDeployment,
  companionPolicy,
  companionSecret,
  type CompanionSpec,
  SPOOL_KEY_FILE,
} from '#control/resources/companion.ts';
import { contentHash } from '#control/resources/content-hash.ts';
import type { ClusterContext, Manifest } from '#control/resources/manifest.ts';
import { replicatorSpec } from '#control/resources/replicator.ts';
import { companionPod } from './observer.ts';

interface Applied {
  readonly inputsHash: string;
  readonly atMs: number;
  /** The resourceVersion of the companion's Secret. */
  readonly version: string;
}

export class CompanionObjects {
  readonly #env: ControllerEnv;
  readonly #certificates: CertificateStore;
  readonly #nowMs: () => number;
  readonly #applied: Record<Companion, Map<string, Applied>> = {
    archiver: new Map(),
    replicator: new Map(),
  };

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
  async apply(context: ClusterContext, action: ApplyArchiver | ApplyReplicator): Promise<void> {
    const { backupEgress } = this.#env;
    const spec =
      action.type === 'apply-archiver'
        ? archiverSpec(action, backupEgress)
        : replicatorSpec(context, action, backupEgress);
    const key = `${context.namespace}/${context.name}`;
    const applied = this.#applied[spec.companion];
    const inputsHash = contentHash({ context, action });
    const last = applied.get(key);
    const atMs = this.#nowMs();
    if (last?.inputsHash === inputsHash && atMs - last.atMs < REFERENCED_SECRET_MS) {
      await this.#refreshPod(key, spec.companion, last.version);
      return;
    }
    applied.delete(key);
    const version = await this.#write(context, spec);
    if (version === null) return;
    applied.set(key, { inputsHash, atMs, version });
    if (version === last?.version) await this.#refreshPod(key, spec.companion, version);
  }

  /** Deletes only the Deployment. */
  async stop(context: ClusterContext, companion: Companion): Promise<void> {
    this.#applied[companion].delete(`${context.namespace}/${context.name}`);
    try {
      await this.#deleteOwned(context, 'Deployment', companionName(context.name, companion));
    } catch (error) {
      // An operator without the permission for Deployments has not created one.
      if (this.#hasPods(context, companion) || !isForbidden(error)) throw error;
    }
  }

  /** Deletes the objects. A terminating pod keeps its NetworkPolicy, because it still stores the last entries. */
  async delete(context: ClusterContext, companion: Companion): Promise<void> {
    await this.stop(context, companion);
    if (this.#hasPods(context, companion)) return;
    const name = companionName(context.name, companion);
    if (companion === 'replicator') await this.#deleteOwned(context, 'PersistentVolumeClaim', name);
    await this.#deleteOwned(context, 'Secret', name);
    await this.#deleteOwned(context, 'NetworkPolicy', companionPolicyName(context.name, companion));
    this.#env.secrets.forget(context.namespace, name);
  }

  forget(key: string): void {
    for (const applied of Object.values(this.#applied)) applied.delete(key);
  }

  /** Returns the resourceVersion of the Secret, or null if no certificate can be issued. */
  async #write(context: ClusterContext, spec: CompanionSpec): Promise<string | null> {
    const { namespace, name, uid } = context;
    const { companion, spoolClaim } = spec;
    const { applier, secrets } = this.#env;
    const live = await secrets.read(namespace, companionName(name, companion), 0);
    const identity = await this.#certificates.companionIdentity(context, companion, live);
    if (identity === null) return null;
    const isOurs = ownedBy(uid);
    const spoolKey = spoolClaim === undefined ? '' : spoolKeyOf(live);
    const secret = companionSecret(context, spec, identity, spoolKey);
    await applier.apply(companionPolicy(context, spec), undefined, isOurs);
    const { object } = await applier.apply(secret, live ?? undefined, isOurs);
    // The pod must not mount a claim of that name that has another owner.
    if (spoolClaim !== undefined) await this.#applySpool(context, spoolClaim);
    const secretsHash = await this.#hashSecrets(namespace, spec);
    await applier.apply(companionDeployment(context, spec, secretsHash), undefined, isOurs);
    return object.metadata.resourceVersion ?? '';
  }

  async #applySpool({ namespace, uid }: ClusterContext, claim: Manifest): Promise<void> {
    const { applier, client, caches } = this.#env;
    const live = caches.PersistentVolumeClaim.get(`${namespace}/${claim.metadata.name}`);
    const now = new Date().toISOString();
    if (live !== undefined && ownedBy(uid)(live) && needsRecreation(live, claim, now)) {
      // The next apply creates the claim again.
      await client.deleteUnchanged(live);
    } else {
      const manifest = live === undefined ? claim : withAllowedChanges(live, claim);
      await applier.apply(manifest, undefined, ownedBy(uid));
    }
  }

  #hasPods({ namespace, name }: ClusterContext, companion: Companion): boolean {
    return this.#env.caches.Pod.by(INDEX[companion], `${namespace}/${name}`).length > 0;
  }

  /**
   * Annotates the pod, which makes the kubelet update the mounted Secret. This happens one reconcile after the write,
   * so that the kubelet's cache has the new version.
   */
  async #refreshPod(key: string, companion: Companion, version: string): Promise<void> {
    const pod = companionPod(this.#env, companion, key);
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
  async #hashSecrets(namespace: string, spec: CompanionSpec): Promise<string> {
    const names = [spec.backups, ...(spec.source ? [spec.source] : [])].flatMap((location) => {
      const { secretName = spec.secretName ?? '', caSecretName = '' } = bucketOf(location) ?? {};
      return [secretName, caSecretName];
    });
    const hash = createHash('sha256');
    for (const name of names) {
      const secret = name === '' ? null : await this.#env.secrets.read(namespace, name, 0);
      hash.update(JSON.stringify([secret?.metadata.uid, secret?.['data']]));
    }
    return hash.digest('hex');
  }

  async #deleteOwned(
    { namespace, name: cluster, uid }: ClusterContext,
    kind: 'Deployment' | 'Secret' | 'NetworkPolicy' | 'PersistentVolumeClaim',
    name: string,
  ): Promise<void> {
    const { client } = this.#env;
    try {
      const object = await client.get(kind, namespace, name);
      if (ownedBy(uid)(object) || isAbandoned(object, cluster))
        await client.delete(kind, namespace, name, object.metadata.uid);
    } catch (error) {
      if (!isNotFound(error)) throw error;
    }
  }
}

/** Returns the existing key file, or a new one. */
function spoolKeyOf(secret: KubeObject | null): string {
  return secretText(secret, SPOOL_KEY_FILE) || `spool ${randomBytes(32).toString('hex')}\n`;
}
