/**
 * Checks whether the data fits into fewer shards or smaller members, and recommends a shard count, from the memory
 * usage that primaries report. The headroom covers concurrent writes and slots of uneven size. The functions are pure.
 */
import type { MemberStatus } from '#protocol/admin/wire.ts';
import { LAST_WRITE_BYTES } from '#protocol/config/budget.ts';

export type Fill = Pick<
  MemberStatus,
  | 'memoryBytes'
  | 'reservedBytes'
  | 'captures'
  | 'maxmemoryBytes'
  | 'maxmemoryPolicy'
  | 'maxResidentBytes'
  | 'ineligibleBytes'
  | 'measuredIneligibleBytes'
>;

const MAX_FILLED = 0.8;
/** The limit for one shard. It exceeds the average by about the tolerance of a slot assignment. */
const MAX_FILLED_ALONE = 0.9;
/** More shards are recommended above this usage. Fewer are recommended only if they would be at most half full. */
const FULL = 0.7;
const HALF_FULL = 0.5;

/** Returns why the data does not fit into `count` shards, or '' if it fits. */
export function whyTooFew(primaries: readonly Fill[], count: number): string {
  const { used, least } = sumOf(primaries);
  const capacity = Math.floor(least * count * MAX_FILLED);
  if (least === 0) return '';
  if (used <= capacity) return whyTooFewForIneligible(primaries, count);
  const less = primaries.some((one) => reservationOf(one) > 0) ? ' less change captures' : '';
  const ofEach = `${MAX_FILLED * 100} % of maxmemory${less}, ${mib(least)} each`;
  return `the data takes ${mib(used)}, and ${count} shards have room for ${mib(capacity)} (${ofEach})`;
}

/** Returns the data size to which a migration may grow one shard. It may be infinite. */
export function roomBytesOf(primaries: readonly Fill[]): number {
  return Math.floor(sumOf(primaries).least * MAX_FILLED_ALONE) || Number.POSITIVE_INFINITY;
}

/** Returns why a shard cannot grow to `largestBytes` although the data fits on average, or '' if it can. */
export function whyTooUneven(primaries: readonly Fill[], largestBytes: number): string {
  const { least } = sumOf(primaries);
  const capacity = roomBytesOf(primaries);
  if (largestBytes <= capacity) return '';
  return (
    `the slots cannot be divided evenly: one shard would get ${mib(largestBytes)} of data, and has room for ` +
    `${mib(capacity)} (${MAX_FILLED_ALONE * 100} % of ${mib(least)}); add memory, delete data or raise numShards`
  );
}

/** With data tiering, returns why a shard cannot hold this much data that cannot spill, or '' if it can. */
export function whyTooUnevenForIneligible(primaries: readonly Fill[], bytes: number): string {
  const least = residentLimitOf(primaries);
  const capacity = Math.floor(least * MAX_FILLED_ALONE);
  if (least === 0 || bytes <= capacity) return '';
  return (
    `one shard could get up to ${mib(bytes)} of data that cannot spill, and has memory for ${mib(capacity)} ` +
    `(${MAX_FILLED_ALONE * 100} % of the resident limit, ${mib(least)}); add memory, delete data or raise numShards`
  );
}

function whyTooFewForIneligible(primaries: readonly Fill[], count: number): string {
  const used = primaries.reduce((sum, { ineligibleBytes = 0 }) => sum + ineligibleBytes, 0);
  const least = residentLimitOf(primaries);
  const capacity = Math.floor(least * count * MAX_FILLED);
  if (least === 0 || used <= capacity) return '';
  const ofEach = `${MAX_FILLED * 100} % of the resident limit, ${mib(least)} each`;
  return `up to ${mib(used)} of data cannot spill, and ${count} shards have memory for ${mib(capacity)} (${ofEach})`;
}

/** With data tiering, returns why the data that cannot spill exceeds this resident limit, or '' if it fits. */
export function whyTooSmallForIneligible(
  members: readonly Fill[],
  maxResidentBytes: number,
): string {
  const used = Math.max(0, ...members.map(({ ineligibleBytes = 0 }) => ineligibleBytes));
  const capacity = Math.floor(maxResidentBytes * MAX_FILLED);
  if (used <= capacity) return '';
  const ofIt = `${MAX_FILLED * 100} % of the resident limit, ${mib(maxResidentBytes)}`;
  return `a shard has up to ${mib(used)} of data that cannot spill, and a member would have memory for ${mib(capacity)} (${ofIt})`;
}

/** Returns why a shard's data does not fit into members with this `maxmemory`, or '' if all data fits. */
export function whyTooSmall(members: readonly Fill[], maxmemoryBytes: number): string {
  const used = Math.max(0, ...members.map(takenBytes));
  const capacity = Math.floor(maxmemoryBytes * MAX_FILLED);
  if (used <= capacity) return '';
  const ofIt = `${MAX_FILLED * 100} % of maxmemory, ${mib(maxmemoryBytes)}`;
  return `a shard has ${mib(used)} of data, and a member would have room for ${mib(capacity)} (${ofIt})`;
}

/**
 * Returns why a following shard would evict keys or lack room for its change captures once promoted, or ''.
 * @param policy the specified `maxmemory-policy`, which the primary may not have applied yet.
 */
export function whyTooFullToPromote(primary: Fill, policy = 'noeviction'): string {
  const { memoryBytes, reservedBytes = 0, maxmemoryBytes, maxmemoryPolicy = policy } = primary;
  const evicts = policy !== 'noeviction' || maxmemoryPolicy !== 'noeviction';
  const fits = maxmemoryBytes === 0 || takenBytes(primary) <= maxmemoryBytes + LAST_WRITE_BYTES;
  if (fits || (reservedBytes === 0 && !evicts)) return '';
  const reserved = reservedBytes > 0 ? `, change captures reserve ${mib(reservedBytes)} more` : '';
  const remedies = [
    ...(evicts ? ['set maxmemory-policy to noeviction'] : []),
    ...(reservedBytes > 0 ? ['lower maxBytes in spec.changeCaptures'] : []),
    'restart the members with more memory',
  ];
  return (
    `would ${evicts ? 'evict keys' : 'refuse writes'}, because the data takes ${mib(memoryBytes)}${reserved}, ` +
    `and maxmemory is ${mib(maxmemoryBytes)}: ${remedies.join(', or ')}`
  );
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
  const more = Math.ceil(shardsFilled(primaries, FULL));
  const fewer = Math.max(1, Math.ceil(shardsFilled(primaries, HALF_FULL)));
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
function sumOf(primaries: readonly Fill[]): { readonly used: number; readonly least: number } {
  const reserved = Math.max(0, ...primaries.map(reservationOf));
  const limits = primaries.map(({ maxmemoryBytes }) => Math.max(0, maxmemoryBytes - reserved));
  return {
    used: primaries.reduce((sum, one) => sum + takenBytes(one) - reservationOf(one), 0),
    least: limits.length === 0 ? 0 : Math.min(...limits),
  };
}

function reservationOf({ captures = [] }: Fill): number {
  const running = captures.filter(({ state }) => state === 'capturing' || state === 'following');
  return running.reduce((sum, { definition }) => sum + definition.maxBytes, 0);
}

function takenBytes({ memoryBytes, reservedBytes = 0 }: Fill): number {
  return memoryBytes + reservedBytes;
}

function mib(bytes: number): string {
  return `${Math.ceil(bytes / 2 ** 20)}Mi`;
}
