/** Reads the search indexes of a source, and selects those that Holdfast can create. */
import { createHash } from 'node:crypto';
import type { Connection, Value } from '#clients/redis/connection.ts';
import { orNull } from '#clients/redis/errors.ts';
import { createArguments, definitionOf, indexNameOf } from '#clients/redis/index-definition.ts';
import { Catalog, EMPTY_CATALOG, type StoredIndex } from '#engine/search/catalog/catalog.ts';
import { applyChange, type CatalogChange } from '#engine/search/catalog/changes.ts';
import { SearchError } from '#engine/search/errors.ts';

export type SourceIndex = Omit<StoredIndex, 'id'>;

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
  return names.map((name, at) => ({
    name,
    aliases: others.filter((_, i) => indexNameOf(infos[names.length + i]) === name),
    args: createArguments(definitionOf(infos[at])),
  }));
}

/** Returns the indexes that Holdfast can create, and for each other one its name and the reason. */
export function selectIndexes(all: readonly SourceIndex[]): {
  indexes: StoredIndex[];
  skipped: string[];
} {
  const indexes: StoredIndex[] = [];
  const skipped: string[] = [];
  let catalog = EMPTY_CATALOG;
  const changed = (before: Catalog, change: CatalogChange): Catalog =>
    new Catalog(applyChange(before, change, String(before.version), 0));
  for (const [name, copies] of Map.groupBy(all, (index) => index.name)) {
    const { args } = copies[0];
    const aliases = [...new Set(copies.flatMap((copy) => copy.aliases))];
    try {
      if (copies.some((copy) => idOf(copy) !== idOf(copies[0])))
        throw new SearchError('its definition differs between primaries');
      const created = changed(catalog, { kind: 'create', name, args });
      catalog = aliases.reduce(
        (next, alias) => changed(next, { kind: 'addAlias', indexId: created.version, alias }),
        created,
      );
      indexes.push({ id: idOf(copies[0]), name, aliases, args });
    } catch (error) {
      if (!(error instanceof SearchError)) throw error;
      skipped.push(`${name} (${error.message.replace(/^ERR /, '')})`);
    }
  }
  return { indexes, skipped };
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
