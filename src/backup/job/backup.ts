/**
 * Takes a backup: uploads a snapshot of each shard that owns slots to the backup location, then writes the manifest,
 * which marks the backup as complete. The job requests a checkpoint from all shards before it transfers any, so that
 * the snapshots are from nearly the same time and together contain each slot exactly once. It then transfers a few
 * shards at a time.
 */
import { randomBytes } from 'node:crypto';
import {
  type ArchiveBinding,
  type Manifest,
  type Part,
  slotCoverageError,
} from '#protocol/backup/manifest.ts';
import { manifestName, partName } from '#protocol/backup/names.ts';
import type { BackupTask, ShardAccess } from '#protocol/backup/task.ts';
import { keyFieldsOf, type Store } from '#backup/store/store.ts';
import { forEachLimited } from '#service/concurrency/concurrency.ts';
import { type Cut, cutShards } from './cut-points.ts';
import { BackupJobError } from './errors.ts';
import { sumStatistics } from './manifest-statistics.ts';
import { clientsOf } from './members.ts';
import { Progress, type Reporter } from './progress.ts';
import { ShardSource, type SourceClient } from './shard-source.ts';
import { type Transferred, transferShard } from './shard-transfer.ts';
import { completeBackup, findManifest, sweep } from './stored-backups.ts';

/** The number of shards that are transferred concurrently. */
const CONCURRENT_SHARDS = 3;
/**
 * The maximum number of checkpoint rounds. A snapshot may be deleted before it is read, and the next one may have other
 * slots.
 */
const ROUNDS = 3;

/**
 * Reports the manifest at the end, even if an earlier run of the same task wrote it.
 * @param open returns the clients for a shard's members.
 * @param bind makes this a base backup of a log archive. If it rejects, no manifest is written.
 */
export async function backUp(
  task: BackupTask,
  store: Store,
  emit: Reporter,
  open: (shard: ShardAccess) => readonly SourceClient[] = (shard) => clientsOf(task.cluster, shard),
  bind?: (parts: readonly Part[]) => Promise<ArchiveBinding>,
): Promise<void> {
  const { cluster, backup } = task;
  const object = manifestName(cluster.name, cluster.clusterId, backup);
  const before = await findManifest(store, object);
  if (before !== null) {
    emit({ type: 'backup', object, manifest: before });
    return;
  }
  const startedAt = new Date().toISOString();
  const sources = cluster.shards.map((shard) => new ShardSource(shard, open(shard)));
  try {
    const transferred = await transferShards(sources, store, object, emit, bind !== undefined);
    const unbound = manifestOf(task, transferred, startedAt, store);
    const manifest =
      bind === undefined ? unbound : { ...unbound, archive: await bind(unbound.parts) };
    emit({ type: 'backup', object, manifest: await completeBackup(store, object, manifest) });
    // A failed cleanup of other runs' leftovers must not fail this backup.
    await sweep(store, object, Date.now()).catch(() => undefined);
  } finally {
    for (const source of sources) source.close();
  }
}

/** Transfers the shards. Together, the parts cover each slot once. */
async function transferShards(
  sources: readonly ShardSource[],
  store: Store,
  object: string,
  emit: Reporter,
  includesSlotless: boolean,
): Promise<readonly Transferred[]> {
  const transferred = new Map<Cut, Transferred>();
  let cuts = await cutShards(sources, includesSlotless);
  for (let round = 1; ; round++) {
    const runId = randomBytes(6).toString('hex');
    // Later rounds report no progress, which keeps slot migration paused until the end. One more round is then enough.
    const progress = new Progress(round === 1 ? emit : () => undefined);
    const waiting = cuts.filter(
      (cut) => (includesSlotless || cut.slots.length > 0) && !transferred.has(cut),
    );
    await forEachLimited(waiting, CONCURRENT_SHARDS, async (cut) => {
      const name = partName(object, runId, cut.source.name);
      const result = await transferShard(cut.source, cut.index, store, name, progress);
      transferred.set(cut, result);
      // A newer snapshot may have replaced the original one.
      cut.slots = result.part.slots;
    });
    const all = cuts.flatMap((cut) => transferred.get(cut) ?? []);
    const wrong = slotCoverageError(all.map(({ part }) => part));
    if (wrong === '') return all;
    if (round === ROUNDS) {
      const why = 'slots migrated during the transfer and the original snapshots were deleted';
      throw new BackupJobError('SlotsMove', `backup failed because ${why}: ${wrong}`);
    }
    emit({ type: 'progress', doneBytes: 0, totalBytes: 0 });
    cuts = await cutShards(sources, includesSlotless, cuts);
  }
}

function manifestOf(
  task: BackupTask,
  transferred: readonly Transferred[],
  startedAt: string,
  store: Store,
): Manifest {
  const { cluster, backup, source, engineVersion, clusterMode, durability } = task;
  const { name, namespace, clusterId } = cluster;
  return {
    version: 1,
    backup,
    source,
    cluster: { name, namespace, clusterId, engineVersion, clusterMode, durability },
    startedAt,
    completedAt: new Date().toISOString(),
    ...keyFieldsOf(store),
    parts: transferred.map(({ part }) => part),
    ...sumStatistics(transferred.map(({ statistics }) => statistics)),
  };
}
