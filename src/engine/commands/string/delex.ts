/** Implements DELEX, which deletes a key, optionally only if its string meets a condition. */
import { KEY, stringCommand } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext, KeyFlag } from '#engine/commands/spec.ts';
import type { Arguments } from '#protocol/resp/arguments.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { meetsCondition, VALUE_CONDITION_ARGUMENTS, valueConditionAt } from './value-condition.ts';

const DELETED: readonly KeyFlag[] = ['RM', 'delete'];
const COMPARED_AND_DELETED: readonly KeyFlag[] = ['RW', 'delete'];

function run(context: CommandContext): void {
  const { args, keyspace, reply } = context;
  if (args.count !== 2 && args.count !== 4) {
    reply.error(ERRORS.wrongArity('delex'));
    return;
  }
  const type = keyspace.find(args.bytes, args.start(1), args.end(1));
  const deletes = type !== 'none' && (args.count === 2 || compare(context, type));
  if (deletes === undefined) return;
  if (deletes) {
    keyspace.delete(args.bytes, args.start(1), args.end(1));
    raise(context, 'del');
  }
  reply.integer(deletes ? 1 : 0);
}

/** Returns whether the found value meets the condition, or undefined after writing an error. */
function compare(context: CommandContext, type: string): boolean | undefined {
  const condition = valueConditionAt(context.args, 2);
  if (type === 'string' && condition !== null) return meetsCondition(context, condition, 3);
  context.reply.error(type === 'string' ? ERRORS.unknownCondition : ERRORS.conditionNeedsString);
  return undefined;
}

function keyFlags(args: Arguments): readonly KeyFlag[] {
  return args.count > 2 && valueConditionAt(args, 2) !== null ? COMPARED_AND_DELETED : DELETED;
}

export const delex = stringCommand({
  name: 'delex',
  arity: -2,
  since: '8.4.0',
  summary: 'Deletes a key, optionally only if its string has or lacks a given value or digest.',
  complexity: 'O(N), N = bytes compared',
  flags: ['write', 'fast'],
  keys: [
    {
      flags: ['RW', 'delete', 'variable_flags'],
      flagsFor: keyFlags,
      begin: { index: 1 },
      find: { last: 0, step: 1, limit: 0 },
    },
  ],
  arguments: [
    KEY,
    { name: 'condition', type: 'oneof', flags: ['optional'], arguments: VALUE_CONDITION_ARGUMENTS },
  ],
  run,
});
