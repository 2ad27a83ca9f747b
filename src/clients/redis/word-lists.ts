/** Reads the synonyms of a search index from a reply, and detects the use of spelling dictionaries. Pure. */
import type { Value } from './connection.ts';
import type { Info } from './info.ts';

/** Groups with their IDs. The groups and the words of each group are sorted. */
export type Synonyms = readonly (readonly [id: string, words: readonly string[]])[];

/** Returns the union of FT.SYNDUMP replies, in which each word is followed by the IDs of its groups. */
export function synonymsOf(...replies: readonly Value[]): Synonyms {
  const groups = new Map<string, Set<string>>();
  for (const items of replies.filter((reply) => Array.isArray(reply))) {
    for (let at = 0; at + 1 < items.length; at += 2) {
      for (const id of [items[at + 1]].flat().map(String))
        groups.set(id, (groups.get(id) ?? new Set<string>()).add(String(items[at])));
    }
  }
  return [...groups.keys()].sort().map((id) => [id, [...(groups.get(id) ?? [])].sort()]);
}

/** RediSearch cannot list its dictionaries, so only the command statistics can show that it has any. */
export function usesDictionaries(info: Info): boolean {
  return info
    .rows('cmdstat_')
    .some(
      ({ suffix, calls, failed_calls }) =>
        calls !== failed_calls && /^_?ft\.(?:dict(?:add|del|dump)|spellcheck)$/i.test(suffix),
    );
}
