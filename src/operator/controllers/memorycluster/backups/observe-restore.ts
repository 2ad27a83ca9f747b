/** Observes the backup that a new cluster is restored from, and the backup job that restores it. */
import { isPlace } from '#api/backups.ts';
import type { MemoryCluster } from '#api/kinds.ts';
import { NOBODY } from '#operator/controllers/backup-job/backup-jobs.ts';
import type { Couriers } from '#operator/controllers/backup-job/backup-jobs.ts';
import { parsed } from '#operator/controllers/context.ts';
import type { World } from '#operator/controllers/context.ts';
import type { BootstrapRecord } from '#admin-client/wire.ts';
import { restoreCourier } from '#api/names.ts';
import type { RestoreFacts } from '#operator/controllers/memorycluster/observed.ts';
import { beginsWithBackup, hasServed } from './restore.ts';

export async function restoreFacts(
  { world, couriers }: { readonly world: World; readonly couriers: Couriers },
  { spec, status, metadata }: MemoryCluster,
  records: ReadonlyMap<string, BootstrapRecord>,
): Promise<RestoreFacts | null> {
  if (!beginsWithBackup(spec)) return null;
  const { name, namespace = '', uid = '' } = metadata;
  const courier = restoreCourier({ name, uid });
  const hasBegun = records.size >= spec.numShards || hasServed(status);
  return {
    ...originOf(world, spec, namespace),
    courier: hasBegun ? NOBODY : await couriers.look(namespace, courier),
    hasCourier: couriers.isThere(namespace, courier),
  };
}

function originOf(
  { caches }: World,
  { restoreFrom, snapshotName }: MemoryCluster['spec'],
  namespace: string,
): Pick<RestoreFacts, 'origin' | 'problem'> {
  const name = restoreFrom?.snapshotName ?? snapshotName;
  if (restoreFrom !== undefined && name === '') return { origin: restoreFrom, problem: '' };
  const object = caches.Snapshot.get(`${namespace}/${name}`);
  if (object === undefined) return { origin: null, problem: `Snapshot ${name} not found` };
  const snapshot = parsed('Snapshot', object);
  const { completedAt, backups, manifest } = (snapshot.ok && snapshot.value.status) || {};
  if (completedAt === undefined || backups === undefined || !isPlace(backups)) {
    return { origin: null, problem: `Snapshot ${name} is not complete` };
  }
  return { origin: { backups, manifest: manifest ?? '' }, problem: '' };
}
