/** Detects a change of the members' address unit. Pure. */
import { addressUnitFor } from '#protocol/config/address-unit.ts';
import type { Observed } from './observed.ts';

/**
 * Returns true if this `maxmemory`, or this resident limit with data tiering, gives the members a narrower unit, which
 * may be unable to address their data.
 */
export function narrowsUnit({ previous }: Observed, limitBytes: number): boolean {
  const { maxmemoryBytes = 0, maxResidentBytes = maxmemoryBytes } = previous?.effective ?? {};
  return addressUnitFor(limitBytes) < addressUnitFor(maxResidentBytes);
}
