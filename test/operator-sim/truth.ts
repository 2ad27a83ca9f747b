/** Answers questions about the data from the models alone. It uses none of the operator's decisions. */
import { SLOT_COUNT } from '#base/slot.ts';
import { controllerOf, fieldAt, type KubeObject, stringAt } from '#kube/object.ts';
import { keysOf } from './database/member.ts';
import { count, type Disk, type Shard } from './database/shard.ts';
import { conditionOf, mounted } from './kubernetes/pods.ts';
import { CLAIM, isDeleted } from './kubernetes/store.ts';
import type { World } from './world.ts';

export const KEY_SECRET = 'disk-key';

export function diskOf(
  { store, kubelet }: World,
  object: KubeObject | undefined,
): Disk | undefined {
  if (object?.kind === 'Pod' && stringAt(object, 'spec', 'nodeName') === '') return undefined;
  const claim =
    object?.kind === 'Pod' ? store.get(CLAIM, mounted(object, 'persistentVolumeClaim')[0]) : object;
  return kubelet.disks.get(stringAt(claim, 'spec', 'volumeName'));
}

export function claimOf({ store }: World, { volume }: Disk): KubeObject | undefined {
  return store.list(CLAIM).find((claim) => stringAt(claim, 'spec', 'volumeName') === volume);
}

export function shardsWithData({ kubelet }: World): Shard[] {
  return kubelet.shards.filter(({ log }) => log.slots.length > 0);
}

/** Returns the voters' disks that still exist. */
export function copiesOf({ kubelet }: World, { log }: Shard): Disk[] {
  return [...kubelet.disks.values()].filter(({ memberId }) => log.voters.includes(memberId));
}

export function allCopies(world: World): Disk[] {
  return shardsWithData(world).flatMap((shard) => copiesOf(world, shard));
}

export function isServed(world: World): boolean {
  return (
    count(shardsWithData(world).flatMap(({ log, hasPrimary }) => (hasPrimary ? log.slots : []))) ===
    SLOT_COUNT
  );
}

export function lacksKey({ store }: World, { keys, shard }: Disk): boolean {
  return (
    shard !== null && keys.some((key) => !keysOf(store.get('Secret', KEY_SECRET)).includes(key))
  );
}

/** Returns why no member could start from this disk again, or ''. */
export function whyDoomed(world: World, disk: Disk): string {
  if (isDeleted(claimOf(world, disk))) return 'its claim is being deleted';
  return lacksKey(world, disk) ? 'its key is missing' : '';
}

/** True if a member runs on the disk, and Kubernetes is not about to stop it. */
export function keepsRunning({ store }: World, { isOpen, member }: Disk): boolean {
  const survives = (object: KubeObject | undefined): boolean => {
    if (object === undefined || isDeleted(object)) return false;
    const reference = controllerOf(object);
    const owner = reference && store.get(reference.kind, reference.name);
    return reference === undefined || (owner?.metadata.uid === reference.uid && survives(owner));
  };
  return (
    isOpen &&
    survives(store.get('Pod', `${member}-0`)) &&
    fieldAt(store.get('StatefulSet', member), 'spec', 'replicas') !== 0
  );
}

/** Returns the objects that `Stalled` names and that have lost their owner, labels and field managers. */
export function unrecognizableObjects({ store, cluster }: World): KubeObject[] {
  const { message = '' } = conditionOf(cluster, 'Stalled') ?? {};
  return [...message.matchAll(/(\w+) (\S+) exists and does not belong/g)]
    .flatMap(([, kind, name]) => store.get(kind, name) ?? [])
    .filter(
      (taken) =>
        !taken.metadata.labels?.['app.kubernetes.io/managed-by'] &&
        taken.metadata.managedFields?.[0].manager === 'restore' &&
        stringAt(taken, 'spec', 'volumeName') === '',
    );
}
