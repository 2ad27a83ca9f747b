/** Shared implementation of HEXPIRE, HPEXPIRE, HEXPIREAT and HPEXPIREAT, which set the expiry of hash fields. */
import { pureToken } from '#engine/commands/define.ts';
import type { TimeForm } from '#engine/commands/expiry.ts';
import { raise, raiseShrunk } from '#engine/commands/notify.ts';
import type { ArgumentDoc, CommandContext } from '#engine/commands/spec.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { expireField, findKeyAndField, firstFieldAt, readFieldTime } from './field-arguments.ts';
import { findHash, mayExpireFields } from './find-hash.ts';

// The reply codes for each field.
const NO_FIELD = -2;
const NOT_ALLOWED = 0;
const UPDATED = 1;
const DELETED = 2;

const CONDITIONS = ['NX', 'XX', 'GT', 'LT'] as const;
type Condition = (typeof CONDITIONS)[number];

/** The condition argument, for COMMAND DOCS. */
export const CONDITION_ARGUMENT: ArgumentDoc = {
  name: 'condition',
  type: 'oneof',
  flags: ['optional'],
  arguments: [pureToken('NX'), pureToken('XX'), pureToken('GT'), pureToken('LT')],
};

export function changeFieldExpiry(context: CommandContext, form: TimeForm, command: string): void {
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
