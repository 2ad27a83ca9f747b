/**
 * Decides how the members' address unit may change. Earlier versions have only the 8-byte unit.
 * With a `maxmemory` above 27 GiB they would run out of addresses before they evict a key. Pure.
 */
import { addressUnitFor } from '#protocol/config/address-unit.ts';
import type { Observed } from './observed.ts';

/**
 * Returns true if `maxmemory` may exceed 27 GiB. While the members differ in version or do not respond, the previous
 * decision stays, so that it causes no restarts. A new cluster is assumed to run a current version.
 */
export function hasWideUnits({ members, previous }: Observed): boolean {
  const statuses = [...members.values()].flatMap(({ status }) => status ?? []);
  const earlier = statuses.filter(({ addressUnit }) => addressUnit === undefined).length;
  if (statuses.length > 0 && earlier === 0) return true;
  if (earlier > 0 && earlier === members.size) return false;
  const maxmemoryBytes = previous?.effective?.maxmemoryBytes;
  return maxmemoryBytes === undefined || addressUnitFor(maxmemoryBytes) > 8;
}

/**
 * Returns true if this `maxmemory`, or this resident limit with data tiering, gives the members a narrower unit, which
 * may be unable to address their data.
 */
export function narrowsUnit({ previous }: Observed, limitBytes: number): boolean {
  const { maxmemoryBytes = 0, maxResidentBytes = maxmemoryBytes } = previous?.effective ?? {};
  return addressUnitFor(limitBytes) < addressUnitFor(maxResidentBytes);
}
