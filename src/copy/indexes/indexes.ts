/** Compares and re-creates search indexes and their aliases. Indexes that only the target has are ignored. */
import { quote } from '#base/printable.ts';
import type { Client, Sides } from '#copy/client/client.ts';
import { type Command, pairsOf, type Value } from '#clients/redis/connection.ts';
import { type Difference } from '#copy/difference.ts';
import { ifSupported, orNull, ReplyError } from '#clients/redis/errors.ts';
import type { Confirm } from '#copy/guard.ts';
import {
  createArguments,
  type Definition,
  definitionDifference,
  definitionOf,
  indexNameOf,
} from '#clients/redis/index-definition.ts';

interface Index {
  readonly definition: Definition;
  readonly aliases: readonly string[];
}

async function indexesOf(client: Client): Promise<Map<string, Index>> {
  const indexes = new Map<string, Index>();
  for (const { address } of client.topology.primaries) {
    const listed = await ifSupported(client.call<string[]>(address, 0, ['FT._LIST']));
    const names = (listed ?? []).filter((name) => !indexes.has(name));
    if (names.length === 0) continue;
    // RediSearch cannot list aliases.
    const pairs = await orNull(
      client.call<string[]>(address, 0, ['FT._ALIASLIST']),
      ({ code }) => code === 'ERR',
    );
    for (const name of names) {
      indexes.set(name, {
        definition: definitionOf(await client.call<Value>(address, 0, ['FT.INFO', name])),
        aliases: pairsOf(pairs ?? []).flatMap(([alias, index]) => (index === name ? [alias] : [])),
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
}

async function pairIndexes({ source, target }: Sides): Promise<IndexPair[]> {
  const expected = await indexesOf(source);
  if (expected.size === 0) return [];
  const actual = await indexesOf(target);
  const [{ address }] = target.topology.primaries;
  const pairs: IndexPair[] = [];
  for (const [name, { definition, aliases }] of expected) {
    const other = actual.get(name)?.definition;
    const detail = other === undefined ? null : definitionDifference(definition, other);
    if (other === undefined || detail !== null) {
      const difference: Difference =
        detail === null ? { kind: 'missing' } : { kind: 'value', detail };
      pairs.push({ name, definition, difference, missingAliases: aliases });
      continue;
    }
    const infos = await Promise.all(
      aliases.map((alias) => orNull(target.call<Value>(address, 0, ['FT.INFO', alias]))),
    );
    const missingAliases = aliases.filter((_, at) => indexNameOf(infos[at]) !== name);
    pairs.push({ name, definition, difference: null, missingAliases });
  }
  return pairs;
}

export async function compareIndexes(sides: Sides): Promise<Map<string, Difference>> {
  const differences = new Map<string, Difference>();
  for (const { name, difference, missingAliases } of await pairIndexes(sides)) {
    if (difference !== null) differences.set(name, difference);
    else if (missingAliases.length > 0) {
      const detail = `alias ${quote(missingAliases[0])} exists only in the source`;
      differences.set(name, { kind: 'value', detail });
    }
  }
  return differences;
}

/** @param replaces permits dropping an index of the target that has another definition. Its keys stay. */
export async function copyIndexes(
  sides: Sides,
  replaces: boolean,
  confirm: Confirm,
  warn: (message: string) => void,
): Promise<void> {
  const { target } = sides;
  const [{ address }] = target.topology.primaries;
  const call = (...command: Command): Promise<string> => target.call(address, 0, command);
  const pairs = await pairIndexes(sides);
  await confirm();
  for (const { name, definition, difference, missingAliases } of pairs) {
    const differs = difference?.kind === 'value';
    if (differs && !replaces) continue;
    try {
      if (differs) await call('FT.DROPINDEX', name);
      if (difference !== null) await call('FT.CREATE', name, ...createArguments(definition));
      for (const alias of missingAliases)
        await call(replaces ? 'FT.ALIASUPDATE' : 'FT.ALIASADD', alias, name);
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      warn(`cannot create index ${quote(name)}: ${error.message}; to omit it, add --skip-indexes`);
    }
  }
}
