/** Refuses a restore whose data does not fit the members of the new cluster. Each check throws `DoesNotFit`. */
import { MemoryEstimate, sumOfSlots } from '#backup/convert/memory-estimate.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import type { CheckTask, MemoryLimits } from '#protocol/backup/task.ts';
import { loadableBytes } from '#protocol/config/budget.ts';
import { fitsBackfill } from '#storage/keyspace/index-catalog.ts';
import type { RecordPartVisitor } from '#storage/keyspace/transfer/record-visitor.ts';
import { BackupJobError } from './errors.ts';
import type { Content } from './restore-source.ts';

/** A check of the resident limit visits every slot, so it runs only after this many bytes of the source. */
const RESIDENT_CHECK_BYTES = 16 << 20;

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
export function residentCounter(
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

/**
 * A backup records sizes only for groups of slots, so the restore also checks the bytes that each shard receives. They
 * count less if the source needed less memory than its files, as streams do. RDB files were checked slot by slot.
 */
export function memoryPerSnapshotByte(content: Content): number {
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

export function checkFit(
  content: Content,
  shard: string,
  bytes: number,
  limits: MemoryLimits,
): void {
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
