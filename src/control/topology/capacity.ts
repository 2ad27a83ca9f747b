/**
 * Derives the data and the limits of a planned shard from the memory usage that primaries report, and recommends a
 * shard count. The headroom covers concurrent writes and slots of uneven size. The functions are pure.
 */
import type { MemberStatus } from '#protocol/admin/wire.ts';
import { type ShardData, whyDoesNotFit } from '#protocol/config/data-fit.ts';

/** The memory of a shard. An absent figure counts as 0. */
export type Fill = Pick<MemberStatus, 'memoryBytes' | 'maxmemoryBytes'> & Partial<MemberStatus>;

const MAX_FILLED = 0.8;
/** The limit for one shard. It exceeds the average by about the tolerance of a slot assignment. */
const MAX_FILLED_ALONE = 0.9;
/** More shards are recommended above this usage. Fewer are recommended only if they would be at most half full. */
const SCALE_OUT_USAGE = 0.7;
const SCALE_IN_USAGE = 0.5;

/** Returns why the data does not fit into `count` shards, or '' if it fits. */
export function whyTooFew(primaries: readonly Fill[], count: number): string {
  const ineligibleBytes = primaries.reduce((sum, one) => sum + (one.ineligibleBytes ?? 0), 0);
  const data = {
    dataBytes: sumOf(primaries).used / count,
    ineligibleBytes: ineligibleBytes / count,
  };
  const why = whyTooMuch(primaries, data, MAX_FILLED);
  return why && `with numShards ${count}, each shard ${why}, or delete data`;
}

/** Returns why the fullest shard after a scale-in cannot hold this data, or '' if it can. */
export function whyTooUneven(primaries: readonly Fill[], data: ShardData): string {
  const why = whyTooMuch(primaries, data, MAX_FILLED_ALONE);
  return (
    why && `the slots cannot be divided evenly: one shard ${why}, delete data or raise numShards`
  );
}

function whyTooMuch(primaries: readonly Fill[], data: ShardData, share: number): string {
  const { reservedBytes, maxmemoryBytes } = sumOf(primaries);
  const limits = { maxmemoryBytes, maxResidentBytes: residentLimitOf(primaries), share };
  return whyDoesNotFit({ ...data, reservedBytes }, limits);
}

/** Returns the data size to which a migration may grow one shard. It may be infinite. */
export function roomBytesOf(primaries: readonly Fill[]): number {
  const { reservedBytes, maxmemoryBytes } = sumOf(primaries);
  return Math.floor((maxmemoryBytes || Infinity) * MAX_FILLED_ALONE - reservedBytes);
}

/**
 * Returns why a shard's data does not fit into members with this much memory for keys, or '' if all data fits.
 * @param isTiered true if `memoryBytes` is the resident limit of data tiering, and not `maxmemory`.
 */
export function whyTooSmall(
  members: readonly Fill[],
  memoryBytes: number,
  isTiered: boolean,
): string {
  const limits = isTiered
    ? { maxmemoryBytes: 0, maxResidentBytes: memoryBytes, share: MAX_FILLED }
    : { maxmemoryBytes: memoryBytes, share: MAX_FILLED };
  const why = members
    .map((one) => whyDoesNotFit({ ...one, dataBytes: one.memoryBytes }, limits))
    .find(Boolean);
  return why === undefined ? '' : `a shard ${why}`;
}

/**
 * Returns why a following shard would evict keys or lack room for its change captures once promoted, or ''.
 * @param policy the specified `maxmemory-policy`, which the primary may not have applied yet.
 */
export function whyTooFullToPromote(primary: Fill, policy = 'noeviction'): string {
  const { memoryBytes, reservedBytes, maxmemoryPolicy = policy } = primary;
  const evicts = policy !== 'noeviction' || maxmemoryPolicy !== 'noeviction';
  return whyDoesNotFit({ dataBytes: memoryBytes, reservedBytes }, { ...primary, evicts });
}

/** Returns true if the primary lacks a specified setting that would reduce the evictions at its promotion. */
export function lacksRemedy(primary: Fill, captureBytes: number, policy = 'noeviction'): boolean {
  const { maxmemoryPolicy = policy } = primary;
  if (maxmemoryPolicy === 'noeviction' || whyTooFullToPromote(primary, policy) === '') return false;
  return policy === 'noeviction' || captureBytes < reservationOf(primary);
}

/**
 * Returns the recommended number of shards of the current size. The result is stable under small changes of the data,
 * and after scaling to it.
 */
export function wantedShards(primaries: readonly Fill[]): number {
  if (sumOf(primaries).least === 0) return primaries.length;
  const more = Math.ceil(shardsFilled(primaries, SCALE_OUT_USAGE));
  const fewer = Math.max(1, Math.ceil(shardsFilled(primaries, SCALE_IN_USAGE)));
  return Math.max(more, Math.min(fewer, primaries.length));
}

/** Returns the used fraction of the shards' memory; 0 if it is unlimited. */
export function usageOf(primaries: readonly Fill[]): number {
  return shardsFilled(primaries, 1) / primaries.length;
}

export function isNearlyFull(primary: Fill): boolean {
  return usageOf([primary]) > MAX_FILLED;
}

/** Returns how many shards the data fills to `share`. With data tiering, either of two limits can be reached first. */
function shardsFilled(primaries: readonly Fill[], share: number): number {
  const { used, least } = sumOf(primaries);
  const ineligible = primaries.reduce((sum, one) => sum + (one.measuredIneligibleBytes ?? 0), 0);
  const resident = residentLimitOf(primaries);
  return Math.max(
    least === 0 ? 0 : used / (least * share),
    resident === 0 ? 0 : ineligible / (resident * share),
  );
}

/** Returns the size of the keys of all shards. */
export function totalBytes(primaries: readonly Fill[]): number {
  return primaries.reduce((sum, { memoryBytes }) => sum + memoryBytes, 0);
}

/** Returns how much data of any kind fits on the smallest shard; 0 if its memory is unlimited. */
export function usableBytes(primaries: readonly Fill[]): number {
  return residentLimitOf(primaries) || sumOf(primaries).least;
}

function residentLimitOf(primaries: readonly Fill[]): number {
  return Math.min(...primaries.map(({ maxResidentBytes = 0 }) => maxResidentBytes));
}

/** Each shard reserves memory for change captures, so that memory is not divided among the shards. */
function sumOf(primaries: readonly Fill[]) {
  const reservedBytes = Math.max(0, ...primaries.map(reservationOf));
  const limits = primaries.map((one) => one.maxmemoryBytes);
  const maxmemoryBytes = limits.length === 0 ? 0 : Math.min(...limits);
  return {
    used: primaries.reduce(
      (sum, one) => sum + one.memoryBytes + (one.reservedBytes ?? 0) - reservationOf(one),
      0,
    ),
    least: Math.max(0, maxmemoryBytes - reservedBytes),
    reservedBytes,
    maxmemoryBytes,
  };
}

function reservationOf({ captures = [] }: Fill): number {
  const running = captures.filter(({ state }) => state === 'capturing' || state === 'following');
  return running.reduce((sum, { definition }) => sum + definition.maxBytes, 0);
}
