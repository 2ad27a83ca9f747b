/**
 * Injects the mistakes of administrators and their tools, and the operator's own failures. The victims are whatever
 * objects the API server has. A mistake is skipped if it would destroy the data without any action of the operator.
 */
import { COMMANDS } from '#api/names.ts';
import { ApiError } from '#kube/errors.ts';
import { fieldAt, type KubeObject, listAt } from '#kube/object.ts';
import { WATCHED } from '#operator/controllers/context.ts';
import type { Access } from './access.ts';
import type { Administrator } from './administrator.ts';
import { RESTARTED_AT } from './convergence.ts';
import { conditionOf } from './kubernetes/pods.ts';
import { CLAIM, isDeleted, merged, timestamp } from './kubernetes/store.ts';
import { chance, pick, platform, randomHex } from './platform/platform.ts';
import { RETIRED, type Rules } from './rules.ts';
import { chooseField, features, specChange } from './spec-changes.ts';
import { claimOf, copiesOf, diskOf, KEY_SECRET, keepsRunning } from './truth.ts';
import { CLUSTER, type World } from './world.ts';

/** Returns a description, or '' if the fault is not possible now. */
type Fault = () => string;

const upTo = (most: number): number => 1 + platform.random.below(most);

export class Faults {
  readonly #world: World;
  readonly #administrator: Administrator;
  readonly #rules: Rules;
  /** Earlier states of the namespace. */
  readonly #copies: KubeObject[][] = [];
  readonly #enabled: readonly Fault[];
  /** Each run returns to one field and one kind, so that their faults follow each other. */
  readonly #field = chooseField();
  #kind = '';

  constructor(world: World, administrator: Administrator, rules: Rules, access: Access | null) {
    this.#world = world;
    this.#administrator = administrator;
    this.#rules = rules;
    const weighted: [number, Fault][] = [
      [8, () => this.#changeSpec()],
      [
        2,
        () =>
          administrator.applied !== administrator.good &&
          !isDeleted(world.cluster) &&
          administrator.apply(administrator.good)
            ? 'revert the spec'
            : '',
      ],
      [7, () => this.#delete(this.#victims())],
      [3, () => this.#restoreCopy()],
      [3, () => this.#strip(this.#victims())],
      [1, () => this.#deleteCluster()],
      [1, () => this.#restoreNamespace()],
      [1, () => this.#refuse()],
      [2, () => this.#changeKey()],
      [2, () => this.#command()],
      [1, () => this.#rolloutRestart()],
      [1, () => this.#editTemplates()],
      [1, () => this.#snapshot()],
      [1, () => this.#crashMember()],
    ];
    if (access !== null) weighted.push([10, () => access.change()]);
    // Each run omits some kinds of faults, so that the others combine more often.
    this.#enabled = weighted
      .filter((_, at) => at === 0 || chance(0.55))
      .flatMap(([weight, fault]) => Array.from({ length: weight }, () => fault));
  }

  inject(): void {
    const world = this.#world;
    this.#copies.push(world.store.all());
    if (world.cluster === undefined && this.#administrator.apply(this.#administrator.applied))
      world.log('apply the manifest again');
    if (chance(0.4)) world.log(this.#disturbOperator());
    for (let attempt = 0; attempt < 20; attempt++) {
      const text = pick(this.#enabled)();
      if (text !== '') {
        world.log(text);
        return;
      }
    }
  }

  #disturbOperator(): string {
    const world = this.#world;
    const [ticks, writes] = [upTo(8), upTo(12)];
    const after = (text: string, run: Fault): string => {
      world.ambush = { writes, run: () => world.log(`during a reconcile: ${run()}`) };
      return `${text} after ${writes} writes`;
    };
    const crash = () => {
      world.crash(ticks);
      return `the operator is down for ${ticks} ticks`;
    };
    const lag = () => {
      const kinds = WATCHED.filter(() => chance(0.35));
      for (const kind of kinds) world.api.lags.set(kind, ticks);
      return `stale caches for ${ticks} ticks: ${kinds.join(', ')}`;
    };
    const outage = () => {
      const name = pick(['cutOff', 'lossy'] as const);
      world.outages[name] = ticks;
      return `the operator is ${name} for ${ticks} ticks`;
    };
    // No read can exclude that a pod, a claim or a key is deleted just before the next request.
    const racing = () =>
      this.#delete(
        this.#victims().filter(
          ({ kind, metadata }) =>
            ![CLAIM, 'Pod', 'StatefulSet'].includes(kind) && metadata.name !== KEY_SECRET,
        ),
      );
    return pick([
      crash,
      lag,
      lag,
      outage,
      () => after('a crash', crash),
      () => after('stale caches', lag),
      () => after('a deletion', racing),
    ])();
  }

  /** Returns one object, or all objects of a kind. Kinds that hold state are chosen more often. */
  #victims(objects = this.#world.store.all()): KubeObject[] {
    const kinds = objects.map(({ kind }) => kind);
    const durable = kinds.filter((kind) =>
      [CLAIM, 'ConfigMap', 'Snapshot', 'MemoryCluster'].includes(kind),
    );
    const choices = [
      kinds,
      [...new Set(kinds)],
      [...new Set(durable)],
      kinds.filter((kind) => kind === this.#kind),
    ];
    const kind = pick(pick(choices)) ?? pick(kinds);
    this.#kind ||= kind;
    const all = objects.filter((object) => object.kind === kind && !isDeleted(object));
    return all.length === 0 || chance(0.6) ? all : [pick(all)];
  }

  get #mayStopPods(): boolean {
    return !this.#world.store.list(CLAIM).some(isDeleted);
  }

  #mayDelete(claims: readonly KubeObject[]): boolean {
    const world = this.#world;
    const disks = claims.flatMap((claim) => diskOf(world, claim) ?? []);
    const isUnused = (claim: KubeObject | undefined) =>
      claim?.metadata.labels?.[RETIRED] !== undefined;
    return disks.every((disk) => {
      const { shard } = disk;
      if (shard === null) return false;
      const copies = copiesOf(world, shard);
      if (!copies.includes(disk) && isUnused(claimOf(world, disk))) return true;
      if (copies.length < shard.log.voters.length) return false;
      // A voter whose volume is being replaced is already missing.
      if (copies.some((copy) => copy !== disk && !copy.isOpen && isUnused(claimOf(world, copy))))
        return false;
      return (
        copies.every((copy) => keepsRunning(world, copy)) ||
        (disks.length === 1 && this.#mayStopPods)
      );
    });
  }

  #delete(victims: readonly KubeObject[]): string {
    const { kind = 'MemoryCluster' } = victims.at(0) ?? {};
    if (kind === 'MemoryCluster' || (kind === CLAIM && !this.#mayDelete(victims))) return '';
    if ((kind === 'Pod' || kind === 'StatefulSet') && !this.#mayStopPods) return '';
    const policy = kind === 'StatefulSet' && chance(0.3) ? 'Orphan' : 'Background';
    for (const victim of victims) {
      if (kind === 'Snapshot') this.#rules.backups.delete(victim.metadata.name);
      this.#world.store.delete(victim, policy);
    }
    return describe(`delete (${policy})`, victims);
  }

  #strip(victims: readonly KubeObject[]): string {
    const { kind = '', metadata } = victims.at(0) ?? {};
    const label = pick(Object.keys(metadata?.labels ?? {}));
    const patch = ['MemoryCluster', 'Snapshot'].includes(kind)
      ? { status: null }
      : {
          metadata: pick([
            { ownerReferences: null },
            { labels: null },
            { labels: { [label]: null } },
          ]),
        };
    for (const victim of victims) this.#world.store.patch(victim, patch);
    return describe(`strip ${JSON.stringify(patch)} from`, victims);
  }

  /** A restore leaves existing pods alone, and cannot bring a deleted volume or backup back. */
  #restoreCopy(): string {
    const { store, cluster } = this.#world;
    const restored = this.#victims(pick(this.#copies)).filter((old) => {
      const { kind, metadata } = old;
      const live = store.get(kind, metadata.name);
      const isOwned = (metadata.ownerReferences ?? []).every(
        ({ uid }) => uid === cluster?.metadata.uid,
      );
      if (
        live === old ||
        kind === 'Pod' ||
        (live && isDeleted(live)) ||
        (kind === 'StatefulSet' && !this.#mayStopPods)
      )
        return false;
      if (
        [CLAIM, 'Snapshot', 'MemoryCluster'].includes(kind) &&
        (live?.metadata.uid !== metadata.uid || !isOwned || isDeleted(cluster))
      )
        return false;
      if (kind === 'Snapshot' && fieldAt(old, 'status', 'manifest') === undefined)
        this.#rules.backups.delete(metadata.name);
      try {
        if (live === undefined) store.create(old);
        else store.put(merged(old, { metadata: { uid: live.metadata.uid } }));
      } catch (error) {
        if (error instanceof ApiError) return false;
        throw error;
      }
      if (kind === 'MemoryCluster') this.#administrator.applied = old.spec as object;
      return true;
    });
    return describe('restore an older copy of', restored);
  }

  #deleteCluster(): string {
    const { store, cluster } = this.#world;
    if (cluster === undefined || isDeleted(cluster) || !this.#rules.hasServed) return '';
    const isOrphaning = chance(0.6) || !this.#mayStopPods;
    // Without a finalizer, Kubernetes deletes owned claims before the operator can see the new policy.
    if (
      !isOrphaning &&
      !cluster.metadata.finalizers?.length &&
      store.list(CLAIM).some(({ metadata }) => metadata.ownerReferences)
    )
      return '';
    const patch = {
      deletionProtection: false,
      finalSnapshotName: null,
      ...(!isOrphaning && { storage: { reclaimPolicy: 'Retain' } }),
    };
    this.#administrator.apply(merged(this.#administrator.applied, patch));
    store.delete(cluster, isOrphaning ? 'Orphan' : 'Background');
    return `delete the cluster and ${isOrphaning ? 'orphan its objects' : 'retain its claims'}`;
  }

  /**
   * Like a backup tool, this gives every object a new UID and another field manager, and drops its owners and its
   * status.
   */
  #restoreNamespace(): string {
    const { store, cluster } = this.#world;
    if (!this.#mayStopPods || isDeleted(cluster) || !this.#rules.hasServed) return '';
    const objects = store.all();
    for (const object of objects) store.erase(object);
    for (const object of objects) {
      if (isDeleted(object) || object.kind === 'Pod' || object.kind === 'Job') continue;
      const managedFields = [
        { ...object.metadata.managedFields?.[0], manager: 'restore', operation: 'Update' },
      ];
      store.create(
        merged(object, { metadata: { ownerReferences: null, managedFields }, status: null }),
      );
    }
    return 'restore the namespace with new UIDs';
  }

  #changeSpec(): string {
    const administrator = this.#administrator;
    const { cluster } = this.#world;
    const patch = specChange(chance(0.5) ? this.#field : chooseField());
    const spec = merged(administrator.applied, patch);
    // The source of a cluster's data is no longer a mistake once the cluster is created from it.
    if (
      isDeleted(cluster) ||
      (!this.#rules.hasServed && ('follow' in patch || fieldAt(patch, 'storage', 'adoptClusterId')))
    )
      return '';
    if (
      JSON.stringify(spec) === JSON.stringify(administrator.applied) ||
      !administrator.apply(spec)
    )
      return '';
    // A following cluster keeps its number of shards.
    const isShape =
      'numReplicasPerShard' in patch || ('numShards' in patch && !('follow' in administrator.good));
    const isGood = (isShape && chance(0.6)) || ('numShards' in patch && !this.#rules.hasServed);
    if (isGood) administrator.good = merged(administrator.good, patch);
    return `set ${JSON.stringify(patch)}${isGood ? ' permanently' : ''}`;
  }

  #refuse(): string {
    const { store, api } = this.#world;
    const [{ kind }, how] = [
      pick(store.all()) ?? { kind: 'Pod' },
      pick(['quota', 'webhook'] as const),
    ];
    api.refusals.set(kind, how);
    return `a ${how} refuses ${kind}`;
  }

  #changeKey(): string {
    const { cluster } = this.#world;
    if (
      fieldAt(cluster, 'spec', 'storage', 'encryption') === undefined ||
      !conditionOf(cluster, 'Ready')
    )
      return '';
    const keepsOthers = chance(0.25);
    this.#administrator.addKey(keepsOthers);
    return keepsOthers ? 'add a key' : 'replace the key';
  }

  #command(): string {
    const { store, cluster } = this.#world;
    const member = pick(store.list('StatefulSet'))?.metadata.name;
    if (cluster === undefined || member === undefined) return '';
    const name = pick([
      ...COMMANDS.filter((one) => features.has('users') || !one.endsWith('-password')),
      'rebuild',
      'rebuild',
    ]);
    const value = `${['failover', 'rebuild', 'restart'].includes(name) ? member : ''}@${randomHex(4)}`;
    store.patch(cluster, { metadata: { annotations: { [`holdfast.dev/${name}`]: value } } });
    return `request ${name}=${value}`;
  }

  #rolloutRestart(): string {
    const { store } = this.#world;
    const sets = this.#victims(store.list('StatefulSet'));
    for (const set of sets)
      store.patch(set, {
        spec: { template: { metadata: { annotations: { [RESTARTED_AT]: timestamp() } } } },
      });
    return describe('rollout restart', sets);
  }

  #editTemplates(): string {
    const { store } = this.#world;
    const sets = this.#victims(store.list('StatefulSet'));
    const edit = {
      manager: 'kubectl-set',
      operation: 'Update',
      fieldsV1: { 'f:spec': { 'f:template': { 'f:spec': {} } } },
    };
    for (const set of sets) {
      const containers = listAt(set, 'spec', 'template', 'spec', 'containers').map((one) =>
        merged(one, { image: 'typo' }),
      );
      store.patch(set, {
        metadata: { managedFields: [...(set.metadata.managedFields ?? []), edit] },
        spec: { template: { spec: { containers } } },
      });
    }
    return describe('set the image of', sets);
  }

  #snapshot(): string {
    const spec = {
      clusterName: CLUSTER,
      deletionPolicy: pick(['Retain', 'Delete']),
      verify: chance(0.3),
      backups: this.#administrator.good.backups,
    };
    return describe('create', [
      this.#world.store.create({
        kind: 'Snapshot',
        metadata: { name: `manual-${randomHex(4)}` },
        spec,
      }),
    ]);
  }

  #crashMember(): string {
    const pods = this.#victims(this.#world.store.list('Pod'));
    for (const pod of pods) this.#world.kubelet.kill(pod);
    return describe('kill the process of', pods);
  }
}

function describe(verb: string, objects: readonly KubeObject[]): string {
  return objects.length === 0
    ? ''
    : `${verb} ${objects[0].kind} ${objects.map(({ metadata }) => metadata.name).join(', ')}`;
}
