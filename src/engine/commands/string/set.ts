/** Implements SET, which stores a string at a key, with optional conditions and expiry. */
import { KEY, pureToken, stringCommand } from '#engine/commands/define.ts';
import { readTime, TIME_FORMS } from '#engine/commands/expiry.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext, KeyFlag } from '#engine/commands/spec.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { findString, replyValue, setToArgument } from './find-string.ts';
import { readSetOptions } from './set-options.ts';
import { meetsCondition, type ValueCondition, wantsDifference } from './value-condition.ts';
import { replyIsLost } from '#engine/commands/memory-limits.ts';

function run(context: CommandContext): void {
  runSet(context, 'set');
}

/** Runs SET. The form `set with comparison` also accepts the conditions that compare the old value. */
export function runSet(context: CommandContext, form: 'set' | 'set with comparison'): void {
  const { args, keyspace, reply } = context;
  if (args.count === 3) {
    setToArgument(context, 1, 2, 0);
    raise(context, 'set');
    reply.ok();
    return;
  }
  const options = readSetOptions(args, 3, form);
  if (options === null) {
    reply.error(ERRORS.syntax);
    return;
  }
  let expiresAtMs = 0;
  if (options.timeForm !== null) {
    const time = readTime(context, options.timeAt, TIME_FORMS[options.timeForm], 'set', true);
    if (time === undefined) return;
    expiresAtMs = time;
  }
  const { comparison, condition } = options;
  const compares = comparison === null || compare(context, comparison, options.comparedAt);
  if (compares === undefined) return;
  let isThere: boolean;
  if (options.get) {
    keyspace.countsLookUps = true;
    const found = findString(context, 1);
    if (found === 'refused') return;
    isThere = found === 'found';
    if (isThere) replyValue(context);
    else reply.null();
    if (replyIsLost(context)) return;
  } else {
    isThere = keyspace.findKey(args.bytes, args.start(1), args.end(1)) !== 'none';
  }
  if (!compares || condition === (isThere ? 'NX' : 'XX')) {
    if (!options.get) reply.null();
    return;
  }
  if (options.keepExpiry && isThere) ({ expiresAtMs } = keyspace);
  setToArgument(context, 1, 2, expiresAtMs);
  raise(context, 'set');
  if (options.timeForm !== null) raise(context, 'expire');
  if (!options.get) reply.ok();
}

/** Returns whether the old value meets the condition, or undefined after writing an error. */
function compare(
  context: CommandContext,
  condition: ValueCondition,
  at: number,
): boolean | undefined {
  const found = findString(context, 1);
  if (found === 'refused') return undefined;
  return found === 'none' ? wantsDifference(condition) : meetsCondition(context, condition, at);
}

const READS: readonly KeyFlag[] = ['RW', 'access', 'update'];
const OVERWRITES: readonly KeyFlag[] = ['OW', 'update'];

/** Without GET the key is only written. */
function keyFlags(args: Arguments): readonly KeyFlag[] {
  for (let at = 3; at < args.count; at++) {
    if (args.equalsIgnoreCase(at, 'GET')) return READS;
  }
  return OVERWRITES;
}

export const set = stringCommand({
  name: 'set',
  arity: -3,
  since: '1.0.0',
  summary:
    'Stores a string at a key, replacing a value of any type, with optional conditions and expiry.',
  complexity: 'O(1)',
  flags: ['write', 'denyoom'],
  keys: [
    {
      flags: ['RW', 'access', 'update', 'variable_flags'],
      flagsFor: keyFlags,
      begin: { index: 1 },
      find: { last: 0, step: 1, limit: 0 },
      notes: 'read only if GET is given',
    },
  ],
  arguments: [
    KEY,
    { name: 'value', type: 'string' },
    {
      name: 'condition',
      since: '2.6.12',
      type: 'oneof',
      flags: ['optional'],
      arguments: [pureToken('NX'), pureToken('XX')],
    },
    { name: 'get', since: '6.2.0', type: 'pure-token', token: 'GET', flags: ['optional'] },
    {
      name: 'expiration',
      type: 'oneof',
      flags: ['optional'],
      arguments: [
        { name: 'seconds', since: '2.6.12', type: 'integer', token: 'EX' },
        { name: 'milliseconds', since: '2.6.12', type: 'integer', token: 'PX' },
        { name: 'unix-time-seconds', since: '6.2.0', type: 'unix-time', token: 'EXAT' },
        { name: 'unix-time-milliseconds', since: '6.2.0', type: 'unix-time', token: 'PXAT' },
        { name: 'keepttl', since: '6.0.0', type: 'pure-token', token: 'KEEPTTL' },
      ],
    },
  ],
  run,
});
