/** What the commands on the expiry of fields have in common: `FIELDS count field…`, times, and changing one field. */
import type { ArgumentDoc, CommandContext } from '#node/commands/spec.ts';
import type { TimeForm } from '#node/commands/expiry.ts';
import { ERRORS } from '#node/resp/errors.ts';

/** The latest expiry of a field, in milliseconds since the epoch: that of Redis. */
const LATEST_MS = 2 ** 46 - 1;

/** As COMMAND DOCS describes `FIELDS count field…`. */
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
 * The argument with the first field, when `FIELDS` stands at argument `at` and the count behind it fits; 0 with the
 * error written.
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

/** Argument `i` as the time when a field expires; undefined with the error written. */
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
  // 0 would mean never
  if (time <= LATEST_MS) return Math.max(1, time);
  reply.error(ERRORS.invalidExpire(command));
  return undefined;
}

/** Gives the field of argument `i`, which is there, an expiry, or deletes it when that is past. */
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
  if (expiresAtMs !== 0 && expiresAtMs <= keyspace.nowMs) {
    hashes.delete(bytes, keyStart, keyEnd, bytes, start, end);
    return 'deleted';
  }
  hashes.expire(bytes, keyStart, keyEnd, bytes, start, end, expiresAtMs);
  return 'updated';
}

/** Goes to the field of argument `i` in the key of argument 1, whatever has changed; false when it is not there. */
export function findFieldAnew({ args, keyspace }: CommandContext, i: number): boolean {
  const { bytes } = args;
  if (keyspace.peek(bytes, args.start(1), args.end(1)) !== 'hash') return false;
  return keyspace.hashes.find(bytes, args.start(i), args.end(i));
}
