/** Implements FT.SPELLCHECK. For each word of the query, the shards count the documents with each similar word. */
import type { Steps } from '#base/steps.ts';
import type { ReplyWriter } from '#protocol/resp/reply.ts';
import type { ArgumentReader } from '#engine/search/argument-reader.ts';
import type { Dictionaries } from '#engine/search/catalog/catalog.ts';
import { quoted, SearchError } from '#engine/search/errors.ts';
import { execute } from '#engine/search/execution/execute.ts';
import type { QueryContext } from '#engine/search/execution/query-context.ts';
import type { Budgets } from '#engine/search/limits.ts';
import { CommonOptions } from '#engine/search/query/common-options.ts';
import { parseQuery } from '#engine/search/query/parse-query.ts';
import {
  combine,
  type PatternNode,
  queryOf,
  textConditionsOf,
} from '#engine/search/query/query.ts';
import type { Rows } from '#engine/search/results/part.ts';
import { usesMaps, type WriteReply } from '#engine/search/results/replies.ts';
import { firstRows } from '#engine/search/results/top-rows.ts';
import { compareValues, sizeOf, writeCell } from '#engine/search/results/values.ts';
import type { IndexSchema, TextField } from '#engine/search/schema/schema.ts';
import { isWithinEdits, lowerCase } from '#engine/search/text/analysis.ts';
import type { Merged, Plan } from './plan.ts';

const MAX_DISTANCE = 4;
const MAX_WORD_BYTES = 1024;

type Count = readonly [word: string, similar: string, documents: number];
type Suggestion = readonly [score: number, word: string];
type Corrections = ReadonlyMap<string, readonly Suggestion[]>;

export class SpellCheckPlan implements Plan<Count> {
  readonly options = new CommonOptions();
  /** The words to check, each with the fields in which the query searches for it. */
  readonly #words = new Map<string, Set<TextField>>();
  readonly #included = new Set<readonly string[]>();
  #edits = 1;

  constructor(reader: ArgumentReader, schema: IndexSchema, dictionaries: Dictionaries) {
    const text = reader.string('the query');
    const excluded = new Set<readonly string[]>();
    while (!reader.isAtEnd) {
      if (reader.accept('DISTANCE')) this.#edits = reader.integer('DISTANCE', 1, MAX_DISTANCE);
      else if (reader.accept('TERMS')) {
        const lists =
          reader.oneOf('TERMS', ['INCLUDE', 'EXCLUDE']) === 'INCLUDE' ? this.#included : excluded;
        lists.add(requireDictionary(dictionaries, reader.string('TERMS')));
      } else this.options.read(reader);
    }
    this.options.isVerbatim = true;
    for (const node of textConditionsOf(parseQuery(text, schema, this.options).filter)) {
      if (node.kind === 'pattern') continue;
      for (const word of node.kind === 'word' ? [node.text] : node.words) {
        if (word.length > MAX_WORD_BYTES)
          throw new SearchError(`ERR a word exceeds ${MAX_WORD_BYTES} bytes`);
        this.#words.set(word, (this.#words.get(word) ?? new Set<TextField>()).add(node.field));
      }
    }
    for (const words of excluded) for (const word of words) this.#words.delete(lowerCase(word));
  }

  /** The total is the number of documents. */
  *run(context: QueryContext): Steps<{ total: number; rows: Count[] }> {
    const rows: Count[] = [];
    for (const [text, fields] of this.#words) {
      const patterns = [...fields].map(
        (field): PatternNode => ({
          kind: 'pattern',
          field,
          mode: 'fuzzy',
          text,
          edits: this.#edits,
        }),
      );
      const counts = new Map<string, number>();
      yield* execute(context, queryOf(combine('or', patterns), patterns.length), (match) => {
        for (const word of match.matchedWords()) {
          if (!counts.has(word)) context.memory.reserve(sizeOf([text, word, 0]));
          counts.set(word, (counts.get(word) ?? 0) + 1);
        }
      });
      for (const [similar, documents] of counts) rows.push([text, similar, documents]);
      yield;
    }
    return { total: context.contents.size, rows };
  }

  *merge(rowsByShard: readonly Rows<Count>[], total: number, budgets: Budgets): Steps<Merged> {
    const { budget, memory } = budgets;
    const counts = new Map(
      [...this.#words.keys()].map((word) => [word, new Map<string, number>()]),
    );
    const add = (row: Count): void => {
      const [word, similar, documents] = row;
      memory.reserve(sizeOf(row));
      counts.get(word)?.set(similar, (counts.get(word)?.get(similar) ?? 0) + documents);
    };
    for (const row of rowsByShard.values().flatMap((rows) => rows)) {
      add(row);
      if (budget.spend(2)) yield;
    }
    const corrections = new Map<string, Suggestion[]>();
    for (const [word, similar] of counts) {
      if (similar.has(word)) continue;
      for (const other of this.#included.values().flatMap((words) => words)) {
        if (isWithinEdits(word, lowerCase(other), this.#edits)) add([word, other, 0]);
        if (budget.spend(2 ** this.#edits)) yield;
      }
      const suggestions = similar
        .entries()
        .map(([other, documents]): Suggestion => [documents / Math.max(1, total), other]);
      corrections.set(
        word,
        yield* firstRows(
          [suggestions],
          Infinity,
          (a, b) => b[0] - a[0] || compareValues(a[1], b[1]),
          budgets,
        ),
      );
    }
    const write: WriteReply = (reply, dialect) =>
      (usesMaps(reply, dialect) ? writeMap : writeArray)(reply, corrections);
    return { total, write };
  }
}

function requireDictionary(dictionaries: Dictionaries, name: string): readonly string[] {
  const found = dictionaries.find(([one]) => one === name);
  if (found === undefined) throw new SearchError(`ERR Dict does not exist: ${quoted(name)}`);
  return found[1];
}

function writeArray(reply: ReplyWriter, corrections: Corrections): void {
  writeCell(
    reply,
    [...corrections].map(([word, suggestions]) => ['TERM', word, suggestions]),
  );
}

function writeMap(reply: ReplyWriter, corrections: Corrections): void {
  reply.map(1);
  reply.simple('results');
  reply.map(corrections.size);
  for (const [word, suggestions] of corrections) {
    reply.bulkLatin1(word);
    reply.array(suggestions.length);
    for (const [score, suggestion] of suggestions) {
      reply.map(1);
      reply.bulkLatin1(suggestion);
      reply.double(score);
    }
  }
}
