/** Implements FCALL and FCALL_RO, which run a library function as one execution unit. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { callSpec, FIRST_KEY, keyCountArgument } from './call-spec.ts';

/** @param readOnly the function may not write */
function runFunction(readOnly: boolean) {
  return (context: CommandContext): void => {
    const { args, node, reply } = context;
    const name = args.latin1(1);
    if (!node.functions.has(name)) {
      reply.error(ERRORS.noSuchFunction);
      return;
    }
    const keys = keyCountArgument(context, ERRORS.badKeyCount);
    if (keys !== undefined) node.functions.run(context, name, FIRST_KEY, keys, readOnly);
  };
}

function specOf(readOnly: boolean): CommandSpec {
  return callSpec({
    name: readOnly ? 'fcall_ro' : 'fcall',
    since: '7.0.0',
    summary: readOnly
      ? 'Runs a function from a loaded library and does not allow it to write.'
      : 'Runs a function from a loaded library atomically.',
    complexity: 'varies with the function',
    called: 'function',
    readOnly,
    notes:
      'A call should declare all its keys, but the function may use other keys in the same slot.',
    run: runFunction(readOnly),
  });
}

export const fcall = specOf(false);
export const fcallReadOnly = specOf(true);
