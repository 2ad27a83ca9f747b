/** Implements HIGHLIGHT and SUMMARIZE, which mark the matching words of a TEXT field and cut it to their context. */
import type { ArgumentReader } from '#engine/search/argument-reader.ts';
import { SearchError } from '#engine/search/errors.ts';
import type { StepBudget } from '#engine/search/limits.ts';
import { withoutAtSign } from '#engine/search/query/projections.ts';
import { findField, requireType } from '#engine/search/query/query-scanner.ts';
import type { Field, IndexSchema } from '#engine/search/schema/schema.ts';
import { lowerCase, WORD_PATTERN, withoutEscapes } from '#engine/search/text/analysis.ts';
import type { Language } from '#engine/search/text/languages.ts';

const WORDS = new RegExp(WORD_PATTERN, 'g');
const MAX_MARK_BYTES = 256;
const MAX_FRAGMENTS = 1024;
const MAX_FRAGMENT_WORDS = 65_536;

interface Highlight {
  readonly open: string;
  readonly close: string;
}

interface Summary {
  readonly fragments: number;
  readonly words: number;
  readonly separator: string;
}

interface Word {
  readonly start: number;
  readonly end: number;
  readonly isMatch: boolean;
}

/** The positions of its first and last word, and the number of matches. */
interface Fragment {
  readonly first: number;
  last: number;
  matches: number;
}

export class ExcerptOptions {
  readonly #highlights = new Map<Field, Highlight>();
  readonly #summaries = new Map<Field, Summary>();

  get isEmpty(): boolean {
    return this.#highlights.size + this.#summaries.size === 0;
  }

  /** Returns false if the next option is neither HIGHLIGHT nor SUMMARIZE. */
  read(reader: ArgumentReader, schema: IndexSchema): boolean {
    if (reader.accept('HIGHLIGHT')) {
      const fields = readFields(reader, schema);
      const [open, close] = reader.accept('TAGS')
        ? [readMark(reader), readMark(reader)]
        : ['<b>', '</b>'];
      for (const field of fields) this.#highlights.set(field, { open, close });
      return true;
    }
    if (!reader.accept('SUMMARIZE')) return false;
    const fields = readFields(reader, schema);
    const summary = { fragments: 3, words: 20, separator: '... ' };
    for (;;) {
      if (reader.accept('FRAGS')) summary.fragments = reader.integer('FRAGS', 1, MAX_FRAGMENTS);
      else if (reader.accept('LEN')) summary.words = reader.integer('LEN', 1, MAX_FRAGMENT_WORDS);
      else if (reader.accept('SEPARATOR')) summary.separator = readMark(reader);
      else break;
    }
    for (const field of fields) this.#summaries.set(field, summary);
    return true;
  }

  /** Returns the field that an option changes and that has this name in the hash. */
  fieldWith(identifier: string): Field | undefined {
    if (this.isEmpty) return undefined;
    return [...this.#highlights.keys(), ...this.#summaries.keys()].find(
      (field) => field.identifier === identifier,
    );
  }

  /** @param matches tests a normalized word. */
  apply(
    field: Field,
    value: string,
    language: Language,
    matches: (word: string) => boolean,
    budget: StepBudget,
  ): string {
    const highlight = this.#highlights.get(field) ?? { open: '', close: '' };
    const summary = this.#summaries.get(field);
    const words: Word[] = [];
    for (const [word, index] of locatedWords(value, language)) {
      budget.chargeBounded(1);
      words.push({
        start: index,
        end: index + word.length,
        isMatch: matches(withoutEscapes(lowerCase(word))),
      });
    }
    if (summary === undefined) return marked(value, words, 0, value.length, highlight);
    const parts = summarize(value.length, words, summary).map(({ first, last, end }) =>
      marked(value, words.slice(first, last + 1), words[first].start, end, highlight).replace(
        /[\t\n\r ]+/g,
        ' ',
      ),
    );
    return parts.map((part) => part + summary.separator).join('');
  }
}

/** Yields each word as it is written, with its offset. */
function* locatedWords(
  value: string,
  { segment }: Language,
): Generator<[string, number], void, void> {
  for (const { 0: run, index } of value.matchAll(WORDS)) {
    let end = 0;
    for (const word of segment?.(run) ?? [run]) {
      const start = run.indexOf(word, end);
      if (start < 0) continue;
      end = start + word.length;
      yield [word, index + start];
    }
  }
}

function readFields(reader: ArgumentReader, schema: IndexSchema): Field[] {
  if (schema.keyType === 'JSON' || schema.flags.has('NOHL') || schema.flags.has('NOOFFSETS'))
    throw new SearchError(
      'ERR HIGHLIGHT and SUMMARIZE need an index on hashes without NOHL or NOOFFSETS',
    );
  if (!reader.accept('FIELDS')) return schema.fields.filter(({ type }) => type === 'TEXT');
  return reader
    .list('FIELDS', schema.fields.length)
    .map((name) => requireType(findField(schema, withoutAtSign(name)), 'TEXT'));
}

function readMark(reader: ArgumentReader): string {
  const mark = reader.string('a tag or separator');
  if (mark.length <= MAX_MARK_BYTES) return mark;
  throw new SearchError(`ERR a tag or separator can have at most ${MAX_MARK_BYTES} bytes`);
}

/** Returns value[start, end), which contains the words, with tags around the matches. */
function marked(
  value: string,
  words: readonly Word[],
  start: number,
  end: number,
  { open, close }: Highlight,
): string {
  const parts: string[] = [];
  let at = start;
  for (const word of words) {
    if (!word.isMatch) continue;
    parts.push(value.slice(at, word.start), open, value.slice(word.start, word.end), close);
    at = word.end;
  }
  return parts.join('') + value.slice(at, end);
}

/** Chooses the fragments with the most matches and adds their context. A text without a match shows its start. */
function summarize(
  textBytes: number,
  words: readonly Word[],
  summary: Summary,
): { first: number; last: number; end: number }[] {
  const all: Fragment[] = [];
  for (const [position, { isMatch }] of words.entries()) {
    const open = all.at(-1);
    if (!isMatch) continue;
    if (open === undefined || position - open.first >= summary.words)
      all.push({ first: position, last: position, matches: 1 });
    else Object.assign(open, { last: position, matches: open.matches + 1 });
  }
  if (all.length === 0 && words.length > 0)
    all.push({ first: 0, last: Math.min(summary.words, words.length) - 1, matches: 0 });
  const best = all
    .toSorted((a, b) => b.matches - a.matches)
    .slice(0, summary.fragments)
    .sort((a, b) => a.first - b.first);
  let used = 0;
  return best.map((fragment, i) => {
    const context = (summary.words - (fragment.last - fragment.first + 1)) >>> 1;
    const first = Math.max(used, fragment.first - context);
    const last = Math.min(fragment.last + context, (best.at(i + 1)?.first ?? words.length) - 1);
    used = last + 1;
    // As in RediSearch, context ends at a separator, so it omits a word that ends the text.
    const isCut = last > fragment.last && words[last].end === textBytes;
    return { first, last, end: isCut ? words[last].start : words[last].end };
  });
}
