/** Rebuilds the definitions of a source's search indexes from FT.INFO of RediSearch or Valkey Search. */
import { createHash } from 'node:crypto';
import type { Connection, Value } from '#copy/client/connection.ts';
import { orNull } from '#copy/errors.ts';
import { Catalog, EMPTY_CATALOG, type StoredIndex } from '#node/search/catalog/catalog.ts';
import { applyChange, type CatalogChange } from '#node/search/catalog/changes.ts';
import { SearchError } from '#node/search/errors.ts';

export type SourceIndex = Omit<StoredIndex, 'id'>;

const FIELD_FLAGS = [
  'CASESENSITIVE',
  'NOSTEM',
  'WITHSUFFIXTRIE',
  'INDEXEMPTY',
  'INDEXMISSING',
  'SORTABLE',
  'UNF',
  'NOINDEX',
];
/** The option of FT.CREATE for each property of FT.INFO. Holdfast refuses some, which excludes the index. */
const INDEX_OPTIONS = {
  key_type: 'ON',
  filter: 'FILTER',
  default_language: 'LANGUAGE',
  language_field: 'LANGUAGE_FIELD',
  score_field: 'SCORE_FIELD',
  payload_field: 'PAYLOAD_FIELD',
};
/** Some versions report these field names although FT.CREATE did not set them. */
const DEFAULT_VALUES = ['', '__language', '__score', '__payload'];
const FIELD_OPTIONS = { separator: 'SEPARATOR', weight: 'WEIGHT' };
const VECTOR_OPTIONS = {
  data_type: 'TYPE',
  dim: 'DIM',
  dimensions: 'DIM',
  distance_metric: 'DISTANCE_METRIC',
  m: 'M',
  ef_construction: 'EF_CONSTRUCTION',
  ef_runtime: 'EF_RUNTIME',
};

/** @param aliases names that may be aliases. RediSearch cannot list them, but FT.INFO resolves them. */
export async function readIndexes(
  connection: Connection,
  aliases: readonly string[],
): Promise<SourceIndex[]> {
  const infoOf = async (name: string): Promise<Value[]> => {
    const reply = orNull(connection.call<Value[]>(['FT.INFO', name]), /^(?!NOPERM)/);
    return (await reply) ?? [];
  };
  const names = (await connection.call<string[]>(['FT._LIST'])).toSorted();
  const others = aliases.filter((alias) => !names.includes(alias)).toSorted();
  const infos = await Promise.all([...names, ...others].map(infoOf));
  return names.map((name, at) => ({
    name,
    aliases: others.filter(
      (_, i) => propertiesOf(infos[names.length + i]).get('index_name') === name,
    ),
    args: createArguments(infos[at]),
  }));
}

/** Converts the reply to FT.INFO to the arguments of FT.CREATE after the name. */
export function createArguments(reply: readonly Value[]): string[] {
  const info = propertiesOf(reply);
  const definition = propertiesOf(listOf(info.get('index_definition')));
  for (const [name, value] of definition)
    if (typeof value === 'string' && DEFAULT_VALUES.includes(value)) definition.delete(name);
  const prefixes = listOf(definition.get('prefixes')).map(String);
  const stopWords = info.get('stopwords_list') ?? info.get('stop_words');
  return [
    ...optionsOf(definition, INDEX_OPTIONS),
    ...(prefixes.length > 0 ? ['PREFIX', ...counted(prefixes)] : []),
    ...(Array.isArray(stopWords) ? ['STOPWORDS', ...counted(stopWords.map(String))] : []),
    'SCHEMA',
    ...listOf(info.get('attributes')).flatMap((field) => fieldArguments(listOf(field))),
  ];
}

function fieldArguments(words: readonly Value[]): string[] {
  const field = new Map<string, Value>();
  const flags = new Set<string>();
  const read = (list: readonly Value[]): void => {
    for (let at = 0; at < list.length; at++) {
      const [name, value] = [String(list[at]), list[at + 1]];
      const flag = name.replaceAll('_', '');
      if (FIELD_FLAGS.includes(flag)) {
        // RediSearch lists only the flags that are set. Valkey Search gives each a value.
        if (value !== '0') flags.add(flag);
        if (value !== '0' && value !== '1') continue;
      } else if (Array.isArray(value)) read(value);
      else field.set(name.toLowerCase(), value);
      at++;
    }
  };
  read(words);
  const text = (name: string): string => String(field.get(name) ?? '');
  const vector = [text('algorithm') || text('name'), ...counted(optionsOf(field, VECTOR_OPTIONS))];
  return [
    text('identifier'),
    'AS',
    text('attribute'),
    text('type'),
    ...(text('type') === 'VECTOR' ? vector : optionsOf(field, FIELD_OPTIONS)),
    ...FIELD_FLAGS.filter((flag) => flags.has(flag)),
  ];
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

function propertiesOf(flat: readonly Value[]): Map<string, Value> {
  return new Map(flat.flatMap((name, at) => (at % 2 === 0 ? [[String(name), flat[at + 1]]] : [])));
}

function optionsOf(
  properties: ReadonlyMap<string, Value>,
  names: Record<string, string>,
): string[] {
  return Object.entries(names).flatMap(([property, option]) =>
    properties.has(property) ? [option, String(properties.get(property))] : [],
  );
}

function listOf(value: Value | undefined): readonly Value[] {
  return Array.isArray(value) ? value : [];
}

function counted(words: readonly string[]): string[] {
  return [String(words.length), ...words];
}
