/** Implements RESTORE, which creates a key from a DUMP payload of Holdfast, Redis or Valkey. */
import { genericCommand, KEY, oneKey } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { DamagedError, TooLargeError, UnsupportedValueError } from '#storage/rdb/damage.ts';
import { isPayload, readPayload } from '#storage/rdb/payload.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { LimitedValue } from './limited-value.ts';

const HIGHEST_FREQUENCY = 255;

interface Options {
  replace: boolean;
  /** The TTL argument is a Unix time instead of a duration. */
  absolute: boolean;
  /** The seconds since the last access. This field and `frequency` are -1 if their option is not given. */
  idleSeconds: number;
  frequency: number;
}

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const { bytes } = args;
  const start = args.start(1);
  const end = args.end(1);
  const options = readOptions(context);
  if (options === null) return;
  const keyExists = keyspace.findKey(bytes, start, end, false) !== 'none';
  if (keyExists && !options.replace) {
    reply.error(ERRORS.busyKey);
    return;
  }
  const ttlMs = args.clampedInteger(2);
  if (ttlMs === undefined || ttlMs < 0) {
    reply.error(ttlMs === undefined ? ERRORS.notInteger : ERRORS.invalidTtl);
    return;
  }
  const value = new LimitedValue(context);
  if (!readNewValue(context, value)) {
    keyspace.newValue.discard();
    return;
  }
  if (keyExists) keyspace.delete(bytes, start, end);
  const expiresAtMs = ttlMs === 0 || options.absolute ? ttlMs : ttlMs + keyspace.nowMs;
  if (value.hasExpired || (expiresAtMs !== 0 && expiresAtMs <= keyspace.expiryCutoffMs)) {
    keyspace.newValue.discard();
    if (keyExists) raise(context, 'del');
  } else {
    keyspace.newValue.putAt(bytes, start, end, expiresAtMs);
    raise(context, 'restore');
    keyspace.setAccessInfo(bytes, start, end, options.idleSeconds, options.frequency);
  }
  reply.ok();
}

/** Builds the new value from the payload. Writes an error and returns false on failure. */
function readNewValue({ args, reply, session }: CommandContext, value: LimitedValue): boolean {
  const { bytes } = args;
  const start = args.start(3);
  const end = args.end(3);
  if (!isPayload(bytes, start, end)) {
    reply.error(ERRORS.wrongPayload);
    return false;
  }
  try {
    readPayload(bytes, start, end, value, session.limits.bulkBytes);
    return true;
  } catch (error) {
    if (error instanceof TooLargeError) reply.limitError(value.refusal ?? ERRORS.resultTooLarge);
    else reply.error(errorOfPayload(error));
    return false;
  }
}

/** The reply for an exception that refuses a payload. Throws any other exception again. */
function errorOfPayload(error: unknown): string {
  if (error instanceof DamagedError) return ERRORS.badData;
  if (!(error instanceof UnsupportedValueError)) throw error;
  const remedy = 'read the data on the source server and store it as a supported type';
  return `${ERRORS.badData}: the payload holds ${error.message}, which Holdfast does not support; ${remedy}`;
}

/** Parses the options. Writes an error and returns null if they are invalid. */
function readOptions({ args, reply }: CommandContext): Options | null {
  const options = { replace: false, absolute: false, idleSeconds: -1, frequency: -1 };
  for (let i = 4; i < args.count; i++) {
    const hasNext = i + 1 < args.count;
    if (args.equalsIgnoreCase(i, 'REPLACE')) {
      options.replace = true;
    } else if (args.equalsIgnoreCase(i, 'ABSTTL')) {
      options.absolute = true;
    } else if (args.equalsIgnoreCase(i, 'IDLETIME') && hasNext && options.frequency === -1) {
      const seconds = args.clampedInteger(++i);
      if (seconds === undefined || seconds < 0) {
        reply.error(seconds === undefined ? ERRORS.notInteger : ERRORS.invalidIdleTime);
        return null;
      }
      options.idleSeconds = seconds;
    } else if (args.equalsIgnoreCase(i, 'FREQ') && hasNext && options.idleSeconds === -1) {
      const frequency = args.clampedInteger(++i);
      if (frequency === undefined || frequency < 0 || frequency > HIGHEST_FREQUENCY) {
        reply.error(frequency === undefined ? ERRORS.notInteger : ERRORS.invalidFrequency);
        return null;
      }
      options.frequency = frequency;
    } else {
      reply.error(ERRORS.syntax);
      return null;
    }
  }
  return options;
}

export const restore = genericCommand({
  name: 'restore',
  arity: -4,
  since: '2.6.0',
  summary: 'Creates a key from a payload that DUMP returned on Holdfast, Redis or Valkey.',
  complexity: 'O(N*log(N)) for sorted sets, otherwise O(N), N = elements and their bytes',
  flags: ['write', 'denyoom'],
  categories: ['keyspace', 'write', 'dangerous'],
  keys: [oneKey(1, ['OW', 'update'])],
  arguments: [
    KEY,
    { name: 'ttl', type: 'integer' },
    { name: 'serialized-value', type: 'string' },
    { name: 'replace', type: 'pure-token', token: 'REPLACE', since: '3.0.0', flags: ['optional'] },
    { name: 'absttl', type: 'pure-token', token: 'ABSTTL', since: '5.0.0', flags: ['optional'] },
    {
      name: 'seconds',
      type: 'integer',
      token: 'IDLETIME',
      since: '5.0.0',
      flags: ['optional'],
    },
    { name: 'frequency', type: 'integer', token: 'FREQ', since: '5.0.0', flags: ['optional'] },
  ],
  run,
});
