/** Reads the search indexes of a source, and selects those that Holdfast can create. */
import { createHash } from 'node:crypto';
import type { Connection, Value } from '#clients/redis/connection.ts';
import { hasCode, orNull } from '#clients/redis/errors.ts';
import { createArguments, definitionOf, indexNameOf } from '#clients/redis/index-definition.ts';
import { type Synonyms, synonymsOf } from '#clients/redis/word-lists.ts';
import {
  Catalog,
  EMPTY_CATALOG,
  storedCatalog,
  type StoredIndex,
} from '#engine/search/catalog/catalog.ts';
import { applyChange, type CatalogChange } from '#engine/search/catalog/changes.ts';
import { SearchError } from '#engine/search/errors.ts';

export interface SourceIndex extends Omit<StoredIndex, 'id' | 'synonyms'> {
  /** The reply of FT.SYNDUMP, or `denied`. Null if the server has no synonyms. */
  readonly synonymDump: Value[] | 'denied' | null;
}

/** @param aliases names that may be aliases. RediSearch cannot list them, but FT.INFO resolves them. */
export async function readIndexes(
  connection: Connection,
  aliases: readonly string[],
): Promise<SourceIndex[]> {
  const infoOf = async (name: string): Promise<Value[]> => {
    const reply = orNull(
      connection.call<Value[]>(['FT.INFO', name]),
      ({ code }) => code !== 'NOPERM',
    );
    return (await reply) ?? [];
  };
  const names = (await connection.call<string[]>(['FT._LIST'])).toSorted();
  const others = aliases.filter((alias) => !names.includes(alias)).toSorted();
  const infos = await Promise.all([...names, ...others].map(infoOf));
  const dumpOf = (name: string): Promise<SourceIndex['synonymDump']> =>
    orNull(connection.call<Value[]>(['FT.SYNDUMP', name]), ({ code }) => code !== 'NOPERM').catch(
      (error: unknown) => {
        if (hasCode(error, 'NOPERM')) return 'denied';
        throw error;
      },
    );
  const dumps = await Promise.all(names.map(dumpOf));
  return names.map((name, at) => ({
    name,
    aliases: others.filter((_, i) => indexNameOf(infos[names.length + i]) === name),
    args: createArguments(definitionOf(infos[at])),
    synonymDump: dumps[at],
  }));
}

/** Returns the indexes that Holdfast can create, and the name and the reason for each part that it cannot. */
export function selectIndexes(all: readonly SourceIndex[]): {
  indexes: StoredIndex[];
  skipped: string[];
} {
  const indexes: StoredIndex[] = [];
  const skipped: string[] = [];
  let catalog = EMPTY_CATALOG;
  for (const [name, copies] of Map.groupBy(all, (index) => index.name)) {
    const { args } = copies[0];
    const aliases = [...new Set(copies.flatMap((copy) => copy.aliases))];
    let part = name;
    try {
      if (copies.some((copy) => idOf(copy) !== idOf(copies[0])))
        throw new SearchError('its definition differs between primaries');
      const created = changed(catalog, { kind: 'create', name, args });
      catalog = aliases.reduce(
        (next, alias) => changed(next, { kind: 'addAlias', indexId: created.version, alias }),
        created,
      );
      indexes.push({ id: idOf(copies[0]), name, aliases, args });
      part = `the synonyms of ${name}`;
      const dumps = copies.map(({ synonymDump }) => synonymDump);
      if (dumps.includes('denied')) throw new SearchError('grant +ft.syndump');
      const synonyms = synonymsOf(...dumps);
      if (synonyms.length === 0) continue;
      catalog = withSynonyms(catalog, created.version, synonyms);
      indexes[indexes.length - 1] = { id: idOf(copies[0]), name, aliases, args, synonyms };
    } catch (error) {
      if (!(error instanceof SearchError)) throw error;
      skipped.push(`${part} (${error.message.replace(/^ERR /, '')})`);
    }
  }
  return { indexes, skipped };
}

function changed(before: Catalog, change: CatalogChange): Catalog {
  return new Catalog(applyChange(before, change, String(before.version), 0));
}

/** Each change copies the catalog, so all groups are stored at once. Adding one of them again checks the limits. */
function withSynonyms(catalog: Catalog, indexId: number, synonyms: Synonyms): Catalog {
  const indexes = catalog.indexes.map((index) =>
    index.id === indexId ? { ...index, synonyms } : index,
  );
  const stored = storedCatalog(catalog.version, { indexes, changeIds: [] });
  const [[group, words]] = synonyms;
  return changed(new Catalog(stored), { kind: 'addSynonyms', indexId, group, words });
}

/** Members rebuild an index whose ID changes. 40 bits stay below the IDs that they take from the clock. */
function idOf({ name, args }: SourceIndex): number {
  return (
    createHash('sha256')
      .update(JSON.stringify([name, args]))
      .digest()
      .readUIntBE(0, 5) || 1
  );
}
