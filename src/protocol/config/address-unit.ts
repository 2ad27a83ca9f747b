/**
 * Defines the address unit: the number of bytes between two consecutive arena addresses. Addresses have 32 bits, so a
 * wider unit lets a process hold more data, but pads every block to a multiple of the unit. The unit exists only in
 * memory. It affects no log entry, snapshot file or digest.
 */

export const ADDRESS_UNITS = [8, 16, 32] as const;
export type AddressUnit = (typeof ADDRESS_UNITS)[number];

/** An environment variable, because the unit must be known before any module that decodes addresses is loaded. */
export const ADDRESS_UNIT_VARIABLE = 'HOLDFAST_ADDRESS_UNIT';

const GIB = 2 ** 30;
/** The address space that is kept free for commands in progress and for fragmentation. */
const RESERVED_BYTES = 5 * GIB;

/** Returns the factor by which another unit enlarges a set of short members. Most other data grows far less. */
export function unitGrowth(from: AddressUnit, to: AddressUnit): number {
  if (to <= from) return 1;
  return to === 16 ? 1.22 : 1.55;
}

/** Returns the largest `maxmemory` that a unit supports: 27, 59 or 123 GiB. */
export function maxDataBytes(unit: AddressUnit): number {
  return unit * 2 ** 32 - RESERVED_BYTES;
}

/** Returns the narrowest unit that supports `dataBytes`, or else the widest. */
export function addressUnitFor(dataBytes: number): AddressUnit {
  return ADDRESS_UNITS.find((unit) => dataBytes <= maxDataBytes(unit)) ?? 32;
}

/** Returns the most data that a process holds with the unit of a member that has this `maxmemory`. */
export function maxDataBytesLike(maxmemoryBytes: number): number {
  return maxDataBytes(addressUnitFor(maxmemoryBytes));
}

/** Returns the environment of a process that holds up to `dataBytes`. It is empty for the default unit. */
export function addressUnitEnvironment(dataBytes: number): Readonly<Record<string, string>> {
  const unit = addressUnitFor(dataBytes);
  return unit === 8 ? {} : { [ADDRESS_UNIT_VARIABLE]: String(unit) };
}

/** Parses the value of {@link ADDRESS_UNIT_VARIABLE}. Throws an error if it is set and names no unit. */
export function parseAddressUnit(text = ''): AddressUnit {
  const unit = text === '' ? 8 : ADDRESS_UNITS.find((one) => String(one) === text);
  if (unit !== undefined) return unit;
  const message = `${ADDRESS_UNIT_VARIABLE} must be 8, 16 or 32, not ${JSON.stringify(text)}`;
  throw Object.assign(new Error(message), { code: 'ADDRESS_UNIT_INVALID' });
}
