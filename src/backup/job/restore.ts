/**
 * Restores a backup or RDB files into a new cluster whose shards have no bootstrap record yet. It builds an initial
 * snapshot for each shard and uploads it to the members that will be the shard's first voters.
 */
import type {
  CheckTask,
  InitialSnapshotResult,
  MemoryLimits,
  RestoreTask,
  ShardAccess,
} from '#protocol/backup/task.ts';
import { findLaterGlobal } from '#backup/convert/library-globals.ts';
import { MemoryEstimate, sumOfSlots } from '#backup/convert/memory-estimate.ts';
import { type NewShard, Resharder } from '#backup/convert/reshard.ts';
import type { Store } from '#backup/store/store.ts';
import { latin1 } from '#base/bytes.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { loadableBytes } from '#protocol/config/budget.ts';
import { fitsBackfill } from '#storage/keyspace/index-catalog.ts';
import type { RecordPartVisitor } from '#storage/keyspace/transfer/record-visitor.ts';
import { isAtLeast } from '#base/engine-version.ts';
import { BackupJobError } from './errors.ts';
import { clientsOf } from './members.ts';
import { Progress, type Reporter } from './progress.ts';
import { type Content, openContent } from './restore-source.ts';
import { SnapshotDelivery } from './snapshot-delivery.ts';

/** A check of the resident limit visits every slot, so it runs only after this many bytes of the source. */
const RESIDENT_CHECK_BYTES = 16 << 20;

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
  task: Pick<RestoreTask, 'cluster' | 'clusterMode'> & MemoryLimits,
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
        checkFit(content, shard.name, totalBytes * memoryPerByte, task);
      }
      await Promise.all(deliveries.map((delivery) => delivery.send(all)));
    };
    progress.expect(content.totalBytes);
    const resident = residentCounter(task, cluster.shards, content);
    const after = async (bytes: number): Promise<void> => {
      resident?.checkAfter(bytes);
      await sendAll(false);
      progress.done(bytes);
    };
    await content.streamInto(reshape, after, resident?.visitor);
    resident?.checkAfter(Infinity);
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
  task: Pick<CheckTask, 'clusterMode'> & MemoryLimits,
  shards: CheckTask['shards'],
  content: Content,
): void {
  const { furtherKeys } = content;
  if (task.clusterMode && furtherKeys > 0) {
    const what = `${furtherKeys} keys are in databases 1 to 15, which require a cluster with clusterMode: false`;
    throw new BackupJobError('DoesNotFit', what);
  }
  for (const { name, slots } of shards) {
    checkFit(content, name, content.memoryFor(slots), task);
    checkResident(content, name, content.residentFor(slots), task);
  }
}

interface ResidentCounter {
  readonly visitor: RecordPartVisitor;
  /** Throws `DoesNotFit` if a shard exceeds the resident limit. */
  checkAfter(sourceBytes: number): void;
}

/** Counts the data of a backup that stays in memory. Returns null without data tiering, and for RDB files. */
function residentCounter(
  limits: MemoryLimits,
  shards: CheckTask['shards'],
  content: Content,
): ResidentCounter | null {
  if (!limits.maxResidentBytes || content.kind === 'rdb') return null;
  const estimate = new MemoryEstimate();
  let uncheckedBytes = 0;
  return {
    visitor: estimate.snapshotVisitor(),
    checkAfter(sourceBytes) {
      uncheckedBytes += sourceBytes;
      if (uncheckedBytes < RESIDENT_CHECK_BYTES) return;
      uncheckedBytes = 0;
      const { resident } = estimate.bySlot();
      for (const { name, slots } of shards) {
        const bytes = content.residentFor(slots) + sumOfSlots(resident, slots);
        checkResident(content, name, bytes, limits);
      }
    },
  };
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
function fits({ kind, hasIndexes }: Content, bytes: number, limits: MemoryLimits): boolean {
  const { maxmemoryBytes, maxResidentBytes } = limits;
  if (kind === 'rdb') return bytes <= maxmemoryBytes;
  // The overshoot follows the resident limit, and a backfill needs only resident memory.
  if (maxResidentBytes)
    return bytes - maxmemoryBytes <= loadableBytes(maxResidentBytes) - maxResidentBytes;
  return (
    bytes <= loadableBytes(maxmemoryBytes) && (!hasIndexes || fitsBackfill(bytes, maxmemoryBytes))
  );
}

function checkFit(content: Content, shard: string, bytes: number, limits: MemoryLimits): void {
  if (fits(content, bytes, limits)) return;
  const size = mebibytes(limits.maxmemoryBytes);
  const data = content.hasIndexes ? 'keys and search indexes' : 'keys';
  const what = limits.maxResidentBytes
    ? `shard ${shard} would hold about ${mebibytes(bytes)}, and its members have a capacity of ` +
      `${size} for ${data}: more shards or a larger spec.dataTiering.capacity are needed`
    : `shard ${shard} would take about ${mebibytes(bytes)} of memory, and its members have ` +
      `${size} for ${data}: more shards or more memory are needed`;
  throw new BackupJobError('DoesNotFit', what);
}

function checkResident(
  { hasIndexes }: Content,
  shard: string,
  bytes: number,
  { maxResidentBytes }: MemoryLimits,
): void {
  if (!maxResidentBytes || bytes <= maxResidentBytes) return;
  const data = hasIndexes ? 'keys, search indexes' : 'keys';
  const what =
    `shard ${shard} needs at least ${mebibytes(bytes)} of memory for ${data} and values that cannot move to disk ` +
    '(streams, hashes with field expiry, and values below 128 bytes or above 1 MiB), and its members have a ' +
    `resident limit of ${mebibytes(maxResidentBytes)}: more shards or more memory are needed`;
  throw new BackupJobError('DoesNotFit', what);
}

/** Rounds up to whole MiB, because the available and the required size may be close. */
function mebibytes(bytes: number): string {
  return `${Math.ceil(bytes / 2 ** 20)} MiB`;
}
