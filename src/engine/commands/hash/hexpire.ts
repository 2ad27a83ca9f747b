/** Implements HEXPIRE, HPEXPIRE, HEXPIREAT and HPEXPIREAT, which set the expiry of hash fields. */
import { hashCommand, KEY, oneKey, pureToken } from '#engine/commands/define.ts';
import { TIME_FORMS, type TimeForm } from '#engine/commands/expiry.ts';
import { raise, raiseShrunk } from '#engine/commands/notify.ts';
import type { ArgumentDoc, CommandContext } from '#engine/commands/spec.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import {
  expireField,
  FIELDS_ARGUMENT,
  findKeyAndField,
  firstFieldAt,
  readFieldTime,
} from './field-arguments.ts';
import { findHash, mayExpireFields } from './find-hash.ts';

// The reply codes for each field.
const NO_FIELD = -2;
const NOT_ALLOWED = 0;
const UPDATED = 1;
const DELETED = 2;

const CONDITIONS = ['NX', 'XX', 'GT', 'LT'] as const;
type Condition = (typeof CONDITIONS)[number];

/** The condition argument, for COMMAND DOCS. */
const CONDITION_ARGUMENT: ArgumentDoc = {
  name: 'condition',
  type: 'oneof',
  flags: ['optional'],
  arguments: [pureToken('NX'), pureToken('XX'), pureToken('GT'), pureToken('LT')],
};

function changeFieldExpiry(context: CommandContext, form: TimeForm, command: string): void {
  const { args, keyspace, reply } = context;
  if (findHash(context) === 'refused') return;
  const expiresAtMs = readFieldTime(context, 2, form, command);
  if (expiresAtMs === undefined) return;
  const condition = conditionAt(args, 3);
  const further = furtherCondition(condition, conditionAt(args, 4));
  const fieldsAt = 3 + Number(condition !== undefined) + Number(further !== undefined);
  const first = firstFieldAt(context, fieldsAt, ERRORS.fieldCountNotPositive);
  if (first === 0 || !mayExpireFields(context)) return;
  reply.array(args.count - first);
  let updated = 0;
  let deleted = 0;
  for (let i = first; i < args.count; i++) {
    if (!findKeyAndField(context, i)) {
      reply.integer(NO_FIELD);
    } else if (
      !allows(condition, keyspace.hashes.expiresAtMs, expiresAtMs) ||
      !allows(further, keyspace.hashes.expiresAtMs, expiresAtMs)
    ) {
      reply.integer(NOT_ALLOWED);
    } else if (expireField(context, i, expiresAtMs) === 'deleted') {
      deleted++;
      reply.integer(DELETED);
    } else {
      updated++;
      reply.integer(UPDATED);
    }
  }
  if (deleted > 0) raiseShrunk(context, 'hdel');
  else if (updated > 0) raise(context, 'hexpire');
}

function conditionAt(args: Arguments, i: number): Condition | undefined {
  return CONDITIONS.find((one) => args.equalsIgnoreCase(i, one));
}

/** Returns the second condition if it can be combined with the first. As in Valkey, only XX combines with GT or LT. */
function furtherCondition(first?: Condition, second?: Condition): Condition | undefined {
  const other = first === 'XX' ? second : second === 'XX' ? first : undefined;
  return other === 'GT' || other === 'LT' ? second : undefined;
}

/** Evaluates the condition. No expiry (0) counts as later than any time. */
function allows(condition: Condition | undefined, current: number, wanted: number): boolean {
  switch (condition) {
    case 'NX':
      return current === 0;
    case 'XX':
      return current !== 0;
    case 'GT':
      return current !== 0 && wanted > current;
    case 'LT':
      return current === 0 || wanted < current;
    default:
      return true;
  }
}

const SETS_EXPIRY = {
  since: '7.4.0',
  complexity: 'O(N), N = fields named',
  flags: ['write', 'denyoom', 'fast'],
  keys: [oneKey(1, ['RW', 'update'])],
} as const;

export const hexpire = hashCommand({
  ...SETS_EXPIRY,
  name: 'hexpire',
  arity: -6,
  summary: 'Sets the time to live of hash fields in seconds.',
  arguments: [KEY, { name: 'seconds', type: 'integer' }, CONDITION_ARGUMENT, FIELDS_ARGUMENT],
  run: (context) => changeFieldExpiry(context, TIME_FORMS.EX, 'hexpire'),
});

export const hpexpire = hashCommand({
  ...SETS_EXPIRY,
  name: 'hpexpire',
  arity: -6,
  summary: 'Sets the time to live of hash fields in milliseconds.',
  arguments: [KEY, { name: 'milliseconds', type: 'integer' }, CONDITION_ARGUMENT, FIELDS_ARGUMENT],
  run: (context) => changeFieldExpiry(context, TIME_FORMS.PX, 'hpexpire'),
});

export const hexpireat = hashCommand({
  ...SETS_EXPIRY,
  name: 'hexpireat',
  arity: -6,
  summary: 'Sets the expiry of hash fields to a Unix time in seconds.',
  arguments: [
    KEY,
    { name: 'unix-time-seconds', type: 'unix-time' },
    CONDITION_ARGUMENT,
    FIELDS_ARGUMENT,
  ],
  run: (context) => changeFieldExpiry(context, TIME_FORMS.EXAT, 'hexpireat'),
});

export const hpexpireat = hashCommand({
  ...SETS_EXPIRY,
  name: 'hpexpireat',
  arity: -6,
  summary: 'Sets the expiry of hash fields to a Unix time in milliseconds.',
  arguments: [
    KEY,
    { name: 'unix-time-milliseconds', type: 'unix-time' },
    CONDITION_ARGUMENT,
    FIELDS_ARGUMENT,
  ],
  run: (context) => changeFieldExpiry(context, TIME_FORMS.PXAT, 'hpexpireat'),
});
