/** Refuses a restore whose data does not fit the members of the new cluster. Each check throws `DoesNotFit`. */
import { ESTIMATE_MARGIN, MemoryEstimate, sumOfSlots } from '#backup/convert/memory-estimate.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import type { CheckTask, MemoryLimits, RestoreLimits } from '#protocol/backup/task.ts';
import { LAST_WRITE_BYTES, loadableBytes } from '#protocol/config/budget.ts';
import { fitsBackfill } from '#storage/keyspace/index-catalog.ts';
import type { RecordPartVisitor } from '#storage/keyspace/transfer/record-visitor.ts';
import { BackupJobError } from './errors.ts';
import type { Content } from './restore-source.ts';

/** A check of the resident limit visits every slot, so it runs only after this many bytes of the source. */
const RESIDENT_CHECK_BYTES = 16 << 20;
/** Covers the error of the estimates, so that the backup of a full shard fits a shard with the same captures. */
const RESERVATION_TOLERANCE = 1.02;
const ALL_SLOTS = [[0, SLOT_COUNT - 1]] as const;

/** Rejects a backup that cannot fit the new cluster, before any data is transferred. */
export function refuseUnfit(
  task: Pick<CheckTask, 'clusterMode'> & RestoreLimits,
  shards: CheckTask['shards'],
  content: Content,
): void {
  const { furtherKeys } = content;
  if (task.clusterMode && furtherKeys > 0) {
    const what = `${furtherKeys} keys are in databases 1 to 15, which require a cluster with clusterMode: false`;
    throw new BackupJobError('DoesNotFit', what);
  }
  const isEstimated = content.kind === 'rdb';
  // The events in a backup are unknown until `recordCounter` has read them.
  const reservedBytes = isEstimated ? unusedReservations(task, []) : 0;
  for (const { name, slots } of shards) {
    const dataBytes = content.memoryFor(slots);
    checkFit(content, name, dataBytes, task);
    checkResident(content, name, content.residentFor(slots), task);
    if (!content.isApportioned(slots))
      checkRoom(name, { dataBytes, reservedBytes, isEstimated }, task);
  }
}

interface RecordCounter {
  readonly visitor: RecordPartVisitor;
  /** Checks the resident limit of each shard. */
  checkAfter(sourceBytes: number): void;
  /** Also checks the reservations and eviction. Call it after the last record. */
  finish(): void;
}

/**
 * Counts what a manifest does not record: the memory of each slot, the data that cannot spill, and the events of change
 * captures. Returns null if no check needs them, and for RDB files.
 */
export function recordCounter(
  limits: RestoreLimits,
  shards: CheckTask['shards'],
  content: Content,
): RecordCounter | null {
  const { maxResidentBytes, reservations = [], evicts = false } = limits;
  if ((!maxResidentBytes && reservations.length === 0 && !evicts) || content.kind === 'rdb')
    return null;
  const estimate = new MemoryEstimate(reservations.map(({ name }) => name));
  let uncheckedBytes = 0;
  const checkAfter = (sourceBytes: number): void => {
    uncheckedBytes += sourceBytes;
    if (!maxResidentBytes || uncheckedBytes < RESIDENT_CHECK_BYTES) return;
    uncheckedBytes = 0;
    const { resident } = estimate.bySlot();
    for (const { name, slots } of shards) {
      const bytes = content.residentFor(slots) + sumOfSlots(resident, slots);
      checkResident(content, name, bytes, limits);
    }
  };
  const finish = (): void => {
    checkAfter(Infinity);
    // The manifest has the exact total, but its shares follow the size of the files, which overstates streams.
    const { loaded } = estimate.bySlot();
    const scale = content.memoryFor(ALL_SLOTS) / (sumOfSlots(loaded, ALL_SLOTS) || Infinity);
    for (const { name, slots } of shards) {
      const eventBytes = estimate.captureBytes.map((bytes) => sumOfSlots(bytes, slots));
      const isEstimated = content.isApportioned(slots);
      const sourceBytes = isEstimated
        ? scale * sumOfSlots(loaded, slots)
        : content.memoryFor(slots);
      const dataBytes = sourceBytes + (evicts ? sumOfSlots(estimate.growthBytes, slots) : 0);
      const reservedBytes = unusedReservations(limits, eventBytes);
      checkRoom(name, { dataBytes, reservedBytes, isEstimated }, limits);
    }
  };
  return { visitor: estimate.snapshotVisitor(), checkAfter, finish };
}

/** @param eventBytes the restored events of each capture, which already use a part of its reservation */
function unusedReservations(
  { reservations = [] }: RestoreLimits,
  eventBytes: readonly number[],
): number {
  return reservations.reduce(
    (sum, { maxBytes }, at) => sum + Math.max(0, maxBytes - (eventBytes.at(at) ?? 0)),
    0,
  );
}

interface ShardSize {
  readonly dataBytes: number;
  readonly reservedBytes: number;
  /** False if a member has measured `dataBytes`. */
  readonly isEstimated: boolean;
}

/** Refuses a shard that could evict restored keys, or has no room for the reservations of its change captures. */
function checkRoom(
  shard: string,
  { dataBytes, reservedBytes, isEstimated }: ShardSize,
  { maxmemoryBytes, maxResidentBytes, evicts }: RestoreLimits,
): void {
  const lacksRoom =
    reservedBytes > 0 && dataBytes + reservedBytes > maxmemoryBytes * RESERVATION_TOLERANCE;
  const hasMargin = evicts && isEstimated;
  const bytes = hasMargin ? dataBytes * ESTIMATE_MARGIN : dataBytes;
  const excessBytes = evicts ? bytes + reservedBytes - maxmemoryBytes : 0;
  if (!lacksRoom && excessBytes <= (isEstimated ? 0 : LAST_WRITE_BYTES)) return;
  const remedies = [
    'more shards',
    maxResidentBytes ? 'a larger spec.dataTiering.capacity' : 'more memory',
    ...(reservedBytes > 0 ? ['a lower maxBytes in spec.changeCaptures'] : []),
    ...(lacksRoom ? [] : ['maxmemory-policy: noeviction']),
  ];
  const reserved =
    reservedBytes > 0 ? `, its change captures reserve ${mebibytes(reservedBytes)} more` : '';
  const what =
    `shard ${shard} would take ${hasMargin ? 'up to' : 'about'} ${mebibytes(bytes)}${reserved}, and its members have ${mebibytes(maxmemoryBytes)}` +
    `${evicts ? ', so they could evict restored keys' : ''}: ${remedies.slice(0, -1).join(', ')} or ${remedies.at(-1)} are needed`;
  throw new BackupJobError('DoesNotFit', what);
}

/**
 * A backup records sizes only for groups of slots, so the restore also checks the bytes that each shard receives. They
 * count less if the source needed less memory than its files, as streams do. RDB files were checked slot by slot.
 */
export function memoryPerSnapshotByte(content: Content): number {
  if (content.kind === 'rdb') return 0;
  const memoryBytes = content.memoryFor(ALL_SLOTS);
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
  { maxResidentBytes, evicts }: RestoreLimits,
): void {
  const maxBytes = evicts ? bytes * ESTIMATE_MARGIN : bytes;
  if (!maxResidentBytes || maxBytes <= maxResidentBytes) return;
  const data = hasIndexes ? 'keys, search indexes' : 'keys';
  const what =
    `shard ${shard} needs at least ${mebibytes(maxBytes)} of memory for ${data} and values that cannot move to disk ` +
    '(streams, hashes with field expiry, and values below 128 bytes or above 1 MiB), and its members have a ' +
    `resident limit of ${mebibytes(maxResidentBytes)}: more shards or more memory are needed`;
  throw new BackupJobError('DoesNotFit', what);
}

/** Rounds up to whole MiB, because the available and the required size may be close. */
function mebibytes(bytes: number): string {
  return `${Math.ceil(bytes / 2 ** 20)} MiB`;
}
