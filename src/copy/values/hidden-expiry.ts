/**
 * Finds hashes with expiring fields on a server that cannot report their times. A Holdfast cluster with
 * `engineVersion` 7.2 gets such hashes by following, restoring or copying.
 */
import type { Client, Key } from '#copy/client/client.ts';
import { ifSupported, orNull } from '#clients/redis/errors.ts';

/** The RDB types that Redis 7.4 and Valkey 9 use for a hash with expiring fields. */
const EXPIRING_TYPES = [22, 23, 24, 25];

export function canExpireFields({ topology }: Client): boolean {
  return topology.primaries.some((primary) => primary.canExpireFields);
}

export function hasExpiringFields(payload: string): boolean {
  return EXPIRING_TYPES.includes(payload.charCodeAt(0));
}

/** The key must be a hash. */
export async function hidesFieldExpiry(client: Client, key: Key): Promise<boolean> {
  if (!canExpireFields(client)) return false;
  const access = client.key(key);
  if ((await ifSupported(access('HPEXPIRETIME', 'FIELDS', 1, '').then(() => true))) === true)
    return false;
  const payload = await orNull(access<string | null>('DUMP'));
  if (payload !== null) return hasExpiringFields(payload);
  // The hash is too large for DUMP. Its encoding shows whether a field has ever had an expiry time.
  return (await access<string | null>('OBJECT ENCODING'))?.endsWith('ex') === true;
}

export function describeHiddenExpiry(side: string): string {
  return `it has expiring fields in the ${side}, which lacks HPEXPIRETIME to report their times; on Holdfast, set spec.engineVersion to "7.3" or later`;
}
