/** Implements FUNCTION LIST, which lists the libraries and their functions. */
import { fromLatin1 } from '#base/bytes.ts';
import { globMatches } from '#base/glob.ts';
import { optionalToken, scriptingCommand } from '#engine/commands/define.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { SCRIPT_FLAGS } from '#engine/lua/engine.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import type { ReplyWriter } from '#protocol/resp/reply.ts';
import type { LoadedLibrary } from './functions-port.ts';

interface Options {
  /** The argument index of the library name pattern, or 0 if there is none. */
  pattern: number;
  withCode: boolean;
}

function run(context: CommandContext): void {
  const { args, node, reply } = context;
  const options = readOptions(context);
  if (options === null) return;
  const { pattern, withCode } = options;
  const shown = node.functions.all().filter(({ library }) => {
    const name = fromLatin1(library.name);
    if (pattern === 0) return true;
    const { bytes } = args;
    return globMatches(bytes, args.start(pattern), args.end(pattern), name, 0, name.length, true);
  });
  reply.array(shown.length);
  for (const loaded of shown) writeLibrary(reply, loaded, withCode);
}

/** Parses the options. Writes an error and returns null if they are invalid. */
function readOptions({ args, reply }: CommandContext): Options | null {
  const options = { pattern: 0, withCode: false };
  for (let i = 2; i < args.count; i++) {
    if (!options.withCode && args.equalsIgnoreCase(i, 'WITHCODE')) {
      options.withCode = true;
    } else if (options.pattern === 0 && args.equalsIgnoreCase(i, 'LIBRARYNAME')) {
      options.pattern = ++i;
      if (i < args.count) continue;
      reply.error(ERRORS.libraryNameMissing);
      return null;
    } else {
      reply.error(ERRORS.unknownArgument(args.text(i)));
      return null;
    }
  }
  return options;
}

function writeLibrary(
  reply: ReplyWriter,
  { library, functions }: LoadedLibrary,
  withCode: boolean,
): void {
  reply.map(withCode ? 4 : 3);
  reply.bulkText('library_name');
  reply.bulkLatin1(library.name);
  reply.bulkText('engine');
  reply.bulkText('LUA');
  reply.bulkText('functions');
  reply.array(functions.length);
  for (const { name, description, flags } of functions) {
    reply.map(3);
    reply.bulkText('name');
    reply.bulkLatin1(name);
    reply.bulkText('description');
    if (description === null) reply.null();
    else reply.bulk(description);
    reply.bulkText('flags');
    const names = SCRIPT_FLAGS.filter((_, bit) => ((flags >> bit) & 1) === 1);
    reply.set(names.length);
    for (const flag of names) reply.simple(flag);
  }
  if (!withCode) return;
  reply.bulkText('library_code');
  reply.bulk(library.source);
}

export const functionList = scriptingCommand({
  name: 'list',
  arity: -2,
  since: '7.0.0',
  summary: 'Lists the loaded libraries and their functions.',
  complexity: 'O(N), N = functions',
  flags: ['noscript'],
  scope: 'keys',
  arguments: [
    { name: 'library-name-pattern', type: 'string', token: 'LIBRARYNAME', flags: ['optional'] },
    optionalToken('WITHCODE'),
  ],
  tips: ['nondeterministic_output_order'],
  run,
});
