/** Builds the specs of JSON commands, which differ in few fields. */
import { defineCommand } from '#engine/commands/define.ts';
import type {
  ArgumentDoc,
  CommandContext,
  CommandFlag,
  CommandSpec,
  KeySpec,
} from '#engine/commands/spec.ts';
import { JsonBudgetError, JsonError } from '#storage/json/errors.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { JsonCall } from './call.ts';

export const PATH: ArgumentDoc = { name: 'path', type: 'string' };
export const OPTIONAL_PATH: ArgumentDoc = { ...PATH, flags: ['optional'] };
export const VALUE: ArgumentDoc = { name: 'json', type: 'string' };
export const VALUES: ArgumentDoc = { ...VALUE, flags: ['multiple'] };

/** The version of the module in which its first commands appeared. */
export const SINCE = '1.0.0';

const FLAGS = {
  reads: ['readonly'],
  shrinks: ['write'],
  grows: ['write', 'denyoom'],
} as const satisfies Record<string, readonly CommandFlag[]>;

interface JsonCommand extends Pick<CommandSpec, 'name' | 'arity' | 'summary'> {
  /** The largest number of arguments, including the name, if `arity` is negative. */
  readonly maxArity?: number;
  readonly access: keyof typeof FLAGS;
  /** The default is one key, in argument 1. */
  readonly keys?: { readonly index: number; readonly last: number; readonly step: number };
  readonly arguments: readonly ArgumentDoc[];
  readonly run: (call: JsonCall) => void;
}

export function jsonCommand(command: JsonCommand): CommandSpec {
  const { name, arity, summary, access } = command;
  const { index, last, step } = command.keys ?? { index: 1, last: 0, step: 1 };
  const reads = access === 'reads';
  // A filter in the path of a write reveals data, so a write also needs permission to read.
  const flags: KeySpec['flags'] = reads ? ['RO', 'access'] : ['RW', 'access', 'update'];
  return defineCommand({
    name,
    arity,
    group: 'json',
    since: SINCE,
    summary,
    complexity: 'O(N), N = bytes that the path visits, and bytes that are returned or changed',
    flags: FLAGS[access],
    categories: ['json', reads ? 'read' : 'write'],
    keys: [{ flags, begin: { index }, find: { last, step, limit: 0 } }],
    scope: 'keys',
    arguments: command.arguments,
    run: (context) => runCommand(command, context),
  });
}

function runCommand({ run, maxArity = Infinity }: JsonCommand, context: CommandContext): void {
  const { args, reply } = context;
  if (args.count > maxArity) {
    reply.error(ERRORS.wrongArity(args.latin1(0).toLowerCase()));
    return;
  }
  const { length } = reply;
  try {
    run(new JsonCall(context));
  } catch (error) {
    if (!(error instanceof JsonError)) throw error;
    reply.truncate(length);
    if (error instanceof JsonBudgetError) reply.limitError(error.message);
    else reply.error(error.message);
  }
}
