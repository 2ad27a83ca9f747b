/** The command spec and argument parsing shared by EVAL, FCALL and their variants: `name-or-text numkeys key… arg…`. */
import { defineCommand } from '#engine/commands/define.ts';
import type { CommandContext, CommandFlag, CommandSpec } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

export const FIRST_KEY = 3;

/** Parses the key count in argument 2. Writes an error and returns undefined if it is invalid. */
export function keyCountArgument(
  { args, reply }: CommandContext,
  notInteger: string = ERRORS.notInteger,
): number | undefined {
  const count = args.integer(2);
  if (count === undefined) reply.error(notInteger);
  else if (count > args.count - FIRST_KEY) reply.error(ERRORS.tooManyScriptKeys);
  else if (count < 0) reply.error(ERRORS.negativeScriptKeys);
  else return Number(count);
  return undefined;
}

interface Call extends Pick<CommandSpec, 'name' | 'since' | 'summary' | 'complexity' | 'run'> {
  /** The name of the first argument, for COMMAND DOCS. */
  readonly called: string;
  /** The script or function may not write. */
  readonly readOnly: boolean;
  readonly notes: string;
}

export function callSpec({ called, readOnly, notes, ...own }: Call): CommandSpec {
  const flag: CommandFlag = readOnly ? 'readonly' : 'may_replicate';
  return defineCommand({
    ...own,
    arity: -3,
    group: 'scripting',
    flags: [flag, 'noscript', 'stale', 'skip_monitor', 'no_mandatory_keys', 'movablekeys'],
    categories: ['scripting'],
    keys: [
      {
        flags: readOnly ? ['RO', 'access'] : ['RW', 'access', 'update'],
        notes,
        begin: { index: 2 },
        find: { keyNumIndex: 0, first: 1, step: 1 },
      },
    ],
    scope: 'keys',
    arguments: [
      { name: called, type: 'string' },
      { name: 'numkeys', type: 'integer' },
      { name: 'key', type: 'key', keySpecIndex: 0, flags: ['optional', 'multiple'] },
      { name: 'arg', type: 'string', flags: ['optional', 'multiple'] },
    ],
  });
}
