/** Computes the next version of the catalog from a change, within the catalog's limits. */
import type { LibraryMap } from '#storage/keyspace/libraries.ts';
import { SearchError } from '#engine/search/errors.ts';
import { parseSchema } from '#engine/search/schema/parse.ts';
import {
  type Catalog,
  type Dictionaries,
  storedCatalog,
  type StoredIndex,
  UNKNOWN_INDEX,
} from './catalog.ts';

const MAX_INDEXES = 64;
const MAX_ALIASES = 16;
/** Each vector field reserves 8 GiB of address space. */
const MAX_VECTOR_FIELDS = 8;
export const MAX_NAME_BYTES = 256;
/** The limit on the arguments of one index, as JSON. */
const MAX_DEFINITION_BYTES = 16 * 1024;
/** The limit on all synonyms and dictionaries together, as JSON. Every change logs the whole catalog. */
const MAX_WORD_LIST_BYTES = 256 * 1024;
const REMEMBERED_CHANGES = 64;

export const UNKNOWN_ALIAS = 'Alias does not exist';

/** A change names an existing index by its ID, so it affects only the index whose permissions were checked. */
type IndexChange =
  | { readonly kind: 'create'; readonly name: string; readonly args: readonly string[] }
  | { readonly kind: 'addFields'; readonly indexId: number; readonly args: readonly string[] }
  | {
      readonly kind: 'addSynonyms';
      readonly indexId: number;
      readonly group: string;
      readonly words: readonly string[];
    }
  | { readonly kind: 'drop'; readonly indexId: number }
  | {
      readonly kind: 'addAlias' | 'moveAlias' | 'deleteAlias';
      readonly indexId: number;
      readonly alias: string;
    };

interface DictionaryChange {
  readonly kind: 'addWords' | 'deleteWords';
  readonly name: string;
  readonly words: readonly string[];
}

export type CatalogChange = IndexChange | DictionaryChange;

/** Returns the new catalog in its stored form. Throws a {@link SearchError} if the change is invalid. */
export function applyChange(
  catalog: Catalog,
  change: CatalogChange,
  changeId: string,
  nowMs: number,
): LibraryMap {
  if (catalog.changeIds.includes(changeId)) return catalog.stored;
  const version = catalog.nextVersion(nowMs);
  const isIndexChange = 'indexId' in change || change.kind === 'create';
  const indexes = isIndexChange ? changedIndexes(catalog, change, version) : catalog.indexes;
  const dictionaries = isIndexChange
    ? catalog.dictionaries
    : changedLists(catalog.dictionaries, change.name, change.words, change.kind === 'addWords');
  checkLimits(indexes, dictionaries);
  const changeIds = [...catalog.changeIds, changeId].slice(-REMEMBERED_CHANGES);
  return storedCatalog(version, { indexes, dictionaries, changeIds });
}

/** Adds words to a named list or removes them. An empty list is dropped. */
function changedLists(
  lists: Dictionaries,
  name: string,
  words: readonly string[],
  adds: boolean,
): Dictionaries {
  const at = lists.findIndex(([one]) => one === name);
  const old = new Set(at < 0 ? [] : lists[at][1]);
  const next = [
    name,
    [...(adds ? old.union(new Set(words)) : old.difference(new Set(words)))].sort(),
  ] as const;
  return (at < 0 ? [...lists, next] : lists.with(at, next)).filter(([, list]) => list.length > 0);
}

function changedIndexes(catalog: Catalog, change: IndexChange, id: number): StoredIndex[] {
  const { indexes } = catalog;
  if (change.kind === 'create') {
    if (catalog.find(change.name) !== undefined) throw new SearchError('Index already exists');
    return [...indexes, { id, name: change.name, aliases: [], args: validated(change.args) }];
  }
  const target = indexes.find((index) => index.id === change.indexId);
  if (target === undefined) throw new SearchError(UNKNOWN_INDEX);
  if (change.kind === 'drop') return indexes.filter((index) => index !== target);
  if (change.kind === 'addFields') {
    const args = validated([...target.args, ...change.args]);
    return indexes.map((index) => (index === target ? { ...index, id, args } : index));
  }
  if (change.kind === 'addSynonyms') {
    const synonyms = changedLists(target.synonyms ?? [], change.group, change.words, true);
    return indexes.map((index) => (index === target ? { ...index, synonyms } : index));
  }
  const { kind, alias } = change;
  const holder = catalog.find(alias);
  if (kind === 'deleteAlias' && !target.aliases.includes(alias))
    throw new SearchError(UNKNOWN_ALIAS);
  if (holder?.name === alias) throw new SearchError('ERR an index with this name exists');
  if (kind === 'addAlias' && holder !== undefined) throw new SearchError('Alias already exists');
  return indexes.map((index) => {
    const aliases = index.aliases.filter((other) => other !== alias);
    if (index === target && kind !== 'deleteAlias') aliases.push(alias);
    return { ...index, aliases };
  });
}

function validated(args: readonly string[]): readonly string[] {
  if (parseSchema(args).fields.filter(({ type }) => type === 'VECTOR').length > MAX_VECTOR_FIELDS) {
    throw new SearchError(`ERR an index can have at most ${MAX_VECTOR_FIELDS} vector fields`);
  }
  if (JSON.stringify(args).length <= MAX_DEFINITION_BYTES) return args;
  throw new SearchError(`ERR an index definition can have at most ${MAX_DEFINITION_BYTES} bytes`);
}

function checkLimits(indexes: readonly StoredIndex[], dictionaries: Dictionaries): void {
  if (
    JSON.stringify([dictionaries, indexes.map(({ synonyms }) => synonyms)]).length >
    MAX_WORD_LIST_BYTES
  ) {
    throw new SearchError(
      `ERR the synonyms and dictionaries of a cluster can have at most ${MAX_WORD_LIST_BYTES} bytes`,
    );
  }
  if (indexes.length > MAX_INDEXES) {
    throw new SearchError(`ERR a cluster can have at most ${MAX_INDEXES} indexes`);
  }
  for (const { name, aliases } of indexes) {
    if (aliases.length > MAX_ALIASES) {
      throw new SearchError(`ERR an index can have at most ${MAX_ALIASES} aliases`);
    }
    if ([name, ...aliases].some(({ length }) => length === 0 || length > MAX_NAME_BYTES)) {
      throw new SearchError(`ERR an index name or alias must have 1 to ${MAX_NAME_BYTES} bytes`);
    }
  }
}
