/**
 * Implements INCREX, which increments the number stored at a key within bounds and sets the key's expiry. It replies
 * with the new value and the increment that it applied.
 */
import { fromLatin1, latin1 } from '#base/bytes.ts';
import { KEY, oneKey, optionalToken, stringCommand } from '#engine/commands/define.ts';
import { expirationArgument, readTime } from '#engine/commands/expiry.ts';
import { putInteger } from '#engine/commands/integer-text.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import {
  addLongDouble,
  formatLongDouble,
  isLongDoubleBelow,
  LONG_DOUBLE_MAX,
  LONG_DOUBLE_ZERO,
  type LongDouble,
  negateLongDouble,
  parseLongDouble,
} from '#storage/data/long-double.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { addInt64, INT64_MAX, INT64_MIN, type Int64, parseInt64 } from '#protocol/resp/number.ts';
import { findString } from './find-string.ts';
import { IncrexOptions } from './increx-options.ts';

/** The operations that differ between BYINT and BYFLOAT. */
interface Arithmetic<Value> {
  readonly zero: Value;
  readonly one: Value;
  readonly lowest: Value;
  readonly highest: Value;
  readonly event: 'incrby' | 'incrbyfloat';
  readonly differenceError: string;
  boundError(name: string): string;
  parse(bytes: Uint8Array, start: number, end: number): Value | undefined;
  /** Returns the error if the key's parsed value cannot be incremented, and otherwise the value. */
  check(stored: Value | undefined): Value | string;
  /** The sum may be outside the range from `lowest` to `highest`. */
  add(a: Value, b: Value): Value;
  subtract(a: Value, b: Value): Value;
  isBelow(a: Value, b: Value): boolean;
  store(context: CommandContext, value: Value, expiresAtMs: number): void;
  reply(context: CommandContext, value: Value): void;
}

const INTEGERS: Arithmetic<Int64> = {
  zero: 0,
  one: 1,
  lowest: INT64_MIN,
  highest: INT64_MAX,
  event: 'incrby',
  differenceError: ERRORS.appliedOverflow,
  boundError: ERRORS.namedNotInteger,
  parse: parseInt64,
  check: (stored) => stored ?? ERRORS.notInteger,
  add: (a, b) => addInt64(a, b) ?? BigInt(a) + BigInt(b),
  subtract: (a, b) => (b === INT64_MIN ? undefined : addInt64(a, -b)) ?? BigInt(a) - BigInt(b),
  isBelow: (a, b) => a < b,
  store({ args, keyspace }, value, expiresAtMs) {
    putInteger(keyspace.scratch, value);
    const { bytes, length } = keyspace.scratch;
    keyspace.setString(args.bytes, args.start(1), args.end(1), bytes, 0, length, expiresAtMs);
  },
  reply: ({ reply }, value) => reply.integer(value),
};

const FLOATS: Arithmetic<LongDouble> = {
  zero: LONG_DOUBLE_ZERO,
  one: { ...LONG_DOUBLE_ZERO, mantissa: 1n },
  lowest: negateLongDouble(LONG_DOUBLE_MAX),
  highest: LONG_DOUBLE_MAX,
  event: 'incrbyfloat',
  differenceError: ERRORS.appliedInfinite,
  boundError: ERRORS.namedNotFloat,
  parse: (bytes, start, end) => parseLongDouble(latin1(bytes, start, end)),
  check: (stored) => (stored?.infinite ? ERRORS.infiniteValue : (stored ?? ERRORS.notFloat)),
  add: addLongDouble,
  subtract: (a, b) => (a.infinite ? a : addLongDouble(a, negateLongDouble(b))),
  isBelow: isLongDoubleBelow,
  store({ args, keyspace }, value, expiresAtMs) {
    const text = fromLatin1(formatLongDouble(value));
    const { bytes } = args;
    keyspace.setString(
      bytes,
      args.start(1),
      args.end(1),
      text,
      0,
      text.length,
      expiresAtMs,
      'text',
    );
  },
  reply: ({ reply }, value) => reply.doubleText(formatLongDouble(value)),
};

const options = new IncrexOptions();

function run(context: CommandContext): void {
  const error =
    options.read(context.args) ??
    (options.isFloat ? increment(context, FLOATS) : increment(context, INTEGERS));
  if (error !== null) context.reply.error(error);
}

/** Parses argument `at`, or returns `absent` if `at` is 0. */
function numberAt<Value>(
  { args }: CommandContext,
  math: Arithmetic<Value>,
  at: number,
  absent: Value,
): Value | undefined {
  return at === 0 ? absent : math.parse(args.bytes, args.start(at), args.end(at));
}

/** Returns an error that the caller must write, or null if the reply is written. */
function increment<Value extends Int64 | LongDouble>(
  context: CommandContext,
  math: Arithmetic<Value>,
): string | null {
  const { keyspace } = context;
  const lower = numberAt(context, math, options.lowerAt, math.lowest);
  if (lower === undefined) return math.boundError('LBOUND');
  const upper = numberAt(context, math, options.upperAt, math.highest);
  if (upper === undefined) return math.boundError('UBOUND');
  if (math.isBelow(upper, lower)) return ERRORS.boundsReversed;
  const { timeAt, timeForm } = options;
  if (options.keepsExpiry && timeAt === 0) return ERRORS.expiryMissing;
  const wantedAtMs = timeAt === 0 ? 0 : readTime(context, timeAt, timeForm, 'increx', true);
  if (wantedAtMs === undefined) return null;
  const found = findString(context, 1);
  if (found === 'refused') return null;
  const { bytes, start, end } = keyspace.value;
  const old = found === 'none' ? math.zero : math.check(math.parse(bytes, start, end));
  if (typeof old === 'string') return old;
  const sum = math.add(old, numberAt(context, math, options.incrementAt, math.one) ?? math.one);
  const bound = math.isBelow(sum, lower) ? lower : math.isBelow(upper, sum) ? upper : null;
  if (bound !== null && !options.saturates) return replyResult(context, math, old, math.zero);
  const result = bound ?? sum;
  const applied = math.subtract(result, old);
  if (math.isBelow(applied, math.lowest) || math.isBelow(math.highest, applied))
    return math.differenceError;
  store(context, math, result, found === 'found' ? keyspace.expiresAtMs : null, wantedAtMs);
  return replyResult(context, math, result, applied);
}

/** @param oldAtMs the key's expiry: 0 if it has none, and null if the key does not exist. */
function store<Value>(
  context: CommandContext,
  math: Arithmetic<Value>,
  value: Value,
  oldAtMs: number | null,
  wantedAtMs: number,
): void {
  const { args, keyspace } = context;
  const hadExpiry = oldAtMs !== null && oldAtMs !== 0;
  const setsExpiry = wantedAtMs !== 0 && !(options.keepsExpiry && hadExpiry);
  if (setsExpiry && wantedAtMs <= keyspace.expiryCutoffMs) {
    if (oldAtMs === null) return;
    keyspace.delete(args.bytes, args.start(1), args.end(1));
    raise(context, 'del');
    return;
  }
  math.store(context, value, setsExpiry || options.persists ? wantedAtMs : (oldAtMs ?? 0));
  raise(context, math.event);
  if (setsExpiry) raise(context, 'expire');
  else if (options.persists && hadExpiry) raise(context, 'persist');
}

function replyResult<Value>(
  context: CommandContext,
  math: Arithmetic<Value>,
  value: Value,
  applied: Value,
): null {
  context.reply.array(2);
  math.reply(context, value);
  math.reply(context, applied);
  return null;
}

export const increx = stringCommand({
  name: 'increx',
  arity: -2,
  since: '8.8.0',
  summary:
    'Increments the number stored at a key within optional bounds, and optionally sets or removes its expiry.',
  complexity: 'O(1)',
  flags: ['write', 'denyoom', 'fast'],
  keys: [oneKey(1, ['RW', 'access', 'update'])],
  arguments: [
    KEY,
    {
      name: 'increment',
      type: 'oneof',
      flags: ['optional'],
      arguments: [
        { name: 'float', type: 'double', token: 'BYFLOAT' },
        { name: 'integer', type: 'integer', token: 'BYINT' },
      ],
    },
    optionalToken('SATURATE'),
    { name: 'lowerbound', type: 'string', token: 'LBOUND', flags: ['optional'] },
    { name: 'upperbound', type: 'string', token: 'UBOUND', flags: ['optional'] },
    expirationArgument('PERSIST'),
    optionalToken('ENX'),
  ],
  run,
});
