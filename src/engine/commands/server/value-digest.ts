/**
 * Computes DEBUG DIGEST-VALUE: a digest of a value as 40 hexadecimal digits, independent of its key name and encoding.
 * Element hashes are summed for unordered types and chained for lists.
 */
import type { ByteRange } from '#base/byte-range.ts';
import { fromLatin1 } from '#base/bytes.ts';
import { halfSipHash } from '#storage/data/half-sip-hash.ts';
import type { ElementVisitor, KeyType } from '#storage/keyspace/keyspace.ts';
import { formatDouble } from '#protocol/resp/number.ts';
import type { KeyspacePort } from '#engine/commands/keyspace-port.ts';

const LANES = 5;

/** The digest of a missing key or an empty keyspace. */
export const NO_DIGEST = '0'.repeat(LANES * 8);

/** Mixed into the digest of a key that has an expiry time. The time itself does not affect the digest. */
const EXPIRES = 0x65787069;

const lanes = new Int32Array(LANES);

/** Returns the digest of the most recently found key's value. */
export function valueDigest(keyspace: KeyspacePort, type: KeyType): string {
  if (type === 'none') return NO_DIGEST;
  lanes.fill(0);
  keyspace.visitFound(MIXER);
  if (keyspace.expiresAtMs !== 0) for (let lane = 0; lane < LANES; lane++) lanes[lane] ^= EXPIRES;
  let out = '';
  for (const lane of lanes) out += (lane >>> 0).toString(16).padStart(8, '0');
  return out;
}

const MIXER: ElementVisitor = {
  addString: (value) => mix(value, 0),
  addSize: () => undefined,
  addField: (field, value) => mix(field, textHash(value)),
  addMember: (member) => mix(member, 2),
  addScored(score, member) {
    const text = fromLatin1(formatDouble(score));
    mix(member, halfSipHash(text, 0, text.length, 3, 4));
  },
  addElement(_index, element) {
    for (let lane = 0; lane < LANES; lane++) lanes[lane] = Math.imul(lanes[lane], 31);
    mix(element, 1);
  },
  addPart: (part) => mix(part, 7),
};

function mix({ bytes, start, end }: ByteRange, key: number): void {
  for (let lane = 0; lane < LANES; lane++) {
    lanes[lane] = (lanes[lane] + halfSipHash(bytes, start, end, key ^ lane, lane)) | 0;
  }
}

function textHash({ bytes, start, end }: ByteRange): number {
  return halfSipHash(bytes, start, end, 5, 6);
}
