/**
 * Finds the small keys that are equal on both sides, with three pipelines for a whole batch. It reports no difference:
 * any other reply, including an error or a redirection, leaves the key to the comparison of single keys.
 */
import type { Client, Key, Sides } from '#copy/client/client.ts';
import type { Command, Value } from '#clients/redis/connection.ts';
import { Refusal } from '#clients/redis/reply-parser.ts';
import { isUnsupported } from '#clients/redis/errors.ts';
import { canExpireFields, canExpireMembers, hasExpiringFields } from './hidden-expiry.ts';
import { TYPES } from './key.ts';
import { fieldsOf, HASH, SET } from './unordered.ts';
import { EXPIRY_TOLERANCE_MS, isSame, type ValueType } from './value-type.ts';

type Reply = Value | Refusal;

interface SmallKey extends Key {
  readonly key: Key;
  readonly type: ValueType;
}

/** The total size of the source's values in one batch. */
const BATCH_BYTES = 16 * 1024 * 1024;
const MAX_VALUE_BYTES = 128 * 1024;

/** Returns the keys that are not proven equal. */
export async function withoutEqualSmallKeys(sides: Sides, keys: readonly Key[]): Promise<Key[]> {
  const omitsSets = canExpireMembers(sides.source) || canExpireMembers(sides.target);
  const candidates = await smallKeys(sides.source, keys);
  const small = omitsSets ? candidates.filter(({ type }) => type !== SET) : candidates;
  const [source, target] = await Promise.all(
    [sides.source, sides.target].map((client) => readValues(client, small)),
  );
  const equal = new Set<Key>();
  const hashes: (SmallKey & { readonly fields: string[] })[] = [];
  for (const [i, one] of small.entries()) {
    const [a, b] = [source[2 * i], target[2 * i]];
    if (a instanceof Refusal || b instanceof Refusal) continue;
    if (!isSameExpiry(sides, source[2 * i + 1], target[2 * i + 1])) continue;
    if (!one.type.isSameSmall(a, b)) continue;
    if (one.type === HASH) hashes.push({ ...one, fields: fieldsOf((a as string[][])[1]) });
    else equal.add(one.key);
  }
  const [times, otherTimes] = await Promise.all(
    [sides.source, sides.target].map((client) => readFieldTimes(client, hashes)),
  );
  for (const [i, { key }] of hashes.entries())
    if (times[i] !== undefined && isSame(times[i], otherTimes[i])) equal.add(key);
  return keys.filter((key) => !equal.has(key));
}

async function smallKeys(source: Client, keys: readonly Key[]): Promise<SmallKey[]> {
  const replies = await source.pipeline(keys, ({ name }) => [
    ['TYPE', name],
    ['MEMORY', 'USAGE', name],
  ]);
  const small: SmallKey[] = [];
  let totalBytes = 0;
  for (const [i, key] of keys.entries()) {
    const type = TYPES.get(replies[2 * i] as string);
    const bytes = numberOf(replies[2 * i + 1]);
    if (type === undefined || !(bytes <= Math.min(MAX_VALUE_BYTES, BATCH_BYTES - totalBytes)))
      continue;
    totalBytes += bytes;
    small.push({ database: key.database, name: key.name, key, type });
  }
  return small;
}

function numberOf(reply: Reply): number {
  return typeof reply === 'string' ? Number(reply) : NaN;
}

/** Returns the value and the expiry time of each key. */
async function readValues(client: Client, keys: readonly SmallKey[]): Promise<Reply[]> {
  const isExact = !client.unsupported.has('PEXPIRETIME');
  const replies = await client.pipeline(keys, ({ name, type }) => [
    type.readSmall(name),
    [isExact ? 'PEXPIRETIME' : 'PTTL', name],
  ]);
  if (isExact)
    return learnsUnsupported(client, 'PEXPIRETIME', replies[1])
      ? readValues(client, keys)
      : replies;
  return replies.map((reply, i) =>
    i % 2 === 1 && numberOf(reply) >= 0 ? String(Date.now() + numberOf(reply)) : reply,
  );
}

function learnsUnsupported(client: Client, command: string, reply: Reply | undefined): boolean {
  if (!(reply instanceof Refusal) || !isUnsupported(reply.text)) return false;
  client.unsupported.add(command);
  return true;
}

/** A time of -2 means that the key is absent, in which case a read returns an empty value. */
function isSameExpiry({ source, target }: Sides, reply: Reply, otherReply: Reply): boolean {
  const [a, b] = [numberOf(reply), numberOf(otherReply)];
  if (a === b) return a >= -1;
  const isInexact = [source, target].some(({ unsupported }) => unsupported.has('PEXPIRETIME'));
  return isInexact && a > 0 && b > 0 && Math.abs(a - b) <= EXPIRY_TOLERANCE_MS;
}

/** Returns for each hash the times of its fields, null if none expires, or undefined if they are unknown. */
async function readFieldTimes(
  client: Client,
  hashes: readonly (Key & { readonly fields: string[] })[],
): Promise<(Value | undefined)[]> {
  if (client.unsupported.has('HPEXPIRETIME')) {
    if (!canExpireFields(client)) return hashes.map(() => null);
    const payloads = await client.pipeline(hashes, ({ name }) => [['DUMP', name]]);
    return payloads.map((one) =>
      typeof one === 'string' && !hasExpiringFields(one) ? null : undefined,
    );
  }
  const replies = await client.pipeline(hashes, ({ name, fields }): Command[] => [
    ['HPEXPIRETIME', name, 'FIELDS', fields.length, ...fields],
  ]);
  if (learnsUnsupported(client, 'HPEXPIRETIME', replies[0]))
    return await readFieldTimes(client, hashes);
  return replies.map((reply) => {
    if (!Array.isArray(reply)) return undefined;
    return reply.every((time) => time === '-1') ? null : reply;
  });
}
