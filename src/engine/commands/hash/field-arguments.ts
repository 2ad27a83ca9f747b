/**
 * Helpers for the hash field expiry commands: parse `FIELDS count field…` and times, and set the expiry of one field.
 */
import type { TimeForm } from '#engine/commands/expiry.ts';
import type { ArgumentDoc, CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

/** The maximum expiry time of a field, in milliseconds since the epoch. Redis has the same limit. */
const LATEST_MS = 2 ** 46 - 1;

/** The `FIELDS count field…` argument, for COMMAND DOCS. */
export const FIELDS_ARGUMENT: ArgumentDoc = {
  name: 'fields',
  type: 'block',
  token: 'FIELDS',
  arguments: [
    { name: 'numfields', type: 'integer' },
    { name: 'field', type: 'string', flags: ['multiple'] },
  ],
};

/**
 * Checks that argument `at` is `FIELDS` and is followed by the correct count. Returns the index of the first field, or
 * 0 after writing an error.
 */
export function firstFieldAt(
  { args, reply }: CommandContext,
  at: number,
  countError: string = ERRORS.fieldCount,
): number {
  const count = at + 1 < args.count ? args.clampedInteger(at + 1) : undefined;
  if (at >= args.count || !args.equalsIgnoreCase(at, 'FIELDS')) reply.error(ERRORS.fieldsMissing);
  else if (count === undefined || count < 1) reply.error(countError);
  else if (count !== args.count - at - 2) reply.error(ERRORS.fieldCountDiffers);
  else return at + 2;
  return 0;
}

/** Parses argument `i` as a field's expiry time. Writes an error and returns undefined if it is invalid. */
export function readFieldTime(
  { args, keyspace, reply }: CommandContext,
  i: number,
  { unit, relative }: TimeForm,
  command: string,
): number | undefined {
  const given = args.clampedInteger(i);
  if (given === undefined || given < 0) {
    reply.error(given === undefined ? ERRORS.notInteger : ERRORS.fieldTimeNegative);
    return undefined;
  }
  const time = given * (unit === 'seconds' ? 1000 : 1) + (relative ? keyspace.nowMs : 0);
  // Avoid 0, which means no expiry.
  if (time <= LATEST_MS) return Math.max(1, time);
  reply.error(ERRORS.invalidExpire(command));
  return undefined;
}

/** Sets the expiry of the existing field in argument `i`, or deletes the field if the time has passed. */
export function expireField(
  { args, keyspace }: CommandContext,
  i: number,
  expiresAtMs: number,
): 'updated' | 'deleted' {
  const { bytes } = args;
  const keyStart = args.start(1);
  const keyEnd = args.end(1);
  const start = args.start(i);
  const end = args.end(i);
  const { hashes } = keyspace;
  if (expiresAtMs !== 0 && expiresAtMs <= keyspace.expiryCutoffMs) {
    hashes.delete(bytes, keyStart, keyEnd, bytes, start, end);
    return 'deleted';
  }
  hashes.expire(bytes, keyStart, keyEnd, bytes, start, end, expiresAtMs);
  return 'updated';
}

/**
 * Looks up the key in argument 1 again, because it may have changed, and then finds the field in argument `i`. Returns
 * false if either is missing.
 */
export function findKeyAndField({ args, keyspace }: CommandContext, i: number): boolean {
  const { bytes } = args;
  if (keyspace.peek(bytes, args.start(1), args.end(1)) !== 'hash') return false;
  return keyspace.hashes.find(bytes, args.start(i), args.end(i));
}
