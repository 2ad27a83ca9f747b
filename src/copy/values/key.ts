/** Compares or copies one key of any type, with its expiry time. */
import type { Key, KeyAccess, Sides } from '#copy/client/client.ts';
import { ifSupported, NoDatabaseError, orNull, ReplyError } from '#copy/errors.ts';
import { JSON_DOCUMENT } from './json.ts';
import { LIST, SORTED_SET, STRING } from './ordered.ts';
import { STREAM } from './stream.ts';
import { HASH, SET } from './unordered.ts';
import { readsEqual, type Transfer, type ValueType } from './value-type.ts';

export type DifferenceKind = 'missing' | 'extra' | 'type' | 'value' | 'expiry';

const TYPES: ReadonlyMap<string, ValueType> = new Map([
  ['string', STRING],
  ['list', LIST],
  ['set', SET],
  ['zset', SORTED_SET],
  ['hash', HASH],
  ['stream', STREAM],
  ['ReJSON-RL', JSON_DOCUMENT],
]);

/** Larger values are copied in pieces, because DUMP blocks the source and its reply must fit in memory. */
const MAX_DUMP_BYTES = 8 * 1024 * 1024;
/** Streams have a higher limit, because only a payload keeps the pending IDs of deleted entries. */
const MAX_STREAM_DUMP_BYTES = 64 * 1024 * 1024;
/** The RDB version and the checksum at the end of a payload. */
const FOOTER_BYTES = 10;
const PTTL_TOLERANCE_MS = 2000;

export function transferOf({ source, target }: Sides, key: Key, sizeBytes: number): Transfer {
  return { source: source.key(key), target: target.key(key), sizeBytes };
}

async function typeOf(key: KeyAccess): Promise<string> {
  try {
    return await key('TYPE');
  } catch (error) {
    if (error instanceof NoDatabaseError) return 'none';
    throw error;
  }
}

export async function isAbsent(key: KeyAccess): Promise<boolean> {
  return (await typeOf(key)) === 'none';
}

/** `atMs` is -1 without an expiry time, and -2 without a key. Servers before Redis 7.0 report only the time left. */
async function expiryOf(key: KeyAccess): Promise<{ atMs: number; toleranceMs: number }> {
  const exact = await ifSupported(key('PEXPIRETIME'));
  if (exact !== null)
    return { atMs: Math.min(Number(exact), Number.MAX_SAFE_INTEGER), toleranceMs: 0 };
  const leftMs = Number(await key('PTTL'));
  return { atMs: leftMs < 0 ? leftMs : Date.now() + leftMs, toleranceMs: PTTL_TOLERANCE_MS };
}

/** Returns null if the key is equal on both sides, or absent from both. */
export async function compareKey(transfer: Transfer): Promise<DifferenceKind | null> {
  const keys = [transfer.source, transfer.target];
  const [type, targetType] = await Promise.all(keys.map(typeOf));
  if (type === 'none') return targetType === 'none' ? null : 'extra';
  if (type !== targetType) return targetType === 'none' ? 'missing' : 'type';
  const comparing = TYPES.get(type)?.isEqual(transfer) ?? readsEqual(transfer, payloadBody);
  // These errors mean that the key has changed since TYPE.
  if ((await orNull(comparing, /^(?:WRONGTYPE|NOGROUP) |no such key/)) !== true) return 'value';
  const [a, b] = await Promise.all(keys.map(expiryOf));
  return Math.abs(a.atMs - b.atMs) <= a.toleranceMs + b.toleranceMs ? null : 'expiry';
}

async function payloadBody(key: KeyAccess): Promise<string | undefined> {
  return (await key<string | null>('DUMP'))?.slice(0, -FOOTER_BYTES);
}

/** Replaces the target's key with that of the source, or deletes it if the source has none. */
export async function copyKey(transfer: Transfer): Promise<void> {
  const { source, target, sizeBytes } = transfer;
  const [type, { atMs }] = await Promise.all([typeOf(source), expiryOf(source)]);
  if (type === 'none' || atMs === -2) {
    await target('UNLINK');
    return;
  }
  const valueType = TYPES.get(type);
  const isSmall = sizeBytes <= (valueType === STREAM ? MAX_STREAM_DUMP_BYTES : MAX_DUMP_BYTES);
  if ((isSmall || valueType === undefined) && (await restore(transfer, atMs))) return;
  if (valueType === undefined) {
    throw new ReplyError(`the target cannot restore the type ${type}`, 'RESTORE', 'ERR');
  }
  await target('UNLINK');
  try {
    await valueType.rebuild(transfer);
    if (atMs > 0) await target('PEXPIREAT', atMs);
  } catch (error) {
    // A partial value could be mistaken for the whole one.
    await target('UNLINK');
    throw error;
  }
}

/** Returns false if a side forbids its command, or if the target does not accept the payload. */
async function restore({ source, target }: Transfer, expiresAtMs: number): Promise<boolean> {
  const payload = await orNull(source<string | null>('DUMP'));
  if (payload === null) return false;
  const restoring = target('RESTORE', Math.max(expiresAtMs, 0), payload, 'REPLACE', 'ABSTTL');
  return (await orNull(restoring, /^(?:ERR|NOPERM) /)) !== null;
}
