/** Implements EVAL, EVALSHA and their read-only variants, which run a Lua script as one execution unit. */
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { callSpec, FIRST_KEY, keyCountArgument } from './call-spec.ts';
import { SHA1_LENGTH } from './scripts-port.ts';

/** @param readOnly the script may not write */
function runText(readOnly: boolean) {
  return (context: CommandContext): void => {
    const keys = keyCountArgument(context);
    if (keys !== undefined) context.node.scripts.runText(context, FIRST_KEY, keys, readOnly);
  };
}

function runKnown(readOnly: boolean) {
  return (context: CommandContext): void => {
    const { args, reply, node } = context;
    if (args.length(1) !== SHA1_LENGTH) {
      reply.error(ERRORS.noScript);
      return;
    }
    const keys = keyCountArgument(context);
    if (keys !== undefined) node.scripts.runKnown(context, FIRST_KEY, keys, readOnly);
  };
}

interface Variant {
  readonly name: string;
  readonly since: string;
  readonly summary: string;
  readonly byHash: boolean;
  readonly readOnly: boolean;
}

function specOf({ byHash, ...variant }: Variant): CommandSpec {
  const { readOnly } = variant;
  return callSpec({
    ...variant,
    complexity: 'varies with the script',
    called: byHash ? 'sha1' : 'script',
    notes: 'A script should declare all its keys, but may use other keys in the same slot.',
    run: byHash ? runKnown(readOnly) : runText(readOnly),
  });
}

export const evalText = specOf({
  name: 'eval',
  since: '2.6.0',
  summary: 'Runs a Lua script atomically.',
  byHash: false,
  readOnly: false,
});

export const evalReadOnly = specOf({
  name: 'eval_ro',
  since: '7.0.0',
  summary: 'Runs a Lua script that may not write.',
  byHash: false,
  readOnly: true,
});

export const evalSha = specOf({
  name: 'evalsha',
  since: '2.6.0',
  summary: 'Runs a cached Lua script, identified by its SHA-1.',
  byHash: true,
  readOnly: false,
});

export const evalShaReadOnly = specOf({
  name: 'evalsha_ro',
  since: '7.0.0',
  summary: 'Runs a cached Lua script, identified by its SHA-1, and does not allow it to write.',
  byHash: true,
  readOnly: true,
});
