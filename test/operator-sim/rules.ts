/** Checks the operator's rules (docs/internals/operator-safety.md) at each write, at each tick, and when it is idle. */
import { isDeferral } from '#api/conditions/conditions.ts';
import { controllerOf, fieldAt, type KubeObject, stringAt } from '#kube/object.ts';
import type { Access } from './access.ts';
import { type Disk, overlap } from './database/shard.ts';
import { conditionOf, mounted } from './kubernetes/pods.ts';
import { CLAIM, isDeleted } from './kubernetes/store.ts';
import {
  allCopies,
  copiesOf,
  diskOf,
  isServed,
  keepsRunning,
  shardsWithData,
  whyDoomed,
  claimOf,
  KEY_SECRET,
  unrecognizableObjects,
} from './truth.ts';
import { CLUSTER, type World } from './world.ts';

export const RETIRED = 'holdfast.dev/retired';
/** A reconcile that waits for a switchover reports statuses of up to this age. */
const STATUS_AGE_TICKS = 2;

export class Rules {
  /** The backup of each complete Snapshot. */
  readonly backups = new Map<string, string>();
  readonly #world: World;
  readonly #seed: string | undefined;
  #servedTick = -Infinity;

  /** @param seed the digest of the data with which the cluster must begin */
  constructor(world: World, seed: string | undefined, access: Access | null) {
    this.#world = world;
    this.#seed = seed;
    world.afterTick = () => {
      this.#checkData();
      access?.checkTick();
    };
    world.store.listeners.add((before, after) => {
      if (before !== undefined && world.isOperatorWriting) this.#checkWrite(before, after);
    });
  }

  get hasServed(): boolean {
    return this.#servedTick > 0;
  }

  #checkData(): void {
    const world = this.#world;
    if (isServed(world)) this.#servedTick = world.ticks;
    const shards = shardsWithData(world);
    for (const shard of shards) {
      const { record, log } = shard;
      if (copiesOf(world, shard).length <= log.voters.length / 2)
        world.violate('O1', `shard ${record.shard} has lost the disks of its majority`);
      if (shards.some((other) => other !== shard && overlap(other.log.slots, log.slots).length > 0))
        world.violate('O2', `a second shard was formed with slots of shard ${record.shard}`);
      if (record.slots.length > 0 && record.seed?.digest !== this.#seed)
        world.violate('O2', `shard ${record.shard} was formed without the data of its source`);
    }
    for (const [name, manifest] of this.backups) {
      if (!world.kubelet.backups.has(manifest))
        world.violate('O1', `the backup of Snapshot ${name} was deleted`);
    }
  }

  #checkWrite(before: KubeObject, after: KubeObject | undefined): void {
    const world = this.#world;
    const {
      kind,
      metadata: { name, labels },
    } = before;
    const deletes = !isDeleted(before) && isDeleted(after);
    if (
      kind === 'MemoryCluster' &&
      after?.status !== before.status &&
      conditionOf(after, 'Ready')?.status === 'True'
    ) {
      if (world.ticks - this.#servedTick > STATUS_AGE_TICKS && !isServed(world))
        world.violate('O5', 'the cluster is Ready, but a slot has no primary');
    }
    if (kind === 'Snapshot' && stringAt(after, 'status', 'phase') === 'available') {
      const manifest = stringAt(after, 'status', 'manifest');
      if ((this.backups.get(name) ?? manifest) !== manifest)
        world.violate('O3', `Snapshot ${name} now names another backup`);
      // A lost status is rebuilt during a deletion too, because it names the backup to remove.
      const isUnwanted =
        isDeleted(before) && stringAt(before, 'spec', 'deletionPolicy') === 'Delete';
      if (labels?.['holdfast.dev/source'] === undefined && !isUnwanted)
        this.backups.set(name, manifest);
    }
    if (kind !== CLAIM && kind !== 'Pod' && kind !== 'StatefulSet') return;
    const disk = diskOf(
      world,
      kind === 'StatefulSet' ? world.store.get('Pod', `${name}-0`) : before,
    );
    if (
      kind === CLAIM &&
      deletes &&
      disk?.shard &&
      fieldAt(world.cluster, 'spec', 'deletionProtection') === true
    )
      world.violate('O2', `the claim ${name} of a protected cluster was deleted`);
    if (disk === undefined || !allCopies(world).includes(disk)) return;
    if (kind !== 'Pod' && deletes)
      world.violate('O1', `${kind} ${name} of a voter with data was deleted`);
    if (
      kind === CLAIM &&
      labels?.[RETIRED] === undefined &&
      after?.metadata.labels?.[RETIRED] !== undefined
    ) {
      if (after.metadata.labels[RETIRED] === 'true' || !this.#canSpare(disk))
        world.violate('O1', `the claim ${name} of a voter with data was retired`);
    }
    if (kind === 'Pod' && deletes) this.#checkRestart(before, disk);
    const suspends =
      fieldAt(before, 'spec', 'replicas') === 1 && fieldAt(after, 'spec', 'replicas') === 0;
    if (
      suspends &&
      disk.isOpen &&
      !isDeleted(world.store.get('Pod', `${name}-0`)) &&
      whyDoomed(world, disk) !== ''
    )
      world.violate('O4', `${name} was suspended although ${whyDoomed(world, disk)}`);
  }

  #checkRestart(pod: KubeObject, disk: Disk): void {
    const world = this.#world;
    const template = fieldAt(
      world.store.get('StatefulSet', disk.member),
      'spec',
      'template',
    ) as KubeObject;
    const [next, current] = [template, pod].map((one) => mounted(one, 'persistentVolumeClaim')[0]);
    // The operator recreates its own Secrets.
    const missing = mounted(template, 'secret').find(
      (name) => !name.startsWith(CLUSTER) && !world.store.get('Secret', name),
    );
    if (disk.isOpen && missing !== undefined)
      world.violate('O4', `${disk.member} was stopped although Secret ${missing} is missing`);
    const why = disk.isOpen ? whyDoomed(world, disk) : '';
    if (why !== '' && (next === current || !this.#canSpare(disk)))
      world.violate('O4', `${disk.member} was stopped although ${why}`);
    if (
      conditionOf(pod, 'Ready')?.status === 'True' &&
      disk.isOpen &&
      disk.shard?.leader &&
      !this.#canSpare(disk)
    )
      world.violate('O2', `${disk.member} was stopped although its shard's majority needs it`);
  }

  #canSpare(disk: Disk): boolean {
    const others = disk.shard
      ?.open()
      .filter((one) => one !== disk && !isDeleted(this.#world.store.get('Pod', `${one.member}-0`)));
    return (others?.length ?? 0) > (disk.shard?.log.voters.length ?? 0) / 2;
  }

  /** Checks what must hold once the operator has had a minute, although mistakes are still in effect. */
  checkIdle(): void {
    const world = this.#world;
    const { cluster, store } = world;
    if (isDeleted(cluster) || world.api.refusals.size > 0) return;
    const is = (type: string, status: string) => conditionOf(cluster, type)?.status === status;
    if (is('Ready', 'True') && !isServed(world))
      world.violate('O5', 'the cluster stays Ready without a primary');
    const reason = conditionOf(cluster, 'Accepted')?.reason;
    if (is('Accepted', 'False') && !isDeferral(reason) && !is('Stalled', 'True'))
      world.violate('O5', 'a rejected spec is not Stalled');
    if (!is('Ready', 'True') || !is('MembersReachable', 'True')) return;
    const isPaused = fieldAt(cluster, 'spec', 'paused') === true;
    const doomed = allCopies(world).find(
      (disk) => keepsRunning(world, disk) && whyDoomed(world, disk) !== '',
    );
    if (doomed !== undefined) {
      const isWhole = allCopies(world).every(
        ({ shard }) => shard?.open().length === shard?.log.voters.length,
      );
      if (
        isWhole &&
        !isPaused &&
        isDeleted(claimOf(world, doomed)) &&
        unrecognizableObjects(world).length === 0 &&
        (!fieldAt(cluster, 'spec', 'storage', 'encryption') || store.get('Secret', KEY_SECRET)) &&
        !/Secret/.test(`${reason} ${conditionOf(cluster, 'TLSReady')?.reason}`)
      )
        world.violate('O6', `the deleted claim of ${doomed.member} is not replaced`);
      const hasEvent = store
        .list('Event')
        .some(
          (event) => event.type === 'Warning' && stringAt(event, 'note').startsWith('Restartable'),
        );
      if (
        !is('Restartable', 'False') ||
        world.gauges.get('memorycluster_restartable') !== 0 ||
        !(hasEvent || world.mayLoseEvents)
      )
        world.violate(
          'O5',
          `nothing reports that ${doomed.member} cannot restart: ${whyDoomed(world, doomed)}`,
        );
    }
    for (const { leader } of shardsWithData(world)) {
      const pod = store.get('Pod', `${leader?.member}-0`);
      if (pod?.metadata.labels?.['holdfast.dev/role'] !== 'primary')
        world.violate(
          'O5',
          'the cluster is Ready, but its primary lacks the label of the primary Service',
        );
    }
    const connection = store.get('Secret', `${CLUSTER}-connection`);
    if (
      !isPaused &&
      is('TLSReady', 'True') &&
      !is('Stalled', 'True') &&
      (!connection || !controllerOf(connection))
    )
      world.violate('O3', 'a generated Secret has not returned within a minute');
  }
}
