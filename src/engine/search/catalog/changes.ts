/** Computes the next version of the catalog from a change, within the catalog's limits. */
import type { LibraryMap } from '#storage/keyspace/libraries.ts';
import { SearchError } from '#engine/search/errors.ts';
import { parseSchema } from '#engine/search/schema/parse.ts';
import { type Catalog, storedCatalog, type StoredIndex, UNKNOWN_INDEX } from './catalog.ts';

const MAX_INDEXES = 64;
const MAX_ALIASES = 16;
/** Each vector field reserves 8 GiB of address space. */
const MAX_VECTOR_FIELDS = 8;
const MAX_NAME_BYTES = 256;
/** The limit on the arguments of one index, as JSON. */
const MAX_DEFINITION_BYTES = 16 * 1024;
const REMEMBERED_CHANGES = 64;

export const UNKNOWN_ALIAS = 'Alias does not exist';

/** A change names an existing index by its ID, so it affects only the index whose permissions were checked. */
export type CatalogChange =
  | { readonly kind: 'create'; readonly name: string; readonly args: readonly string[] }
  | { readonly kind: 'addFields'; readonly indexId: number; readonly args: readonly string[] }
  | { readonly kind: 'drop'; readonly indexId: number }
  | {
      readonly kind: 'addAlias' | 'moveAlias' | 'deleteAlias';
      readonly indexId: number;
      readonly alias: string;
    };

/** Returns the new catalog in its stored form. Throws a {@link SearchError} if the change is invalid. */
export function applyChange(
  catalog: Catalog,
  change: CatalogChange,
  changeId: string,
  nowMs: number,
): LibraryMap {
  if (catalog.changeIds.includes(changeId)) return catalog.stored;
  const version = catalog.nextVersion(nowMs);
  const indexes = changedIndexes(catalog, change, version);
  checkLimits(indexes);
  const changeIds = [...catalog.changeIds, changeId].slice(-REMEMBERED_CHANGES);
  return storedCatalog(version, { indexes, changeIds });
}

function changedIndexes(catalog: Catalog, change: CatalogChange, id: number): StoredIndex[] {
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

function checkLimits(indexes: readonly StoredIndex[]): void {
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
