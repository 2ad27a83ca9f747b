/** Compares and re-creates search indexes, aliases and synonyms. Indexes that only the target has are ignored. */
import { quote } from '#base/printable.ts';
import type { Client, Sides } from '#copy/client/client.ts';
import { type Command, pairsOf, type Value } from '#clients/redis/connection.ts';
import { type Difference } from '#copy/difference.ts';
import { ifSupported, orNull, ReplyError } from '#clients/redis/errors.ts';
import { CopyError } from '#copy/errors.ts';
import type { Confirm } from '#copy/guard.ts';
import {
  createArguments,
  type Definition,
  definitionDifference,
  definitionOf,
  indexNameOf,
} from '#clients/redis/index-definition.ts';
import { type Synonyms, synonymsOf } from '#clients/redis/word-lists.ts';

interface Index {
  readonly definition: Definition;
  readonly aliases: readonly string[];
  readonly synonyms: Synonyms;
}

/** The names of the source's aliases, for a server that cannot list them. */
type AliasNames = readonly string[] | undefined;

/** Returns each alias with its index. RediSearch cannot list aliases, but FT.INFO resolves them. */
async function aliasesOf(
  client: Client,
  address: string,
  named: AliasNames,
): Promise<(readonly [alias: string, index: string])[]> {
  const call = <T extends Value>(...command: Command): Promise<T | null> =>
    orNull(client.call<T>(address, 0, command), ({ code }) => code !== 'NOPERM');
  const listed = await call<string[]>('FT._ALIASLIST');
  if (listed !== null) return pairsOf(listed);
  if (named === undefined) {
    throw new CopyError(
      `${client.endpoint.label} cannot list the aliases of its search indexes, and does not report the option PHONETIC: ` +
        'name the aliases with --index-aliases, which may be "none", and create an index with PHONETIC on the target yourself',
    );
  }
  return await Promise.all(
    named.map(async (alias) => {
      const info = await call('FT.INFO', alias);
      if (info === null) throw new CopyError(`the source has no index alias ${quote(alias)}`);
      return [alias, indexNameOf(info)] as const;
    }),
  );
}

async function indexesOf(client: Client, named: AliasNames): Promise<Map<string, Index>> {
  const indexes = new Map<string, Index>();
  for (const { address } of client.topology.primaries) {
    const listed = await ifSupported(client.call<string[]>(address, 0, ['FT._LIST']));
    const names = (listed ?? []).filter((name) => !indexes.has(name));
    if (names.length === 0) continue;
    const pairs = await aliasesOf(client, address, named);
    for (const name of names) {
      indexes.set(name, {
        definition: definitionOf(await client.call<Value>(address, 0, ['FT.INFO', name])),
        aliases: pairs.flatMap(([alias, index]) => (index === name ? [alias] : [])),
        synonyms: synonymsOf(
          await ifSupported(client.call<Value>(address, 0, ['FT.SYNDUMP', name])),
        ),
      });
    }
  }
  return indexes;
}

/** An index of the source, and what the target has under its name. */
interface IndexPair {
  readonly name: string;
  readonly definition: Definition;
  /** Null if the target has the same definition. */
  readonly difference: Difference | null;
  readonly missingAliases: readonly string[];
  readonly missingSynonyms: Synonyms;
}

/** Returns the words of each group that `other` lacks. */
function synonymsBeyond(synonyms: Synonyms, other: Synonyms): Synonyms {
  const known = new Map(other);
  return synonyms
    .map(([id, words]) => [id, [...new Set(words).difference(new Set(known.get(id)))]] as const)
    .filter(([, words]) => words.length > 0);
}

function describeSynonyms(synonyms: Synonyms, side: keyof Sides): string | null {
  if (synonyms.length === 0) return null;
  const [[id, [word]]] = synonyms;
  return `synonym ${quote(word)} of group ${quote(id)} exists only in the ${side}`;
}

async function pairIndexes({ source, target }: Sides, named: AliasNames): Promise<IndexPair[]> {
  const expected = await indexesOf(source, named);
  if (expected.size === 0) return [];
  const actual = await indexesOf(target, []);
  const [{ address }] = target.topology.primaries;
  const pairs: IndexPair[] = [];
  for (const [name, { definition, aliases, synonyms }] of expected) {
    const other = actual.get(name);
    // No command removes a synonym, so an extra one requires a new index.
    const detail =
      other === undefined
        ? null
        : (definitionDifference(definition, other.definition) ??
          describeSynonyms(synonymsBeyond(other.synonyms, synonyms), 'target'));
    if (other === undefined || detail !== null) {
      const difference: Difference =
        detail === null ? { kind: 'missing' } : { kind: 'value', detail };
      pairs.push({
        name,
        definition,
        difference,
        missingAliases: aliases,
        missingSynonyms: synonyms,
      });
      continue;
    }
    const infos = await Promise.all(
      aliases.map((alias) => orNull(target.call<Value>(address, 0, ['FT.INFO', alias]))),
    );
    const missingAliases = aliases.filter((_, at) => indexNameOf(infos[at]) !== name);
    const missingSynonyms = synonymsBeyond(synonyms, other.synonyms);
    pairs.push({ name, definition, difference: null, missingAliases, missingSynonyms });
  }
  return pairs;
}

export async function compareIndexes(
  sides: Sides,
  named: AliasNames,
): Promise<Map<string, Difference>> {
  const differences = new Map<string, Difference>();
  for (const { name, difference, missingAliases, missingSynonyms } of await pairIndexes(
    sides,
    named,
  )) {
    const detail =
      missingAliases.length > 0
        ? `alias ${quote(missingAliases[0])} exists only in the source`
        : describeSynonyms(missingSynonyms, 'source');
    if (difference !== null) differences.set(name, difference);
    else if (detail !== null) differences.set(name, { kind: 'value', detail });
  }
  return differences;
}

/** @param replaces permits dropping an index of the target that has another definition. Its keys stay. */
export async function copyIndexes(
  sides: Sides,
  replaces: boolean,
  confirm: Confirm,
  warn: (message: string) => void,
  named: AliasNames,
): Promise<void> {
  const { target } = sides;
  const [{ address }] = target.topology.primaries;
  const call = (...command: Command): Promise<string> => target.call(address, 0, command);
  const pairs = await pairIndexes(sides, named);
  await confirm();
  for (const { name, definition, difference, missingAliases, missingSynonyms } of pairs) {
    const differs = difference?.kind === 'value';
    if (differs && !replaces) continue;
    try {
      if (differs) await call('FT.DROPINDEX', name);
      if (difference !== null) await call('FT.CREATE', name, ...createArguments(definition));
      for (const alias of missingAliases)
        await call(replaces ? 'FT.ALIASUPDATE' : 'FT.ALIASADD', alias, name);
      for (const [id, words] of missingSynonyms) await call('FT.SYNUPDATE', name, id, ...words);
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      warn(`cannot create index ${quote(name)}: ${error.message}; to omit it, add --skip-indexes`);
    }
  }
}
