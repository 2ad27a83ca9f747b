/**
 * Compares and copies the spelling dictionaries of FT.DICTADD. Only Holdfast can list them. Dictionaries that only the
 * target has are ignored.
 */
import { quote } from '#base/printable.ts';
import { orNull, ReplyError } from '#clients/redis/errors.ts';
import { Info } from '#clients/redis/info.ts';
import { usesDictionaries } from '#clients/redis/word-lists.ts';
import type { Client, Sides } from '#copy/client/client.ts';
import type { Difference } from '#copy/difference.ts';
import type { Confirm } from '#copy/guard.ts';

const WORDS_PER_COMMAND = 4096;
const NOT_LISTED =
  'the source uses spelling dictionaries but cannot list them, so they are neither copied nor compared: ' +
  'transfer each one with FT.DICTDUMP and FT.DICTADD, and add --skip-indexes';

interface DictionaryPair {
  readonly name: string;
  /** The words that only the source has, and those that only the target has. */
  readonly missing: readonly string[];
  readonly extra: readonly string[];
}

/** Resolves to null if the server lacks the command. Old versions of RediSearch also refuse an unknown dictionary. */
function wordsIn(target: Client, name: string): Promise<string[] | null> {
  const [{ address }] = target.topology.primaries;
  return orNull(
    target.call<string[]>(address, 0, ['FT.DICTDUMP', name]),
    ({ code }) => code !== 'NOPERM',
  );
}

/** Returns null unless the server is Holdfast, in a version with dictionaries and suggestions. */
export function dictionaryNames(client: Client): Promise<string[] | null> {
  const [{ address }] = client.topology.primaries;
  return orNull(client.call<string[]>(address, 0, ['FT._DICTLIST']), ({ code }) => code === 'ERR');
}

async function pairDictionaries(
  { source, target }: Sides,
  names: readonly string[],
): Promise<DictionaryPair[]> {
  const [{ address }] = source.topology.primaries;
  const pairs: DictionaryPair[] = [];
  for (const name of names) {
    const expected = new Set(await source.call<string[]>(address, 0, ['FT.DICTDUMP', name]));
    const actual = new Set(await wordsIn(target, name));
    pairs.push({
      name,
      missing: [...expected.difference(actual)],
      extra: [...actual.difference(expected)],
    });
  }
  return pairs;
}

export async function compareDictionaries(sides: Sides): Promise<Map<string, Difference>> {
  const { source } = sides;
  const names = await dictionaryNames(source);
  const differences = new Map<string, Difference>();
  if (names === null) {
    const infos = await Promise.all(
      source.topology.primaries.map(({ address }) => source.call(address, 0, ['INFO', 'all'])),
    );
    if (infos.some((info) => usesDictionaries(new Info(info))))
      differences.set('*', { kind: 'unknown', detail: NOT_LISTED });
  }
  for (const { name, missing, extra } of await pairDictionaries(sides, names ?? [])) {
    const word = missing.at(0) ?? extra.at(0);
    if (word === undefined) continue;
    const detail = `word ${quote(word)} exists only in the ${missing.length > 0 ? 'source' : 'target'}`;
    differences.set(name, { kind: 'value', detail });
  }
  return differences;
}

/** @param replaces permits deleting the words that only the target's dictionary has. */
export async function copyDictionaries(
  sides: Sides,
  replaces: boolean,
  confirm: Confirm,
  warn: (message: string) => void,
): Promise<void> {
  const { source, target } = sides;
  const [{ address }] = target.topology.primaries;
  const send = async (command: string, name: string, words: readonly string[]): Promise<void> => {
    for (let at = 0; at < words.length; at += WORDS_PER_COMMAND)
      await target.call(address, 0, [command, name, ...words.slice(at, at + WORDS_PER_COMMAND)]);
  };
  const pairs = await pairDictionaries(sides, (await dictionaryNames(source)) ?? []);
  if (pairs.length > 0) await confirm();
  for (const { name, missing, extra } of pairs) {
    try {
      if (replaces) await send('FT.DICTDEL', name, extra);
      await send('FT.DICTADD', name, missing);
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      warn(
        `cannot copy dictionary ${quote(name)}: ${error.message}; to omit it, add --skip-indexes`,
      );
    }
  }
}
