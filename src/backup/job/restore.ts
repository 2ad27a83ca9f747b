/**
 * Restores a backup or RDB files into a new cluster whose shards have no bootstrap record yet. It builds an initial
 * snapshot for each shard and uploads it to the members that will be the shard's first voters.
 */
import type {
  CheckTask,
  InitialSnapshotResult,
  RestoreTask,
  ShardAccess,
} from '#protocol/backup/task.ts';
import { findLaterGlobal } from '#backup/convert/library-globals.ts';
import { type NewShard, Resharder } from '#backup/convert/reshard.ts';
import type { Store } from '#backup/store/store.ts';
import { latin1 } from '#base/bytes.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { loadableBytes } from '#protocol/config/budget.ts';
import { fitsBackfill } from '#storage/keyspace/index-catalog.ts';
import { isAtLeast } from '#base/engine-version.ts';
import { BackupJobError } from './errors.ts';
import { clientsOf } from './members.ts';
import { Progress, type Reporter } from './progress.ts';
import { type Content, openContent } from './restore-source.ts';
import { SnapshotDelivery } from './snapshot-delivery.ts';

/** Rejects if the source is damaged or unsupported, or if it does not fit the new cluster. */
export async function checkRestore(task: CheckTask, store: Store, emit: Reporter): Promise<void> {
  const content = await openContent(store, task);
  refuseUnfit(task, task.shards, content);
  if (!isAtLeast(task.engineVersion, '7.3')) refuseLaterLibraries(content);
  emit({ type: 'checked' });
}

export async function restore(task: RestoreTask, store: Store, emit: Reporter): Promise<void> {
  const content = await openContent(store, task);
  const seeds = await uploadContent(task, content, new Progress(emit));
  emit({ type: 'restored', seeds, leftOut: content.leftOut });
}

/** Builds and uploads the initial snapshots. An error that `progress` throws cancels the upload. */
export async function uploadContent(
  task: Pick<RestoreTask, 'cluster' | 'clusterMode' | 'maxmemoryBytes'>,
  content: Content,
  progress: Progress,
  headOf?: (shard: ShardAccess) => NewShard['head'],
): Promise<InitialSnapshotResult[]> {
  const { cluster, maxmemoryBytes } = task;
  refuseUnfit(task, cluster.shards, content);
  const deliveries = cluster.shards.map((shard) => {
    return new SnapshotDelivery(shard, clientsOf(cluster, shard));
  });
  try {
    await Promise.all(deliveries.map((delivery) => delivery.check()));
    const shards = deliveries.map((delivery) => ({
      clusterId: cluster.clusterId,
      name: delivery.shard.name,
      slots: delivery.shard.slots,
      voters: delivery.shard.members.map(({ memberId }) => memberId),
      head: headOf?.(delivery.shard) ?? {},
      emit: (bytes: Uint8Array) => delivery.add(bytes),
    }));
    const reshape = new Resharder(shards, content.heads);
    const memoryPerByte = memoryPerSnapshotByte(content);
    const sendAll = async (all: boolean): Promise<void> => {
      for (const { shard, totalBytes } of deliveries) {
        checkFit(content, shard.name, totalBytes * memoryPerByte, maxmemoryBytes);
      }
      await Promise.all(deliveries.map((delivery) => delivery.send(all)));
    };
    progress.expect(content.totalBytes);
    await content.streamInto(reshape, async (bytes) => {
      await sendAll(false);
      progress.done(bytes);
    });
    const results = reshape.finish();
    await sendAll(true);
    await Promise.all(deliveries.map((delivery, i) => delivery.finish(results[i].digest)));
    return results.map((result, i) => ({ shard: cluster.shards[i].name, ...result }));
  } finally {
    for (const delivery of deliveries) delivery.close();
  }
}

/** Rejects a backup that cannot fit the new cluster, before any data is transferred. */
export function refuseUnfit(
  { clusterMode, maxmemoryBytes }: Pick<CheckTask, 'clusterMode' | 'maxmemoryBytes'>,
  shards: CheckTask['shards'],
  content: Content,
): void {
  const { furtherKeys } = content;
  if (clusterMode && furtherKeys > 0) {
    const what = `${furtherKeys} keys are in databases 1 to 15, which require a cluster with clusterMode: false`;
    throw new BackupJobError('DoesNotFit', what);
  }
  for (const { name, slots } of shards) {
    checkFit(content, name, content.memoryFor(slots), maxmemoryBytes);
  }
}

/** Rejects a function library that cannot run below engine version 7.3. */
export function refuseLaterLibraries({ heads, engineVersion }: Content): void {
  // The libraries of an earlier engine version behave as they did in the original cluster.
  if (engineVersion !== null && !isAtLeast(engineVersion, '7.3')) return;
  for (const { name, source } of heads.flatMap(({ libraries }) => [...libraries.values()])) {
    const global = findLaterGlobal(latin1(source));
    if (global === null) continue;
    const what = `the function library ${name} uses the Lua table "${global}", which requires a cluster with engineVersion: "7.3" or later`;
    throw new BackupJobError('DoesNotFit', what);
  }
}

/**
 * A backup records sizes only for groups of slots, so the restore also checks the bytes that each shard receives. They
 * count less if the source needed less memory than its files, as streams do. RDB files were checked slot by slot.
 */
function memoryPerSnapshotByte(content: Content): number {
  if (content.kind === 'rdb') return 0;
  const memoryBytes = content.memoryFor([[0, SLOT_COUNT - 1]]);
  return memoryBytes === 0 ? 1 : Math.min(1, memoryBytes / content.totalBytes);
}

/** A member accepts the write that crosses `maxmemory`, so the backup of a full shard is a little larger than that. */
function fits({ kind, hasIndexes }: Content, bytes: number, maxmemoryBytes: number): boolean {
  if (kind === 'rdb') return bytes <= maxmemoryBytes;
  return (
    bytes <= loadableBytes(maxmemoryBytes) && (!hasIndexes || fitsBackfill(bytes, maxmemoryBytes))
  );
}

function checkFit(content: Content, shard: string, bytes: number, maxmemoryBytes: number): void {
  if (fits(content, bytes, maxmemoryBytes)) return;
  const data = content.hasIndexes ? 'keys and search indexes' : 'keys';
  const what =
    `shard ${shard} would take about ${mebibytes(bytes)} of memory, and its members have ` +
    `${mebibytes(maxmemoryBytes)} for ${data}: more shards or more memory are needed`;
  throw new BackupJobError('DoesNotFit', what);
}

/** Rounds up to whole MiB, because the available and the required size may be close. */
function mebibytes(bytes: number): string {
  return `${Math.ceil(bytes / 2 ** 20)} MiB`;
}
