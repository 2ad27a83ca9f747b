/**
 * Decides whether a shard's data fits its members. A scale-in, a lower memory limit, a restore and a promotion all ask
 * {@link whyDoesNotFit} before they start, so that none of them evicts a key. Pure.
 */
import { LAST_WRITE_BYTES, loadableBytes } from './budget.ts';

/** Covers the error of the estimates, so that the backup of a full shard fits a shard with the same captures. */
const RESERVATION_TOLERANCE = 0.02;

export interface ShardData {
  /** Keys, values and search indexes. Cold values count at their loaded size. */
  readonly dataBytes: number;
  /** The memory that change captures reserve beyond that. */
  readonly reservedBytes?: number | undefined;
  /** With data tiering, the part of the data that cannot spill. */
  readonly ineligibleBytes?: number | undefined;
}

export interface ShardLimits {
  /** 0 for no limit. */
  readonly maxmemoryBytes: number;
  /** Absent or 0 without data tiering. */
  readonly maxResidentBytes?: number | undefined;
  /** True if the members would evict the data above `maxmemory`. */
  readonly evicts?: boolean | undefined;
  /** The fraction of the limits that the data may fill. By default, it may fill all that a member keeps. */
  readonly share?: number | undefined;
}

/** Returns '' if the data fits. Otherwise returns the sizes and the remedies, as a text that follows a shard's name. */
export function whyDoesNotFit(data: ShardData, limits: ShardLimits): string {
  const { dataBytes, reservedBytes = 0, ineligibleBytes = 0 } = data;
  const { maxmemoryBytes, maxResidentBytes = 0, evicts = false, share = Infinity } = limits;
  const ofLimit = share < 1 ? `${share * 100}% of ` : '';
  const residentRoomBytes = maxResidentBytes * Math.min(share, 1);
  if (maxResidentBytes > 0 && ineligibleBytes > residentRoomBytes) {
    return (
      `needs up to ${mebibytes(ineligibleBytes)} of memory for data that cannot spill to disk, ` +
      `which exceeds ${ofLimit}the resident limit (${mebibytes(maxResidentBytes)}); add memory`
    );
  }
  const keptBytes = maxmemoryBytes + toleratedExcessBytes(limits, reservedBytes);
  const roomBytes = Math.min(keptBytes, maxmemoryBytes * share);
  if (maxmemoryBytes === 0 || dataBytes + reservedBytes <= roomBytes) return '';
  const fitsWithoutPolicy = evicts && whyDoesNotFit(data, { ...limits, evicts: false }) === '';
  const remedies = [
    maxResidentBytes > 0 ? 'raise spec.dataTiering.capacity' : 'add memory',
    ...(reservedBytes > 0 ? ['lower maxBytes in spec.changeCaptures'] : []),
    ...(fitsWithoutPolicy ? ['set maxmemory-policy to noeviction'] : []),
  ];
  const reserved = reservedBytes > 0 ? ` and ${mebibytes(reservedBytes)} for change captures` : '';
  return (
    `needs ${mebibytes(dataBytes)} for data${reserved}, which exceeds ${ofLimit}maxmemory ` +
    `(${mebibytes(maxmemoryBytes)})${evicts ? ' and would evict keys' : ''}; ${remedies.join(', or ')}`
  );
}

/** A member accepts the write that crosses `maxmemory`, so the data of a full shard is a little larger than that. */
function toleratedExcessBytes(
  { maxmemoryBytes, maxResidentBytes = 0, evicts = false }: ShardLimits,
  reservedBytes: number,
): number {
  if (evicts) return LAST_WRITE_BYTES;
  if (reservedBytes > 0) return maxmemoryBytes * RESERVATION_TOLERANCE;
  const residentBytes = maxResidentBytes || maxmemoryBytes;
  return loadableBytes(residentBytes) - residentBytes;
}

/** Rounds up to whole MiB, because the available and the required size may be close. */
function mebibytes(bytes: number): string {
  return `${Math.ceil(bytes / 2 ** 20)} MiB`;
}
