/**
 * Finds the suggestions that a target cannot use. Holdfast stores those of FT.SUGADD in a sorted set, which other
 * servers accept but do not read as suggestions.
 */
import { orNull } from '#clients/redis/errors.ts';
import type { Client, Key, Sides } from '#copy/client/client.ts';
import { dictionaryNames } from './dictionaries.ts';

/** Matches a member in the layout of `#engine/commands/search/suggestion-entries.ts`. */
// oxlint-disable-next-line no-control-regex -- The layout is binary.
const ENTRY = /^\x01S[^\0]*\0[^\0]*\0.{8}/s;
const SCAN_COUNT = 1000;

export async function unusableSuggestions({ source, target }: Sides): Promise<Key[]> {
  if ((await dictionaryNames(source)) === null) return [];
  // Only a server that has the command can deny it.
  const isHoldfast = await orNull(
    dictionaryNames(target).then((list) => list !== null),
    ({ code }) => code === 'NOPERM',
  );
  if (isHoldfast !== false) return [];
  const found: Key[] = [];
  for (const { address, databases } of source.topology.primaries) {
    for (const database of databases)
      found.push(...(await suggestionsAt(source, address, database)));
  }
  return found;
}

async function suggestionsAt(source: Client, address: string, database: number): Promise<Key[]> {
  const found = new Set<string>();
  const inspect = async (name: string): Promise<void> => {
    const reading = source.key({ database, name })<string[]>('ZRANGE', 0, 0, 'WITHSCORES');
    const [member = '', score] = (await orNull(reading, ({ code }) => code === 'WRONGTYPE')) ?? [];
    if (score === '0' && ENTRY.test(member)) found.add(name);
  };
  let cursor = '0';
  do {
    const command = ['SCAN', cursor, 'COUNT', SCAN_COUNT, 'TYPE', 'zset'];
    const [next, names] = await source.call<[string, string[]]>(address, database, command);
    await Promise.all(names.map(inspect));
    cursor = next;
  } while (cursor !== '0');
  return [...found].map((name) => ({ database, name }));
}
