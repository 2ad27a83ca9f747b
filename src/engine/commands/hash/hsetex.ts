/** Implements HSETEX, which sets hash fields with an optional expiry and conditions. */
import { hashCommand, KEY, oneKey, pureToken } from '#engine/commands/define.ts';
import { expirationArgument, TIME_FORMS, TIME_OPTIONS } from '#engine/commands/expiry.ts';
import { raise, raiseShrunk } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { hasValidVectors } from './check-vectors.ts';
import { findKeyAndField, readFieldTime } from './field-arguments.ts';
import { findHash, mayExpireFields, setFieldTo } from './find-hash.ts';

interface Options {
  /** The required state of the key, from Valkey's NX and XX options. */
  key: 'none' | 'found' | null;
  condition: 'FNX' | 'FXX' | null;
  keepsExpiry: boolean;
  /** 0 means no expiry. */
  expiresAtMs: number;
  hasExpiry: boolean;
  /** The argument index of the first field. */
  first: number;
}

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  const options = readOptions(context);
  if (options === null) return;
  const found = findHash(context);
  if (found === 'refused' || !hasValidVectors(context, options.first)) return;
  if (options.key !== null && options.key !== found) {
    reply.integer(0);
    return;
  }
  if (options.condition !== null) {
    const wanted = options.condition === 'FXX';
    for (let i = options.first; i < args.count; i += 2) {
      if (findKeyAndField(context, i) === wanted) continue;
      reply.integer(0);
      return;
    }
  }
  if (options.hasExpiry && !mayExpireFields(context)) return;
  const isPast = options.hasExpiry && options.expiresAtMs <= keyspace.expiryCutoffMs;
  for (let i = options.first; i < args.count; i += 2) setField(context, i, options, isPast);
  raise(context, 'hset');
  if (isPast) raiseShrunk(context, 'hdel');
  else if (options.hasExpiry) raise(context, 'hexpire');
  reply.integer(1);
}

/** Sets one field, or deletes it if the expiry time has passed. */
function setField(context: CommandContext, i: number, options: Options, isPast: boolean): void {
  const { args, keyspace } = context;
  const { hashes } = keyspace;
  const { bytes } = args;
  if (isPast) {
    hashes.delete(bytes, args.start(1), args.end(1), bytes, args.start(i), args.end(i));
    return;
  }
  let { expiresAtMs } = options;
  if (options.keepsExpiry && findKeyAndField(context, i)) ({ expiresAtMs } = hashes);
  setFieldTo(context, i, bytes, args.start(i + 1), args.end(i + 1), expiresAtMs);
}

/** Parses the options. Writes an error and returns null if they are invalid. */
function readOptions(context: CommandContext): Options | null {
  const { args, reply } = context;
  const options: Options = {
    key: null,
    condition: null,
    keepsExpiry: false,
    expiresAtMs: 0,
    hasExpiry: false,
    first: 0,
  };
  for (let i = 2; i < args.count; i++) {
    if (args.equalsIgnoreCase(i, 'FIELDS')) return readFields(context, i, options) ? options : null;
    const time = TIME_OPTIONS.find((one) => args.equalsIgnoreCase(i, one));
    const isKeep = args.equalsIgnoreCase(i, 'KEEPTTL');
    const isFnx = args.equalsIgnoreCase(i, 'FNX');
    if (time !== undefined || isKeep) {
      if (options.hasExpiry || options.keepsExpiry) {
        reply.error(ERRORS.fieldTimesExclusive);
        return null;
      }
      options.keepsExpiry = isKeep;
      if (time === undefined) continue;
      i++;
      if (i >= args.count) {
        reply.error(ERRORS.fieldTimeMissing);
        return null;
      }
      const expiresAtMs = readFieldTime(context, i, TIME_FORMS[time], 'hsetex');
      if (expiresAtMs === undefined) return null;
      options.hasExpiry = true;
      options.expiresAtMs = expiresAtMs;
    } else if (isFnx || args.equalsIgnoreCase(i, 'FXX')) {
      if (options.condition !== null) {
        reply.error(ERRORS.fieldConditionsExclusive);
        return null;
      }
      options.condition = isFnx ? 'FNX' : 'FXX';
    } else if (options.key === null && args.equalsIgnoreCase(i, 'NX')) {
      options.key = 'none';
    } else if (options.key === null && args.equalsIgnoreCase(i, 'XX')) {
      options.key = 'found';
    } else {
      reply.error(ERRORS.unknownFieldArgument(args.text(i)));
      return null;
    }
  }
  reply.error(ERRORS.wrongArity('hsetex'));
  return null;
}

/**
 * Checks the count and the field-value pairs after `FIELDS` at argument `at`. Writes an error and returns false if they
 * are invalid.
 */
function readFields({ args, reply }: CommandContext, at: number, options: Options): boolean {
  const rest = args.count - at - 2;
  const count = rest > 0 ? args.clampedInteger(at + 1) : 0;
  if (rest > 1 && (count === undefined || count < 1 || count > 0x7fff_ffff)) {
    reply.error(ERRORS.invalidFieldCount);
    return false;
  }
  if (rest < 2 || rest !== (count ?? 0) * 2) {
    reply.error(ERRORS.wrongArity('hsetex'));
    return false;
  }
  options.first = at + 2;
  return true;
}

export const hsetex = hashCommand({
  name: 'hsetex',
  arity: -6,
  since: '8.0.0',
  summary: 'Sets hash fields, with optional conditions and one expiry for all of them.',
  complexity: 'O(N), N = fields named',
  flags: ['write', 'denyoom', 'fast'],
  keys: [oneKey(1, ['RW', 'update'])],
  arguments: [
    KEY,
    {
      name: 'key-condition',
      type: 'oneof',
      flags: ['optional'],
      arguments: [pureToken('NX'), pureToken('XX')],
    },
    {
      name: 'condition',
      type: 'oneof',
      flags: ['optional'],
      arguments: [pureToken('FNX'), pureToken('FXX')],
    },
    expirationArgument('KEEPTTL'),
    {
      name: 'fields',
      type: 'block',
      token: 'FIELDS',
      arguments: [
        { name: 'numfields', type: 'integer' },
        {
          name: 'data',
          type: 'block',
          flags: ['multiple'],
          arguments: [
            { name: 'field', type: 'string' },
            { name: 'value', type: 'string' },
          ],
        },
      ],
    },
  ],
  run,
});
