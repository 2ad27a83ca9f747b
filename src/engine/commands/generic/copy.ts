/** Implements COPY, which copies a value to another key, optionally in another database. */
import { readDatabase } from '#engine/commands/database-argument.ts';
import { genericCommand, oneKey, optionalToken } from '#engine/commands/define.ts';
import { mayWrite } from '#engine/commands/memory-limits.ts';
import { raiseOn } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { sizeOfFound } from '#engine/commands/value-size.ts';
import { ERRORS } from '#protocol/resp/errors.ts';
import { keyExists, sameKey } from './move-key.ts';

function run(context: CommandContext): void {
  const { args, keyspace, reply, session } = context;
  const options = readOptions(context);
  if (options === null) return;
  const { database, replace } = options;
  if (database === session.database && sameKey(context)) {
    reply.error(ERRORS.sameObject);
    return;
  }
  keyspace.countsLookUps = true;
  const found = keyExists(context, 1);
  keyspace.countsLookUps = false;
  const target = context.keyInDatabase(2, database);
  if (!found || (keyspace.findKey(target, 0, target.length) !== 'none' && !replace)) {
    reply.integer(0);
    return;
  }
  keyspace.peek(args.bytes, args.start(1), args.end(1));
  if (!mayWrite(context, sizeOfFound(keyspace))) return;
  keyspace.copy(args.bytes, args.start(1), args.end(1), target, 0, target.length);
  raiseOn(context, 'copy_to', target);
  reply.integer(1);
}

interface CopyOptions {
  /** The database of the destination key. */
  database: number;
  replace: boolean;
}

/** Parses the options. Writes an error and returns null if they are invalid. */
function readOptions(context: CommandContext): CopyOptions | null {
  const { args, reply, session } = context;
  const options = { database: session.database, replace: false };
  for (let i = 3; i < args.count; i++) {
    if (args.equalsIgnoreCase(i, 'REPLACE')) {
      options.replace = true;
    } else if (args.equalsIgnoreCase(i, 'DB') && i + 1 < args.count) {
      const database = readDatabase(context, ++i);
      if (database === undefined) return null;
      options.database = database;
    } else {
      reply.error(ERRORS.syntax);
      return null;
    }
  }
  return options;
}

export const copy = genericCommand({
  name: 'copy',
  arity: -3,
  since: '6.2.0',
  summary: 'Copies the value and expiry time of a key to another key.',
  complexity: 'O(N), N = elements, or 1 for a string',
  flags: ['write', 'denyoom'],
  keys: [oneKey(1, ['RO', 'access']), oneKey(2, ['OW', 'update'])],
  arguments: [
    { name: 'source', type: 'key', keySpecIndex: 0 },
    { name: 'destination', type: 'key', keySpecIndex: 1 },
    { name: 'destination-db', type: 'integer', token: 'DB', flags: ['optional'] },
    optionalToken('REPLACE'),
  ],
  run,
});
