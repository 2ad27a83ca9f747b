/** Implements FT.SUGADD, FT.SUGGET, FT.SUGDEL and FT.SUGLEN, which complete a prefix from a dictionary in one key. */
import { defineCommand, KEY, oneKey, optionalToken } from '#engine/commands/define.ts';
import { raise } from '#engine/commands/notify.ts';
import type { CommandContext, CommandSpec } from '#engine/commands/spec.ts';
import { type Argument, copyArgument } from '#engine/search/argument.ts';
import { ArgumentReader } from '#engine/search/argument-reader.ts';
import { SearchError } from '#engine/search/errors.ts';
import { writeCell } from '#engine/search/results/values.ts';
import { lowerCase } from '#engine/search/text/analysis.ts';
import type { SortedSets } from '#storage/keyspace/types/sorted-set/api.ts';
import {
  encodeEntry,
  EntryReader,
  findDictionary,
  findEntry,
  ranksOf,
  type Suggestion,
} from './suggestion-entries.ts';

const MAX_TEXT_BYTES = 1024;
const MAX_PAYLOAD_BYTES = 16_384;
const MAX_ARGUMENTS = 16;
const MAX_SUGGESTIONS = 1000;
const BATCH_SIZE = 1000;
/**
 * The score of a suggestion that equals the prefix, and the factor for one that differs by an edit, as in RediSearch.
 */
const EXACT_SCORE = 2 ** 31;
const EDIT_FACTOR = Math.exp(-2);

function readText(reader: ArgumentReader): string {
  const text = reader.string('the text');
  if (text.length <= MAX_TEXT_BYTES && !text.includes('\0')) return text;
  throw new SearchError(
    `ERR a suggestion can have at most ${MAX_TEXT_BYTES} bytes, and no zero byte`,
  );
}

function add(context: CommandContext, reader: ArgumentReader): void {
  const { args, keyspace, reply } = context;
  const { sortedSets } = keyspace;
  const text = readText(reader);
  const given = reader.number('the score', -Number.MAX_VALUE, Number.MAX_VALUE);
  let increments = false;
  let payload: string | null = null;
  while (!reader.isAtEnd) {
    if (reader.accept('INCR')) increments = true;
    else if (reader.accept('PAYLOAD')) payload = reader.string('PAYLOAD');
    else throw reader.unexpected();
  }
  if (text === '') throw new SearchError('ERR a suggestion cannot be empty');
  const state = findDictionary(context);
  if (state === 'refused') return;
  const old = state === 'found' ? findEntry(sortedSets, text) : null;
  const score = given + (increments ? (old?.score ?? 0) : 0);
  if (!Number.isFinite(score))
    throw new SearchError('ERR the increment would make the score infinite');
  const member = encodeEntry({ text, score, payload: payload ?? old?.payload ?? '' });
  // The new member comes first, so that the key and its expiry time remain.
  const outcome = sortedSets.add(
    args.bytes,
    args.start(1),
    args.end(1),
    0,
    member,
    0,
    member.length,
  );
  const size = sortedSets.size - Number(old !== null && outcome === 'added');
  if (old !== null && outcome === 'added')
    sortedSets.remove(args.bytes, args.start(1), args.end(1), old.member, 0, old.member.length);
  if (outcome === 'added') raise(context, 'zadd', 1);
  reply.integer(size);
}

function remove(context: CommandContext, reader: ArgumentReader): void {
  const { args, keyspace, reply } = context;
  const { sortedSets } = keyspace;
  const text = readText(reader);
  const state = findDictionary(context);
  if (state === 'refused') return;
  const old = state === 'found' ? findEntry(sortedSets, text) : null;
  reply.integer(Number(old !== null));
  if (old === null) return;
  const isLast = sortedSets.size === 1;
  sortedSets.remove(args.bytes, args.start(1), args.end(1), old.member, 0, old.member.length);
  raise(context, 'zrem', 1);
  if (isLast) raise(context, 'del', 1);
}

/** Returns the number of edits that make the entry start with the prefix: 0, 1, or else Infinity. */
function editsTo({ bytes, start, end }: EntryReader, prefix: string): number {
  const agreement = (from: number, at: number): number => {
    let i = from;
    while (
      i < prefix.length &&
      at + i - from < end &&
      bytes[at + i - from] === prefix.charCodeAt(i)
    )
      i++;
    return i;
  };
  const same = agreement(0, start);
  if (same === prefix.length) return 0;
  const at = start + same;
  const longest = Math.max(
    agreement(same + 1, at + 1),
    agreement(same + 1, at),
    agreement(same, at + 1),
  );
  return longest === prefix.length ? 1 : Infinity;
}

/** Shorter suggestions rank higher. Those with equal scores stay in the order of their lowercase texts. */
function bestSuggestions(
  sortedSets: SortedSets,
  prefix: string,
  isFuzzy: boolean,
  count: number,
): Suggestion[] {
  const [first, end] = ranksOf(sortedSets, isFuzzy ? '' : prefix);
  const entry = new EntryReader(sortedSets);
  // Sorting in batches keeps the work for each entry small, even if each one is better than all earlier ones.
  const best: { rank: number; score: number }[] = [];
  let lowestScore = -Infinity;
  const keepBest = (): void => {
    best.sort((a, b) => b.score - a.score).splice(count);
    if (best.length === count) lowestScore = best[count - 1].score;
  };
  sortedSets.seek(first);
  for (let rank = first; rank < end; rank++, sortedSets.next()) {
    const edits = entry.locate() ? editsTo(entry, prefix) : Infinity;
    if (edits > 1) continue;
    const extraBytes = Math.abs(entry.end - entry.start - prefix.length);
    const score =
      edits + extraBytes === 0
        ? EXACT_SCORE
        : (entry.score * EDIT_FACTOR ** edits) / Math.sqrt(1 + extraBytes);
    if (score > lowestScore && best.push({ rank, score }) >= count + BATCH_SIZE) keepBest();
  }
  keepBest();
  return best.map(({ rank, score }) => {
    sortedSets.seek(rank);
    entry.locate();
    return { ...entry.read(), score };
  });
}

function get(context: CommandContext, reader: ArgumentReader): void {
  const prefix = lowerCase(readText(reader));
  const flags = new Set<string>();
  let count = 5;
  while (!reader.isAtEnd) {
    if (reader.accept('MAX')) count = reader.integer('MAX', 1, MAX_SUGGESTIONS);
    else flags.add(reader.oneOf('FT.SUGGET', ['FUZZY', 'WITHSCORES', 'WITHPAYLOADS']));
  }
  const state = findDictionary(context);
  if (state === 'refused') return;
  const best =
    state === 'none'
      ? []
      : bestSuggestions(context.keyspace.sortedSets, prefix, flags.has('FUZZY'), count);
  const cells = best.flatMap(({ text, score, payload }) => [
    text,
    ...(flags.has('WITHSCORES') ? [score] : []),
    ...(flags.has('WITHPAYLOADS') ? [payload || null] : []),
  ]);
  writeCell(context.reply, cells);
}

function length(context: CommandContext): void {
  const state = findDictionary(context);
  if (state !== 'refused')
    context.reply.integer(state === 'none' ? 0 : context.keyspace.sortedSets.size);
}

type SuggestionCommand = Pick<
  CommandSpec,
  'name' | 'arity' | 'summary' | 'complexity' | 'flags' | 'keys' | 'arguments'
>;

/**
 * `run` reads the arguments after the key, and throws a {@link SearchError} only before it changes or writes anything.
 */
function suggestionCommand(
  command: SuggestionCommand,
  run: (context: CommandContext, reader: ArgumentReader) => void,
): CommandSpec {
  return defineCommand({
    ...command,
    group: 'search',
    since: '1.0.0',
    categories: ['search'],
    scope: 'keys',
    run(context) {
      const { args, reply } = context;
      try {
        const rest: Argument[] = [];
        for (let at = 2; at < args.count; at++) {
          if (at > MAX_ARGUMENTS || args.length(at) > MAX_PAYLOAD_BYTES)
            throw new SearchError(
              `ERR the command can have at most ${MAX_ARGUMENTS} arguments of ${MAX_PAYLOAD_BYTES} bytes`,
            );
          rest.push(copyArgument(args.bytes, args.start(at), args.end(at)));
        }
        run(context, new ArgumentReader(rest));
      } catch (error) {
        if (!(error instanceof SearchError)) throw error;
        reply.error(error.message);
      }
    },
  });
}

const TEXT = { name: 'string', type: 'string' } as const;
const BY_ENTRIES = 'O(log(N)), N = suggestions';

export const ftSugadd = suggestionCommand(
  {
    name: 'ft.sugadd',
    arity: -4,
    summary: 'Adds a suggestion to a dictionary, and returns the size of the dictionary.',
    complexity: BY_ENTRIES,
    flags: ['write', 'denyoom'],
    keys: [oneKey(1, ['RW', 'access', 'update'])],
    arguments: [
      KEY,
      TEXT,
      { name: 'score', type: 'double' },
      optionalToken('INCR'),
      { name: 'payload', type: 'string', token: 'PAYLOAD', flags: ['optional'] },
    ],
  },
  add,
);

export const ftSugget = suggestionCommand(
  {
    name: 'ft.sugget',
    arity: -3,
    summary: 'Returns the best suggestions that start with a prefix, ignoring case.',
    complexity: 'O(N), N = suggestions with the prefix, or all of them with FUZZY',
    flags: ['readonly'],
    keys: [oneKey(1, ['RO', 'access'])],
    arguments: [
      KEY,
      { name: 'prefix', type: 'string' },
      ...['FUZZY', 'WITHSCORES', 'WITHPAYLOADS'].map(optionalToken),
      { name: 'count', type: 'integer', token: 'MAX', flags: ['optional'] },
    ],
  },
  get,
);

export const ftSugdel = suggestionCommand(
  {
    name: 'ft.sugdel',
    arity: 3,
    summary: 'Removes a suggestion from a dictionary.',
    complexity: BY_ENTRIES,
    flags: ['write'],
    keys: [oneKey(1, ['RW', 'delete'])],
    arguments: [KEY, TEXT],
  },
  remove,
);

export const ftSuglen = suggestionCommand(
  {
    name: 'ft.suglen',
    arity: 2,
    summary: 'Returns the number of suggestions in a dictionary.',
    complexity: BY_ENTRIES,
    flags: ['readonly'],
    keys: [oneKey(1, ['RO', 'access'])],
    arguments: [KEY],
  },
  length,
);
