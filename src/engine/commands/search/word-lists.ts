/** Implements the commands for the synonyms of an index, and for the dictionaries that FT.SPELLCHECK reads. */
import { stringOf } from '#engine/search/argument.ts';
import type { Task } from '#engine/search/distributed/job.ts';
import { SearchError } from '#engine/search/errors.ts';
import { writeCell } from '#engine/search/results/values.ts';
import { lowerCase } from '#engine/search/text/analysis.ts';
import {
  type Answer,
  CHANGES_CATALOG,
  changeCatalog,
  indexAt,
  type SearchCall,
  searchCommand,
} from './search-command.ts';

const BY_WORDS = 'O(N), N = words';

export const ftSynupdate = searchCommand({
  name: 'ft.synupdate',
  arity: -4,
  summary: 'Adds words to a group of synonyms of an index.',
  complexity: BY_WORDS,
  flags: [...CHANGES_CATALOG, 'denyoom'],
  operands: ['index', 'group', 'word'],
  task: (call) => {
    const [, , group, ...rest] = call.args.map(stringOf);
    // The option only avoids work. Queries expand synonyms, so no document is indexed again.
    const words = rest.slice(Number(rest[0].toUpperCase() === 'SKIPINITIALSCAN')).map(lowerCase);
    if (words.length === 0) throw new SearchError('ERR missing the words of the group');
    return changeCatalog(call, { kind: 'addSynonyms', indexId: indexAt(call, 1).id, group, words });
  },
});

export const ftSyndump = searchCommand({
  name: 'ft.syndump',
  arity: 2,
  summary: 'Returns each synonym of an index with the IDs of its groups.',
  complexity: BY_WORDS,
  operands: ['index'],
  task: (call) => {
    const pairs = indexAt(call, 1).schema.synonyms.flatMap(([group, words]) =>
      words.map((word) => ({ word, group })),
    );
    const byWord = Map.groupBy(pairs, ({ word }) => word);
    return ({ reply }) => {
      reply.map(byWord.size);
      for (const [word, groups] of byWord) {
        reply.bulkLatin1(word);
        writeCell(
          reply,
          groups.map(({ group }) => group),
        );
      }
    };
  },
});

function dictionaryOf({ catalog, args }: SearchCall): readonly string[] {
  return catalog.dictionaries.find(([name]) => name === stringOf(args[1]))?.[1] ?? [];
}

/** The reply counts the words that this member's catalog lacked, or had. */
function* changeDictionary(call: SearchCall, kind: 'addWords' | 'deleteWords'): Task<Answer> {
  const [, name, ...words] = call.args.map(stringOf);
  const [given, old] = [new Set(words), new Set(dictionaryOf(call))];
  const { size } = kind === 'addWords' ? given.difference(old) : given.intersection(old);
  yield* changeCatalog(call, { kind, name, words });
  return ({ reply }) => reply.integer(size);
}

export const ftDictadd = searchCommand({
  name: 'ft.dictadd',
  arity: -3,
  summary: 'Adds words to a dictionary.',
  complexity: BY_WORDS,
  flags: [...CHANGES_CATALOG, 'denyoom'],
  operands: ['dictionary', 'word'],
  task: (call) => changeDictionary(call, 'addWords'),
});

export const ftDictdel = searchCommand({
  name: 'ft.dictdel',
  arity: -3,
  summary: 'Removes words from a dictionary.',
  complexity: BY_WORDS,
  flags: CHANGES_CATALOG,
  operands: ['dictionary', 'word'],
  task: (call) => changeDictionary(call, 'deleteWords'),
});

export const ftDictdump = searchCommand({
  name: 'ft.dictdump',
  arity: 2,
  summary: 'Returns the words of a dictionary.',
  complexity: BY_WORDS,
  operands: ['dictionary'],
  task:
    (call) =>
    ({ reply }) =>
      writeCell(reply, dictionaryOf(call)),
});
