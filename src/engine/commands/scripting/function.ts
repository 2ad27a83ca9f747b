/**
 * Implements the FUNCTION container command, FUNCTION DELETE and FUNCTION FLUSH. Function libraries are replicated and
 * persisted like keys, separately in each shard.
 */
import { pureToken, scriptingCommand } from '#engine/commands/define.ts';
import { helpOf } from '#engine/commands/help.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { functionList } from './function-list.ts';
import { functionLoad } from './function-load.ts';
import { functionDump, functionRestore } from './function-restore.ts';
import { functionKill, functionStats } from './function-stats.ts';

function runDelete({ args, keyspace, reply }: CommandContext): void {
  const { libraries } = keyspace;
  const name = args.latin1(2);
  if (!libraries.read().has(name)) {
    reply.error(ERRORS.noSuchLibrary);
    return;
  }
  libraries.delete(name);
  reply.ok();
}

function runFlush({ args, keyspace, reply }: CommandContext): void {
  const known = args.equalsIgnoreCase(2, 'SYNC') || args.equalsIgnoreCase(2, 'ASYNC');
  if (args.count > 3) {
    reply.error(ERRORS.subcommandSyntax(args.text(1), 'FUNCTION'));
  } else if (args.count === 3 && !known) {
    reply.error(ERRORS.functionFlushMode);
  } else {
    const { libraries } = keyspace;
    for (const name of libraries.read().keys()) libraries.delete(name);
    reply.ok();
  }
}

const deleteLibrary = scriptingCommand({
  name: 'delete',
  arity: 3,
  since: '7.0.0',
  summary: 'Deletes a library and all its functions.',
  complexity: 'O(1)',
  flags: ['write', 'noscript'],
  categories: ['scripting', 'write'],
  scope: 'keys',
  arguments: [{ name: 'library-name', type: 'string' }],
  tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
  run: runDelete,
});

const flush = scriptingCommand({
  name: 'flush',
  arity: -2,
  since: '7.0.0',
  summary: 'Deletes all function libraries of the shard.',
  complexity: 'O(N), N = libraries',
  flags: ['write', 'noscript'],
  categories: ['scripting', 'write'],
  scope: 'keys',
  arguments: [
    {
      name: 'flush-type',
      type: 'oneof',
      flags: ['optional'],
      arguments: [pureToken('ASYNC'), pureToken('SYNC')],
    },
  ],
  tips: ['request_policy:all_shards', 'response_policy:all_succeeded'],
  run: runFlush,
});

const help = helpOf({
  container: 'function',
  group: 'scripting',
  since: '7.0.0',
  categories: ['scripting'],
  lines: [
    'LOAD [REPLACE] <FUNCTION CODE>',
    '    Add a library with this source code to this shard.',
    'DELETE <LIBRARY NAME>',
    '    Delete a library and its functions.',
    'LIST [LIBRARYNAME PATTERN] [WITHCODE]',
    '    List the libraries and their functions, optionally with their source code.',
    'STATS',
    '    Report the running function and the number of libraries and functions.',
    'KILL',
    '    Stop the running function.',
    'FLUSH [ASYNC|SYNC]',
    '    Delete all libraries.',
    'DUMP',
    '    Serialize all libraries into a payload for RESTORE.',
    'RESTORE <PAYLOAD> [FLUSH|APPEND|REPLACE]',
    '    Load the libraries in a DUMP payload. FLUSH first deletes all existing libraries. If a library name',
    '    is already in use, APPEND (the default) fails and REPLACE overwrites the library.',
  ],
});

export const functions = scriptingCommand({
  name: 'function',
  arity: -2,
  since: '7.0.0',
  summary: 'Groups the subcommands that manage function libraries.',
  complexity: 'varies by subcommand',
  flags: [],
  categories: [],
  subcommands: [
    functionLoad,
    deleteLibrary,
    flush,
    functionList,
    functionStats,
    functionDump,
    functionRestore,
    functionKill,
    help,
  ],
});
