/** Compares or copies one key of any type, with its expiry time. */
import { fromLatin1 } from '#base/bytes.ts';
import { contrast } from '#base/printable.ts';
import type { Key, KeyAccess, Sides } from '#copy/client/client.ts';
import type { Difference } from '#copy/difference.ts';
import { ifSupported, orNull, ReplyError } from '#clients/redis/errors.ts';
import { NoDatabaseError } from '#copy/errors.ts';
import type { Confirm } from '#copy/guard.ts';
import { isPortablePayload } from '#storage/rdb/encodings/portability.ts';
import { BLOOM_FILTER, fullBytesOf } from './bloom.ts';
import { findHiddenExpiry } from './hidden-expiry.ts';
import { JSON_DOCUMENT } from './json.ts';
import { LIST, SORTED_SET, STRING } from './ordered.ts';
import { STREAM } from './stream.ts';
import { areAllFieldsExpiring, HASH, SET } from './unordered.ts';
import { EXPIRY_TOLERANCE_MS, readBoth, type Transfer, type ValueType } from './value-type.ts';

export const TYPES: ReadonlyMap<string, ValueType> = new Map([
  ['string', STRING],
  ['list', LIST],
  ['set', SET],
  ['zset', SORTED_SET],
  ['hash', HASH],
  ['stream', STREAM],
  ['ReJSON-RL', JSON_DOCUMENT],
  ['MBbloom--', BLOOM_FILTER],
]);

/** Larger values are copied in pieces, because DUMP blocks the source and its reply must fit in memory. */
const MAX_DUMP_BYTES = 8 * 1024 * 1024;
/** The RDB version and the checksum at the end of a payload. */
const FOOTER_BYTES = 10;
/** Holdfast stores a later expiry time as this one, so all later times count as equal. */
const LATEST_EXPIRY_MS = Number.MAX_SAFE_INTEGER;

/** Keeps the target's value until its replacement is known to come from an intact source. */
export interface Protection {
  readonly name: string;
  readonly confirm: Confirm;
  /** Returns another key of the target that can be renamed to `name`. */
  readonly stage: () => KeyAccess;
}

export function transferOf(sides: Sides, key: Key, sizeBytes: number, graceMs = 0): Transfer {
  return {
    source: sides.source.key(key),
    target: sides.target.key(key),
    sizeBytes,
    graceMs,
    checkLength: (bytes) => sides.target.checkLength(key, bytes),
    findHiddenExpiry: (side, type) => findHiddenExpiry(sides, side, key, type),
  };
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
  if (exact !== null) return { atMs: Math.min(Number(exact), LATEST_EXPIRY_MS), toleranceMs: 0 };
  const leftMs = Number(await key('PTTL'));
  const atMs = leftMs < 0 ? leftMs : Math.min(Date.now() + leftMs, LATEST_EXPIRY_MS);
  return { atMs, toleranceMs: EXPIRY_TOLERANCE_MS };
}

function describeExpiry(atMs: number): string {
  // A Date ends before the latest expiry time.
  return atMs < 0 ? 'never' : new Date(atMs).toJSON() || `${atMs} ms after 1970`;
}

/** Returns null if the key is equal on both sides, absent from both, or has expired on only one so far. */
export async function compareKey(transfer: Transfer): Promise<Difference | null> {
  const [type, targetType] = await readBoth(transfer, typeOf);
  if (type === 'none' && targetType === 'none') return null;
  if (targetType === 'none') return (await isExpiring(transfer, type)) ? null : { kind: 'missing' };
  if (type === 'none') {
    const reversed = { ...transfer, source: transfer.target };
    return (await isExpiring(reversed, targetType)) ? null : { kind: 'extra' };
  }
  if (type !== targetType) return { kind: 'type', detail: contrast(type, targetType) };
  for (const side of ['source', 'target'] as const) {
    const hidden = await orNull(transfer.findHiddenExpiry(side, type), hasChanged);
    if (hidden !== null) return { kind: 'unknown', detail: hidden };
  }
  const detail = await valueDifference(transfer, type);
  const [a, b] = await readBoth(transfer, expiryOf);
  // The key has expired or was deleted since TYPE.
  if (a.atMs === -2 || b.atMs === -2) return await compareKey(transfer);
  if (detail !== null) return { kind: 'value', detail };
  if (Math.abs(a.atMs - b.atMs) <= a.toleranceMs + b.toleranceMs) return null;
  return { kind: 'expiry', detail: contrast(describeExpiry(a.atMs), describeExpiry(b.atMs)) };
}

/** Returns true if the source's key has expired or is about to. */
async function isExpiring(transfer: Transfer, type: string): Promise<boolean> {
  const leftMs = Number(await transfer.source('PTTL'));
  if (leftMs !== -1 && leftMs <= transfer.graceMs) return true;
  return type === 'hash' && (await orNull(areAllFieldsExpiring(transfer), hasChanged)) === true;
}

async function valueDifference(transfer: Transfer, type: string): Promise<string | null> {
  const valueType = TYPES.get(type);
  if (valueType === undefined) {
    const [a, b] = await readBoth(transfer, payloadBody);
    return a === b ? null : 'the DUMP payload differs';
  }
  const comparing = valueType.difference(transfer).then((detail) => ({ detail }));
  return ((await orNull(comparing, hasChanged)) ?? { detail: 'it changed while it was read' })
    .detail;
}

async function payloadBody(key: KeyAccess): Promise<string | undefined> {
  return (await key<string | null>('DUMP'))?.slice(0, -FOOTER_BYTES);
}

/** Replaces the target's key with that of the source, or deletes it if the source has none. */
export async function copyKey(transfer: Transfer, protection: Protection): Promise<void> {
  const { source, target, sizeBytes } = transfer;
  const [type, { atMs }] = await Promise.all([typeOf(source), expiryOf(source)]);
  if (type === 'none' || atMs === -2) {
    await protection.confirm();
    await target('UNLINK');
    return;
  }
  const valueType = TYPES.get(type);
  const dumpBytes = valueType === BLOOM_FILTER ? await fullBytesOf(source) : sizeBytes;
  const isSmall = dumpBytes <= MAX_DUMP_BYTES;
  // MEMORY USAGE samples a few elements, so the payload can be far larger. The target would close the connection.
  const maxBytes = valueType === undefined ? Infinity : 2 * MAX_DUMP_BYTES;
  if ((isSmall || valueType === undefined) && (await restore(transfer, atMs, protection, maxBytes)))
    return;
  if (valueType === undefined) {
    throw new ReplyError(`the target cannot restore the type ${type}`, 'RESTORE', 'ERR');
  }
  const hidden = await transfer.findHiddenExpiry('source', type);
  if (hidden !== null) throw new ReplyError(hidden, 'RESTORE', 'ERR');
  await rebuild(transfer, valueType, atMs, protection);
}

/** A value that the target already has stays until the new one is complete, because the source can fail meanwhile. */
async function rebuild(
  transfer: Transfer,
  valueType: ValueType,
  expiresAtMs: number,
  { name, confirm, stage }: Protection,
): Promise<void> {
  const isStaged = valueType.isAlwaysStaged ?? !(await isAbsent(transfer.target));
  const target = isStaged ? stage() : transfer.target;
  if (isStaged) await target('UNLINK');
  try {
    await valueType.rebuild({ ...transfer, target });
    await confirm();
    // The staging key is absent if the source has deleted the value meanwhile.
    if (isStaged && (await orNull(target('RENAME', name), hasChanged)) === null)
      await transfer.target('UNLINK');
    if (expiresAtMs > 0) await transfer.target('PEXPIREAT', expiresAtMs);
  } catch (error) {
    // A partial value could be mistaken for the whole one.
    await target('UNLINK');
    throw error;
  }
}

/** Returns false if a side forbids its command, or if the target does not accept the payload or could crash on it. */
async function restore(
  { source, target }: Transfer,
  expiresAtMs: number,
  { confirm }: Protection,
  maxBytes: number,
): Promise<boolean> {
  const payload = await orNull(source<string | null>('DUMP'));
  if (payload === null || payload.length > maxBytes) return false;
  if (!isPortablePayload(fromLatin1(payload))) return false;
  await confirm();
  const restoring = target('RESTORE', Math.max(expiresAtMs, 0), payload, 'REPLACE', 'ABSTTL');
  return (await orNull(restoring, ({ code }) => code === 'ERR' || code === 'NOPERM')) !== null;
}

/** Returns true if the key has changed since TYPE. The error for a missing key has only the generic code ERR. */
function hasChanged({ code, reply }: ReplyError): boolean {
  return code === 'WRONGTYPE' || code === 'NOGROUP' || reply.includes('no such key');
}
