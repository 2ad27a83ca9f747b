/** Implements the commands that create, extend, drop and list indexes. */
import { KEY_READ, KEY_READ_WRITE } from '#protocol/acl/selector.ts';
import { stringOf } from '#engine/search/argument.ts';
import { ArgumentReader } from '#engine/search/argument-reader.ts';
import { parseSchema } from '#engine/search/schema/parse.ts';
import {
  CHANGES_CATALOG,
  changeCatalog,
  indexAt,
  requireAccess,
  type SearchCall,
  searchCommand,
} from './search-command.ts';

const BY_SHARDS = 'O(N), N = shards; existing keys are indexed in the background';

/** A vector field makes writes of other values fail, so defining one needs write access to the keys. */
function checkDefinition(call: SearchCall, args: readonly string[]): void {
  const schema = parseSchema(args);
  const hasVector = schema.fields.some(({ type }) => type === 'VECTOR');
  requireAccess(call, schema, hasVector ? KEY_READ_WRITE : KEY_READ);
}

export const ftCreate = searchCommand({
  name: 'ft.create',
  arity: -3,
  summary: 'Creates an index on the hashes or JSON documents of all shards.',
  complexity: BY_SHARDS,
  // A transaction can create an index if the cluster has one shard.
  flags: ['write', 'noscript', 'denyoom'],
  operands: ['index'],
  task: (call) => {
    const [, name, ...args] = call.args.map(stringOf);
    checkDefinition(call, args);
    return changeCatalog(call, { kind: 'create', name, args });
  },
});

export const ftAlter = searchCommand({
  name: 'ft.alter',
  arity: -6,
  summary: 'Adds fields to an index and rebuilds it.',
  complexity: BY_SHARDS,
  flags: [...CHANGES_CATALOG, 'denyoom'],
  operands: ['index'],
  task: (call) => {
    const index = indexAt(call, 1);
    const reader = new ArgumentReader(call.args, 2);
    if (!reader.accept('SCHEMA') || !reader.accept('ADD')) throw reader.unexpected();
    const args = call.args.slice(4).map(stringOf);
    checkDefinition(call, [...index.args, ...args]);
    return changeCatalog(call, { kind: 'addFields', indexId: index.id, args });
  },
});

export const ftDropindex = searchCommand({
  name: 'ft.dropindex',
  arity: -2,
  summary: 'Drops an index and, with DD, deletes its documents.',
  complexity: 'O(N), N = shards, plus keys with DD',
  flags: CHANGES_CATALOG,
  operands: ['index'],
  *task(call) {
    const index = indexAt(call, 1);
    const reader = new ArgumentReader(call.args, 2);
    const deletesDocuments = reader.accept('DD');
    // Some versions of redis-py send an empty argument in place of DD.
    reader.accept('');
    if (!reader.isAtEnd) throw reader.unexpected();
    if (deletesDocuments) {
      requireAccess(call, index.schema, KEY_READ_WRITE);
      yield* call.coordinator.deleteDocuments(call.job, index);
    }
    return yield* changeCatalog(call, { kind: 'drop', indexId: index.id });
  },
});

export const ftList = searchCommand({
  name: 'ft._list',
  arity: 1,
  summary: 'Returns the names of the indexes whose keys the user may read.',
  complexity: 'O(N), N = indexes',
  operands: [],
  task: (call) => {
    const visible = call.catalog.indexes.filter(({ schema }) => call.permits(schema));
    return ({ reply }) => {
      reply.array(visible.length);
      for (const { name } of visible) reply.bulkLatin1(name);
    };
  },
});
