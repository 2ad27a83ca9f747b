/** Implements EXPIRE, PEXPIRE, EXPIREAT and PEXPIREAT, which set the expiry of a key. */
import { genericCommand, KEY, oneKey, pureToken } from '#engine/commands/define.ts';
import { readTime, TIME_FORMS, type TimeForm } from '#engine/commands/expiry.ts';
import { raise } from '#engine/commands/notify.ts';
import type { ArgumentDoc, CommandContext } from '#engine/commands/spec.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

interface Conditions {
  nx: boolean;
  xx: boolean;
  gt: boolean;
  lt: boolean;
}

/** Sets the key's expiry time from argument 2, or deletes the key if that time has passed. */
function changeExpiry(context: CommandContext, form: TimeForm, command: string): void {
  const { args, keyspace, reply } = context;
  const conditions = readConditions(context);
  if (conditions === null) return;
  const expiresAtMs = readTime(context, 2, form, command, false);
  if (expiresAtMs === undefined) return;
  if (
    keyspace.find(args.bytes, args.start(1), args.end(1)) === 'none' ||
    !allows(conditions, keyspace.expiresAtMs, expiresAtMs)
  ) {
    reply.integer(0);
    return;
  }
  expireAt(context, expiresAtMs);
  reply.integer(1);
}

/** Sets the expiry time of the existing key in argument 1, or deletes the key if that time has passed. */
export function expireAt(context: CommandContext, expiresAtMs: number): void {
  const { args, keyspace } = context;
  const { bytes } = args;
  if (expiresAtMs <= keyspace.expiryCutoffMs) {
    keyspace.delete(bytes, args.start(1), args.end(1));
    raise(context, 'del');
  } else {
    keyspace.setExpiry(bytes, args.start(1), args.end(1), expiresAtMs);
    raise(context, 'expire');
  }
}

/** Evaluates NX, XX, GT and LT. No expiry (0) compares as later than any time. */
function allows({ nx, xx, gt, lt }: Conditions, current: number, wanted: number): boolean {
  if (nx && current !== 0) return false;
  if (xx && current === 0) return false;
  if (gt && (current === 0 || wanted <= current)) return false;
  return !(lt && current !== 0 && wanted >= current);
}

/** Parses the conditions. Writes an error and returns null if they are invalid. */
function readConditions({ args, reply }: CommandContext): Conditions | null {
  const conditions = { nx: false, xx: false, gt: false, lt: false };
  for (let i = 3; i < args.count; i++) {
    if (!readCondition(args, i, conditions)) {
      // Redis prints the option as a C string, which ends at the first NUL byte.
      reply.error(ERRORS.unsupportedOption(args.text(i).split('\0', 1)[0]));
      return null;
    }
  }
  const { nx, xx, gt, lt } = conditions;
  if (nx && (xx || gt || lt)) {
    reply.error(ERRORS.expireFlagsExclusive);
    return null;
  }
  if (gt && lt) {
    reply.error(ERRORS.expireGtLtExclusive);
    return null;
  }
  return conditions;
}

function readCondition(args: Arguments, i: number, conditions: Conditions): boolean {
  if (args.equalsIgnoreCase(i, 'NX')) conditions.nx = true;
  else if (args.equalsIgnoreCase(i, 'XX')) conditions.xx = true;
  else if (args.equalsIgnoreCase(i, 'GT')) conditions.gt = true;
  else if (args.equalsIgnoreCase(i, 'LT')) conditions.lt = true;
  else return false;
  return true;
}

const CONDITION_ARGUMENT: ArgumentDoc = {
  name: 'condition',
  since: '7.0.0',
  type: 'oneof',
  flags: ['optional'],
  arguments: [pureToken('NX'), pureToken('XX'), pureToken('GT'), pureToken('LT')],
};

const SETS_EXPIRY = {
  complexity: 'O(1)',
  flags: ['write', 'fast'],
  keys: [oneKey(1, ['RW', 'update'])],
} as const;

export const expire = genericCommand({
  ...SETS_EXPIRY,
  name: 'expire',
  arity: -3,
  since: '1.0.0',
  summary: 'Sets a key to expire after a number of seconds.',
  arguments: [KEY, { name: 'seconds', type: 'integer' }, CONDITION_ARGUMENT],
  run: (context) => changeExpiry(context, TIME_FORMS.EX, 'expire'),
});

export const pexpire = genericCommand({
  ...SETS_EXPIRY,
  name: 'pexpire',
  arity: -3,
  since: '2.6.0',
  summary: 'Sets a key to expire after a number of milliseconds.',
  arguments: [KEY, { name: 'milliseconds', type: 'integer' }, CONDITION_ARGUMENT],
  run: (context) => changeExpiry(context, TIME_FORMS.PX, 'pexpire'),
});

export const expireat = genericCommand({
  ...SETS_EXPIRY,
  name: 'expireat',
  arity: -3,
  since: '1.2.0',
  summary: 'Sets a key to expire at a Unix time in seconds.',
  arguments: [KEY, { name: 'unix-time-seconds', type: 'unix-time' }, CONDITION_ARGUMENT],
  run: (context) => changeExpiry(context, TIME_FORMS.EXAT, 'expireat'),
});

export const pexpireat = genericCommand({
  ...SETS_EXPIRY,
  name: 'pexpireat',
  arity: -3,
  since: '2.6.0',
  summary: 'Sets a key to expire at a Unix time in milliseconds.',
  arguments: [KEY, { name: 'unix-time-milliseconds', type: 'unix-time' }, CONDITION_ARGUMENT],
  run: (context) => changeExpiry(context, TIME_FORMS.PXAT, 'pexpireat'),
});
