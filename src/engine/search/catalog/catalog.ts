/**
 * Represents one immutable version of a cluster's index definitions, aliases and word lists, and its stored form
 * (JSON).
 */
import { text, utf8 } from '#base/bytes.ts';
import { catalogVersion } from '#storage/keyspace/index-catalog.ts';
import { type LibraryMap, NO_LIBRARIES } from '#storage/keyspace/libraries.ts';
import { SearchError } from '#engine/search/errors.ts';
import { parseSchema } from '#engine/search/schema/parse.ts';
import type { IndexSchema, SynonymGroups } from '#engine/search/schema/schema.ts';
import { type VectorRule, vectorRules } from './vector-rules.ts';

/** Clients compare the whole text. */
export const UNKNOWN_INDEX = 'Unknown index name';

export interface StoredIndex {
  /** The version of the catalog in which the index got its schema. */
  readonly id: number;
  readonly name: string;
  readonly aliases: readonly string[];
  /** The arguments of FT.CREATE after the name. */
  readonly args: readonly string[];
  /** Absent if the index has none. */
  readonly synonyms?: SynonymGroups | undefined;
}

/** The word lists of FT.DICTADD, each sorted and not empty. */
export type Dictionaries = readonly (readonly [name: string, words: readonly string[]])[];

export interface IndexDefinition extends StoredIndex {
  readonly schema: IndexSchema;
}

interface Content<Index> {
  readonly indexes: readonly Index[];
  readonly dictionaries?: Dictionaries;
  /** The IDs of the latest changes, so that a retried change is not applied twice. */
  readonly changeIds: readonly string[];
}

export class Catalog implements Content<IndexDefinition> {
  readonly stored: LibraryMap;
  readonly version: number;
  readonly indexes: readonly IndexDefinition[] = [];
  readonly dictionaries: Dictionaries = [];
  readonly changeIds: readonly string[] = [];
  readonly hashVectors: readonly VectorRule[] = [];
  readonly jsonVectors: readonly VectorRule[] = [];

  constructor(stored: LibraryMap) {
    this.stored = stored;
    this.version = catalogVersion(stored);
    const source = stored.get(String(this.version))?.source;
    if (source === undefined) return;
    try {
      const {
        indexes,
        dictionaries = [],
        changeIds,
      } = JSON.parse(text(source)) as Content<StoredIndex>;
      this.indexes = indexes.map((index) => ({
        ...index,
        schema: { ...parseSchema(index.args), synonyms: index.synonyms ?? [] },
      }));
      this.dictionaries = dictionaries;
      this.changeIds = changeIds;
      this.hashVectors = vectorRules(this.indexes, 'HASH');
      this.jsonVectors = vectorRules(this.indexes, 'JSON');
    } catch {
      // No log entry may stop a member, so an unreadable catalog has no indexes.
    }
  }

  /** Finds an index by its name or an alias. */
  find(name: string): IndexDefinition | undefined {
    return this.indexes.find((index) => index.name === name || index.aliases.includes(name));
  }

  require(name: string): IndexDefinition {
    const index = this.find(name);
    if (index === undefined) throw new SearchError(UNKNOWN_INDEX);
    return index;
  }

  /** Versions follow the clock, so that a version lost in a restore or a forced recovery is not used again. */
  nextVersion(nowMs: number): number {
    return Math.max(this.version + 1, Math.floor(nowMs));
  }
}

export const EMPTY_CATALOG = new Catalog(NO_LIBRARIES);

export function storedCatalog(version: number, content: Content<StoredIndex>): LibraryMap {
  const indexes = content.indexes.map(({ id, name, aliases, args, synonyms }) => ({
    id,
    name,
    aliases,
    args,
    synonyms,
  }));
  const dictionaries = content.dictionaries?.length === 0 ? undefined : content.dictionaries;
  const source = utf8(JSON.stringify({ indexes, dictionaries, changeIds: content.changeIds }));
  return new Map([[String(version), { name: String(version), source }]]);
}
