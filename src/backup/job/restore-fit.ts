/** Refuses a restore whose data does not fit the members of the new cluster. Each check throws `DoesNotFit`. */
import { ESTIMATE_MARGIN, MemoryEstimate, sumOfSlots } from '#backup/convert/memory-estimate.ts';
import { SLOT_COUNT } from '#base/slot.ts';
import { limitFields } from '#protocol/backup/fit.ts';
import type { CheckTask, RestoreLimits } from '#protocol/backup/task.ts';
import { type ShardData, whyDoesNotFit } from '#protocol/config/data-fit.ts';
import { BACKFILL_TOLERANCE } from '#storage/keyspace/index-catalog.ts';
import type { RecordPartVisitor } from '#storage/keyspace/transfer/record-visitor.ts';
import { BackupJobError } from './errors.ts';
import type { Content } from './restore-source.ts';

/** A check of the resident limit visits every slot, so it runs only after this many bytes of the source. */
const RESIDENT_CHECK_BYTES = 16 << 20;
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
    const data = {
      dataBytes: content.memoryFor(slots),
      ineligibleBytes: content.residentFor(slots),
    };
    // The share of a split part is too rough for an eviction policy, until `recordCounter` has read its records.
    const limits = content.isApportioned(slots) ? limitFields(task) : task;
    checkFit(content, name, { ...data, reservedBytes, isEstimated }, limits);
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
      const ineligibleBytes = content.residentFor(slots) + sumOfSlots(resident, slots);
      checkFit(content, name, { dataBytes: 0, ineligibleBytes }, limits);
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
      checkFit(content, name, { dataBytes, reservedBytes, isEstimated }, limits);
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

/**
 * A backup records sizes only for groups of slots, so the restore also checks the bytes that each shard receives. They
 * count less if the source needed less memory than its files, as streams do. RDB files were checked slot by slot.
 */
export function memoryPerSnapshotByte(content: Content): number {
  if (content.kind === 'rdb') return 0;
  const memoryBytes = content.memoryFor(ALL_SLOTS);
  return memoryBytes === 0 ? 1 : Math.min(1, memoryBytes / content.totalBytes);
}

/** @param data `isEstimated` is true if no member has measured `dataBytes`. `ineligibleBytes` is always an estimate. */
export function checkFit(
  { kind, hasIndexes }: Content,
  shard: string,
  data: ShardData & { readonly isEstimated?: boolean },
  limits: RestoreLimits,
): void {
  const { dataBytes, reservedBytes, ineligibleBytes = 0, isEstimated = false } = data;
  const margin = limits.evicts ? ESTIMATE_MARGIN : 1;
  const withMargin = {
    dataBytes: isEstimated ? dataBytes * margin : dataBytes,
    reservedBytes,
    ineligibleBytes: ineligibleBytes * margin,
  };
  // With data tiering, a backfill needs only resident memory.
  const backfillShare = hasIndexes && !limits.maxResidentBytes ? BACKFILL_TOLERANCE : undefined;
  const why = whyDoesNotFit(withMargin, { ...limits, share: kind === 'rdb' ? 1 : backfillShare });
  if (why === '') return;
  const subject = hasIndexes ? `shard ${shard}, with its search indexes,` : `shard ${shard}`;
  throw new BackupJobError('DoesNotFit', `${subject} ${why}, or use more shards`);
}
