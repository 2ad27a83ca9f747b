/** Conventions for the pending entries of a stream's consumer group, which members and `holdfast copy` share. */
import type { ByteRange } from '#base/byte-range.ts';
import { equalBytes, fromLatin1 } from '#base/bytes.ts';

/**
 * The owner of the entries that XNACK released. Every format requires an owner, so this is an ordinary consumer in
 * logs, snapshots and RDB values. Replies omit it, and report its entries as having no consumer. The name is permanent.
 */
export const RELEASED_OWNER = '__holdfast_released__';
export const RELEASED_OWNER_BYTES = fromLatin1(RELEASED_OWNER);

export function isReleasedOwner({ bytes, start, end }: ByteRange): boolean {
  return equalBytes(RELEASED_OWNER_BYTES, 0, RELEASED_OWNER_BYTES.length, bytes, start, end);
}

/** Delivery counts have 32 bits and saturate. This count represents 2^63 - 1, which `XNACK FATAL` sets in Redis. */
export const MAX_DELIVERY_COUNT = 2 ** 32 - 1;

/** Returns the count that replies and RDB values contain for a stored delivery count. */
export function reportedDeliveryCount(count: number): number | bigint {
  return count >= MAX_DELIVERY_COUNT ? 2n ** 63n - 1n : count;
}
