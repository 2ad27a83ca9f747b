/** Parses expiry time arguments, which are in seconds or milliseconds and either relative or absolute. */
import { ERRORS } from '#protocol/resp/errors.ts';
import { INT64_MAX, INT64_MIN } from '#protocol/resp/number.ts';
import type { ArgumentDoc, CommandContext } from './spec.ts';

export interface TimeForm {
  readonly unit: 'seconds' | 'milliseconds';
  /** If true, the time is relative to shard time; otherwise it is a Unix time. */
  readonly relative: boolean;
}

/** The options of SET, GETEX and related commands that take a time. */
export const TIME_OPTIONS = ['EX', 'PX', 'EXAT', 'PXAT'] as const;

/** The time form of each option. */
export const TIME_FORMS = {
  EX: { unit: 'seconds', relative: true },
  PX: { unit: 'milliseconds', relative: true },
  EXAT: { unit: 'seconds', relative: false },
  PXAT: { unit: 'milliseconds', relative: false },
} as const satisfies Record<(typeof TIME_OPTIONS)[number], TimeForm>;

/** Describes a choice between the time options and `token`, for COMMAND DOCS. */
export function expirationArgument(token: 'KEEPTTL' | 'PERSIST'): ArgumentDoc {
  return {
    name: 'expiration',
    type: 'oneof',
    flags: ['optional'],
    arguments: [
      { name: 'seconds', type: 'integer', token: 'EX' },
      { name: 'milliseconds', type: 'integer', token: 'PX' },
      { name: 'unix-time-seconds', type: 'unix-time', token: 'EXAT' },
      { name: 'unix-time-milliseconds', type: 'unix-time', token: 'PXAT' },
      { name: token.toLowerCase(), type: 'pure-token', token },
    ],
  };
}

/** The largest double below 2^63. */
const LATEST_MS = 2 ** 63 - 1024;

/**
 * Parses argument `i` and returns milliseconds since the epoch. Writes an error and returns undefined if it is invalid.
 * Times beyond 2^53 ms (about 280,000 years) are rounded to doubles. Times that overflow 64 bits are rejected, as in
 * Redis.
 * @param command the command name for the error message.
 * @param positiveOnly rejects 0 and negative values, as the SET family does. The EXPIRE family deletes the key instead.
 */
export function readTime(
  { args, keyspace, reply }: CommandContext,
  i: number,
  form: TimeForm,
  command: string,
  positiveOnly: boolean,
): number | undefined {
  const value = args.integer(i);
  if (value === undefined) {
    reply.error(ERRORS.notInteger);
    return undefined;
  }
  const scale = form.unit === 'seconds' ? 1000 : 1;
  const base = form.relative ? keyspace.nowMs : 0;
  if (positiveOnly && value <= 0) {
    reply.error(ERRORS.invalidExpire(command));
    return undefined;
  }
  const quick = Number(value) * scale + base;
  if (Number.isSafeInteger(quick)) return quick;
  const scaled = BigInt(value) * BigInt(scale);
  const exact = scaled + BigInt(Math.floor(base));
  if (exact > INT64_MAX || scaled < INT64_MIN) {
    reply.error(ERRORS.invalidExpire(command));
    return undefined;
  }
  return Math.min(Number(exact), LATEST_MS);
}
