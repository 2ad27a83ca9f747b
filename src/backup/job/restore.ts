/**
 * Restores a backup or RDB files into a new cluster whose shards have no bootstrap record yet. It builds an initial
 * snapshot for each shard and uploads it to the members that will be the shard's first voters.
 */
import type {
  CheckTask,
  InitialSnapshotResult,
  RestoreLimits,
  RestoreTask,
  ShardAccess,
} from '#protocol/backup/task.ts';
import { findLaterGlobal } from '#backup/convert/library-globals.ts';
import { type NewShard, Resharder } from '#backup/convert/reshard.ts';
import type { Store } from '#backup/store/store.ts';
import { latin1 } from '#base/bytes.ts';
import { isAtLeast } from '#base/engine-version.ts';
import { limitFields } from '#protocol/backup/fit.ts';
import { BackupJobError } from './errors.ts';
import { clientsOf } from './members.ts';
import { refuseOmissions } from './omissions.ts';
import { Progress, type Reporter } from './progress.ts';
import { checkFit, memoryPerSnapshotByte, recordCounter, refuseUnfit } from './restore-fit.ts';
import { type Content, openContent } from './restore-source.ts';
import { SnapshotDelivery } from './snapshot-delivery.ts';

/** Rejects if the source is damaged or unsupported, or if it does not fit the new cluster. */
export async function checkRestore(task: CheckTask, store: Store, emit: Reporter): Promise<void> {
  const content = await openWhole(store, task);
  refuseUnfit(task, task.shards, content);
  if (!isAtLeast(task.engineVersion, '7.3')) refuseLaterLibraries(content);
  const counter = task.isDryRun === true ? recordCounter(task, task.shards, content) : null;
  if (counter !== null) {
    const discarded = task.shards.map((shard) => ({
      ...shard,
      clusterId: '',
      voters: [],
      emit() {},
    }));
    await content.streamInto(
      new Resharder(discarded, content.heads),
      () => Promise.resolve(),
      counter.visitor,
    );
    counter.finish();
  }
  const leftOut = task.isDryRun === true ? content.leftOut : [];
  emit({ type: 'checked', ...(leftOut.length > 0 && { leftOut }) });
}

export async function restore(task: RestoreTask, store: Store, emit: Reporter): Promise<void> {
  const content = await openWhole(store, task);
  const seeds = await uploadContent(task, content, new Progress(emit));
  emit({ type: 'restored', seeds, leftOut: content.leftOut });
}

async function openWhole(store: Store, task: CheckTask | RestoreTask): Promise<Content> {
  const content = await openContent(store, task);
  refuseOmissions('restore', 'spec.restoreFrom.omit', content.omissions, task.omit);
  return content;
}

/** Builds and uploads the initial snapshots. An error that `progress` throws cancels the upload. */
export async function uploadContent(
  task: Pick<RestoreTask, 'cluster' | 'clusterMode'> & RestoreLimits,
  content: Content,
  progress: Progress,
  headOf?: (shard: ShardAccess) => NewShard['head'],
): Promise<InitialSnapshotResult[]> {
  const { cluster } = task;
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
        checkFit(content, shard.name, { dataBytes: totalBytes * memoryPerByte }, limitFields(task));
      }
      await Promise.all(deliveries.map((delivery) => delivery.send(all)));
    };
    progress.expect(content.totalBytes);
    const counter = recordCounter(task, cluster.shards, content);
    const after = async (bytes: number): Promise<void> => {
      counter?.checkAfter(bytes);
      await sendAll(false);
      progress.done(bytes);
    };
    await content.streamInto(reshape, after, counter?.visitor);
    counter?.finish();
    const results = reshape.finish();
    await sendAll(true);
    await Promise.all(deliveries.map((delivery, i) => delivery.finish(results[i].digest)));
    return results.map((result, i) => ({ shard: cluster.shards[i].name, ...result }));
  } finally {
    for (const delivery of deliveries) delivery.close();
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
