/** Compares and re-creates search indexes and their aliases. Indexes that only the target has are ignored. */
import type { Client, Sides } from '#copy/client/client.ts';
import { type Command, pairsOf, type Value } from '#copy/client/connection.ts';
import { type Difference, quote } from '#copy/difference.ts';
import { ifSupported, orNull, ReplyError } from '#copy/errors.ts';
import {
  createArguments,
  type Definition,
  definitionDifference,
  definitionOf,
} from './definition.ts';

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
    const pairs = await orNull(client.call<string[]>(address, 0, ['FT._ALIASLIST']), /^ERR /);
    for (const name of names) {
      indexes.set(name, {
        definition: definitionOf(await client.call<Value>(address, 0, ['FT.INFO', name])),
        aliases: pairsOf(pairs ?? []).flatMap(([alias, index]) => (index === name ? [alias] : [])),
      });
    }
  }
  return indexes;
}

/** Returns true if the alias selects the index in the target. */
async function hasAlias(target: Client, name: string, alias: string): Promise<boolean> {
  const [{ address }] = target.topology.primaries;
  return (await orNull(target.call<Value[]>(address, 0, ['FT.INFO', alias])))?.[1] === name;
}

export async function compareIndexes({ source, target }: Sides): Promise<Map<string, Difference>> {
  const differences = new Map<string, Difference>();
  const expected = await indexesOf(source);
  if (expected.size === 0) return differences;
  const actual = await indexesOf(target);
  for (const [name, { definition, aliases }] of expected) {
    const other = actual.get(name);
    if (other === undefined) {
      differences.set(name, { kind: 'missing' });
      continue;
    }
    let detail = definitionDifference(definition, other.definition);
    for (const alias of aliases) {
      if (!(await hasAlias(target, name, alias)))
        detail ??= `alias ${quote(alias)} exists only in the source`;
    }
    if (detail !== null) differences.set(name, { kind: 'value', detail });
  }
  return differences;
}

/** @param replaces permits dropping an index of the target that has another definition. Its keys stay. */
export async function copyIndexes(
  sides: Sides,
  replaces: boolean,
  warn: (message: string) => void,
): Promise<void> {
  const { source, target } = sides;
  const differences = await compareIndexes(sides);
  if (differences.size === 0) return;
  const [{ address }] = target.topology.primaries;
  const call = (...command: Command): Promise<string> => target.call(address, 0, command);
  const actual = await indexesOf(target);
  for (const [name, { definition, aliases }] of await indexesOf(source)) {
    if (!differences.has(name)) continue;
    const other = actual.get(name)?.definition;
    const differs = other !== undefined && definitionDifference(definition, other) !== null;
    if (differs && !replaces) continue;
    try {
      if (differs) await call('FT.DROPINDEX', name);
      if (differs || other === undefined)
        await call('FT.CREATE', name, ...createArguments(definition));
      for (const alias of aliases)
        await call(replaces ? 'FT.ALIASUPDATE' : 'FT.ALIASADD', alias, name);
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      warn(`cannot create index ${quote(name)}: ${error.message}; to omit it, add --skip-indexes`);
    }
  }
}
