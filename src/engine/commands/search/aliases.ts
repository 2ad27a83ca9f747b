/** Implements the commands for aliases, which are further names of an index. */
import { stringOf } from '#engine/search/argument.ts';
import { UNKNOWN_ALIAS } from '#engine/search/catalog/changes.ts';
import { SearchError } from '#engine/search/errors.ts';
import {
  CHANGES_CATALOG,
  changeCatalog,
  indexAt,
  requireAccess,
  searchCommand,
} from './search-command.ts';

const CHANGE = { complexity: 'O(N), N = shards', flags: CHANGES_CATALOG } as const;

export const ftAliasadd = searchCommand({
  ...CHANGE,
  name: 'ft.aliasadd',
  arity: 3,
  summary: 'Adds an alias to an index.',
  operands: ['alias', 'index'],
  task: (call) =>
    changeCatalog(call, {
      kind: 'addAlias',
      indexId: indexAt(call, 2).id,
      alias: stringOf(call.args[1]),
    }),
});

export const ftAliasupdate = searchCommand({
  ...CHANGE,
  name: 'ft.aliasupdate',
  arity: 3,
  summary: 'Adds an alias to an index, and removes it from any other.',
  operands: ['alias', 'index'],
  task: (call) => {
    const alias = stringOf(call.args[1]);
    const previous = call.catalog.find(alias);
    if (previous !== undefined) requireAccess(call, previous.schema);
    return changeCatalog(call, { kind: 'moveAlias', indexId: indexAt(call, 2).id, alias });
  },
});

export const ftAliasdel = searchCommand({
  ...CHANGE,
  name: 'ft.aliasdel',
  arity: 2,
  summary: 'Deletes an alias.',
  operands: ['alias'],
  task: (call) => {
    const alias = stringOf(call.args[1]);
    if (call.catalog.find(alias) === undefined) throw new SearchError(UNKNOWN_ALIAS);
    return changeCatalog(call, { kind: 'deleteAlias', indexId: indexAt(call, 1).id, alias });
  },
});

export const ftAliaslist = searchCommand({
  name: 'ft._aliaslist',
  arity: 1,
  summary: 'Returns each alias with the name of its index.',
  complexity: 'O(N), N = aliases',
  operands: [],
  task: (call) => {
    const pairs = call.catalog.indexes
      .filter(({ schema }) => call.permits(schema))
      .flatMap(({ name, aliases }) => aliases.map((alias) => [alias, name]));
    return ({ reply }) => {
      reply.map(pairs.length);
      for (const word of pairs.flat()) reply.bulkLatin1(word);
    };
  },
});
