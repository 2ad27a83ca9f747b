/**
 * Finds the expiry times of elements that a copy would drop and a comparison would miss: those of set members, and
 * those of hash fields on a server that cannot report them. A Holdfast cluster with `engineVersion` 7.2 gets such
 * hashes by following, restoring or copying.
 */
import type { Client, Key, Sides } from '#copy/client/client.ts';
import { ifSupported, orNull } from '#clients/redis/errors.ts';
import { MAX_PIECE_ELEMENTS } from './value-type.ts';

/** The RDB types that Redis 7.4 and Valkey 9 use for a hash with expiring fields. */
const EXPIRING_TYPES = [22, 23, 24, 25];

export function canExpireFields({ topology }: Client): boolean {
  return topology.primaries.some((primary) => primary.canExpireFields);
}

export function canExpireMembers({ topology }: Client): boolean {
  return topology.primaries.some((primary) => primary.canExpireMembers);
}

export function hasExpiringFields(payload: string): boolean {
  return EXPIRING_TYPES.includes(payload.charCodeAt(0));
}

async function hidesFieldExpiry(client: Client, key: Key): Promise<boolean> {
  if (!canExpireFields(client)) return false;
  const access = client.key(key);
  if ((await ifSupported(access('HPEXPIRETIME', 'FIELDS', 1, '').then(() => true))) === true)
    return false;
  const payload = await orNull(access<string | null>('DUMP'));
  if (payload !== null) return hasExpiringFields(payload);
  // The hash is too large for DUMP. Its encoding shows whether a field has ever had an expiry time.
  return (await access<string | null>('OBJECT ENCODING'))?.endsWith('ex') === true;
}

async function hasExpiringMembers(client: Client, key: Key): Promise<boolean> {
  if (!canExpireMembers(client)) return false;
  const access = client.key(key);
  let cursor = '0';
  do {
    const page = await access<[string, string[]]>('SSCAN', cursor, 'COUNT', MAX_PIECE_ELEMENTS);
    cursor = page[0];
    // A server ignores COUNT for a compact encoding.
    while (page[1].length > 0) {
      const members = page[1].splice(0, MAX_PIECE_ELEMENTS);
      const times = await access<string[]>('SPEXPIRETIME', 'MEMBERS', members.length, ...members);
      if (times.some((atMs) => Number(atMs) >= 0)) return true;
    }
  } while (cursor !== '0');
  return false;
}

/** Describes the hidden expiry times in a key of this type, or returns null if it has none. */
export async function findHiddenExpiry(
  sides: Sides,
  side: keyof Sides,
  key: Key,
  type: string,
): Promise<string | null> {
  if (type === 'hash' && (await hidesFieldExpiry(sides[side], key)))
    return `it has expiring fields in the ${side}, which lacks HPEXPIRETIME to report their times; on Holdfast, set spec.engineVersion to "7.3" or later`;
  if (type === 'set' && (await hasExpiringMembers(sides[side], key)))
    return `it has expiring members in the ${side}, which Holdfast does not support; remove their expiry times with SPERSIST`;
  return null;
}
