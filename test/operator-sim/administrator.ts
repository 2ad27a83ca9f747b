/** Holds the administrator's manifests: creates the cluster, applies it again, and reverts all mistakes. */
import { ApiError } from '#kube/errors.ts';
import { fieldAt, type KubeObject, listAt, stringAt } from '#kube/object.ts';
import { FOLLOWED } from './database/shard.ts';
import { MAX_SHARDS } from './growth.ts';
import { CLASSES, conditionOf } from './kubernetes/pods.ts';
import { isDeleted, merged } from './kubernetes/store.ts';
import { chance, pick, randomHex } from './platform/platform.ts';
import { features } from './spec-changes.ts';
import { KEY_SECRET, lacksKey, isServed, shardsWithData, unrecognizableObjects } from './truth.ts';
import { CLUSTER, type World, IMAGE } from './world.ts';

const BACKUPS = { s3: { bucket: 'backups' } };
const MANIFEST = 'old/id/backup/manifest.json';

export class Administrator {
  /** The digest of the data with which the cluster must begin. */
  readonly seed = pick([undefined, undefined, undefined, undefined, MANIFEST, FOLLOWED]);
  /** The last spec that was no mistake. */
  good: Record<string, unknown>;
  /** The spec that was applied last. */
  applied: object;
  /** Every key that was ever in the Secret, newest first. */
  readonly keys: string[] = [];
  readonly #world: World;
  #hasLostStatus = false;

  constructor(world: World, isAutoscaled: boolean) {
    this.#world = world;
    this.good = {
      numShards: pick([1, 1, 2]),
      numReplicasPerShard: pick([0, 1, 1, 2]),
      deletionProtection: chance(0.25),
      backups: BACKUPS,
      storage: {
        reclaimPolicy: pick(['Retain', 'Delete']),
        ...(chance(0.3) && { storageClassName: pick(CLASSES) }),
        ...(chance(0.4) && { encryption: { secretName: KEY_SECRET } }),
      },
      ...(chance(0.1) && { image: 'holdfast:pinned' }),
      ...(chance(0.1) && { pointInTimeRecovery: { retentionDays: 1 } }),
      ...(this.seed === MANIFEST && { restoreFrom: { backups: BACKUPS, manifest: MANIFEST } }),
      ...(this.seed === FOLLOWED && { follow: { archive: { clusterName: 'source' } } }),
      ...(isAutoscaled && { numShards: 2, autoscaling: { maxShards: MAX_SHARDS } }),
      ...(features.has('users')
        ? pick([{}, { aclName: 'open-access' }, { aclName: 'apps' }])
        : { aclName: 'open-access' }),
    };
    this.applied = this.good;
    world.store.listeners.add((before, after) => {
      if (before?.kind === 'MemoryCluster' && before.status && !after?.status)
        this.#hasLostStatus = true;
    });
    world.log(`create ${JSON.stringify(this.good)}`);
    this.addKey(false);
    this.apply(this.good);
  }

  /** Returns false if the API server rejects the spec. */
  apply(spec: object): boolean {
    const { store, cluster } = this.#world;
    try {
      if (cluster === undefined)
        store.create({ kind: 'MemoryCluster', metadata: { name: CLUSTER }, spec });
      else store.put({ ...cluster, spec });
    } catch (error) {
      if (error instanceof ApiError) return false;
      throw error;
    }
    this.applied = spec;
    const encryption = fieldAt(spec, 'storage', 'encryption');
    if (encryption !== undefined) this.good = merged(this.good, { storage: { encryption } });
    // A restriction cannot be omitted again, so the good spec lifts it explicitly.
    if (
      fieldAt(spec, 'access', 'from') !== undefined ||
      listAt(spec, 'securityGroupIds').length > 0
    )
      this.good = merged(this.good, { access: { from: [{ namespaceSelector: {} }] } });
    if (stringAt(spec, 'tls', 'clientAuth') === 'Required')
      this.good = merged(this.good, { tls: { clientAuth: 'None' } });
    if (stringAt(spec, 'backups', 'encryption', 'secretName') !== '')
      this.good = merged(this.good, { backups: { encryption: { plaintext: true } } });
    return true;
  }

  addKey(keepsOthers: boolean): void {
    this.keys.unshift(`key${this.keys.length} ${randomHex(64)}`);
    this.#storeKeys(keepsOthers ? this.keys : this.keys.slice(0, 1));
  }

  #storeKeys(keys: readonly string[]): void {
    const secret: KubeObject = {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: KEY_SECRET },
      data: { key: btoa(keys.join('\n')) },
    };
    this.#world.store.apply(secret, 'kubectl');
  }

  #runsWith(limit: string): boolean {
    return this.#world.store.list('Pod').some((pod) => {
      const [container] = listAt(pod, 'spec', 'containers');
      const isRunning = stringAt(pod, 'status', 'phase') === 'Running';
      return isRunning && stringAt(container, 'resources', 'limits', 'memory') === limit;
    });
  }

  /** Applies the good manifests, and follows the advice in the status. */
  repair(): void {
    const world = this.#world;
    const { store, kubelet, cluster } = world;
    if (
      !store.get('Secret', KEY_SECRET) ||
      conditionOf(cluster, 'Restartable')?.reason === 'KeyMissing' ||
      [...kubelet.disks.values()].some((disk) => lacksKey(world, disk))
    )
      this.#storeKeys(this.keys);
    const { reason, message = '' } = conditionOf(cluster, 'Stalled') ?? {};
    // Only the status has the image that ran before a mistyped one, and a guess could downgrade the members.
    if (reason === 'ImageUnavailable' && this.#hasLostStatus)
      this.good = { image: IMAGE, ...this.good };
    // A standby keeps the shards with which it was formed, and a change during its creation may have come too late.
    const shards = shardsWithData(world);
    if (isServed(world) && shards[0].log.following.isFollowing)
      this.good = { ...this.good, numShards: shards.length };
    const [, kept] = /set numShards to (\d+)/.exec(message) ?? [];
    if (kept !== undefined) this.good = { ...this.good, numShards: Number(kept) };
    // The data has grown into memory that was added by mistake. A limit with which no pod has run is still a mistake.
    const [, limit] = /limits.memory stays (\w+).* of data/.exec(message) ?? [];
    if (limit !== undefined && 'autoscaling' in this.good && this.#runsWith(limit))
      this.good = { ...this.good, resources: fieldAt(cluster, 'status', 'effective', 'resources') };
    // A manifest without the field keeps a mistyped ACL.
    if (conditionOf(cluster, 'ACLSynced')?.reason === 'ACLNotFound')
      this.good = { aclName: 'generated-password', ...this.good };
    const [, adoptClusterId] = /adoptClusterId to ([-\w]+)/.exec(message) ?? [];
    if (adoptClusterId !== undefined)
      this.good = merged(this.good, { storage: { adoptClusterId } });
    for (const taken of unrecognizableObjects(world)) store.delete(taken, 'Orphan');
    if (cluster === undefined || !isDeleted(cluster)) this.apply(this.good);
    else this.apply(merged(this.applied, { finalSnapshotName: null }));
  }
}
