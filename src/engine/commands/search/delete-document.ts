/** Implements FT.DEL, which redis-py sends to delete a document. It deletes the key, with or without DD. */
import { defineCommand, KEY, optionalToken, oneKey } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext } from '#engine/commands/spec.ts';
import { latin1 } from '#base/bytes.ts';
import { UNKNOWN_INDEX } from '#engine/search/catalog/catalog.ts';
import { MAX_NAME_BYTES } from '#engine/search/catalog/changes.ts';
import { MAX_KEY_BYTES } from '#engine/search/index/key-filter.ts';
import { ERRORS } from '#protocol/resp/errors.ts';

function run(context: CommandContext): void {
  const { args, given, keyspace, node, reply, session } = context;
  if (args.count > 4 || (args.count === 4 && !args.equalsIgnoreCase(3, 'DD'))) {
    reply.error(ERRORS.syntax);
    return;
  }
  keyspace.indexCatalog.read();
  const name = latin1(
    given.bytes,
    given.start(1),
    Math.min(given.end(1), given.start(1) + MAX_NAME_BYTES + 1),
  );
  const schema = session.database === 0 ? node.search.catalog.find(name)?.schema : undefined;
  if (schema === undefined) {
    reply.error(UNKNOWN_INDEX);
    return;
  }
  const key = latin1(
    given.bytes,
    given.start(2),
    Math.min(given.end(2), given.start(2) + MAX_KEY_BYTES),
  );
  const type = keyspace.peek(args.bytes, args.start(2), args.end(2));
  const isDocument =
    type === (schema.keyType === 'HASH' ? 'hash' : 'ReJSON-RL') &&
    schema.prefixes.some((prefix) => key.startsWith(prefix));
  if (isDocument && keyspace.delete(args.bytes, args.start(2), args.end(2)))
    raise(context, 'del', 2);
  reply.integer(Number(isDocument));
}

export const ftDel = defineCommand({
  name: 'ft.del',
  arity: -3,
  group: 'search',
  since: '1.0.0',
  summary: 'Deletes a key if it has the type and a prefix of an index.',
  complexity: 'O(1)',
  flags: ['write'],
  categories: ['search'],
  scope: 'keys',
  keys: [oneKey(2, ['RM', 'delete'])],
  arguments: [{ name: 'index', type: 'string' }, KEY, optionalToken('DD')],
  run,
});
