/** Parses the conditions on TEXT and TAG fields. */
import type { SynonymGroups, TagField, TextField } from '#engine/search/schema/schema.ts';
import {
  lowerCase,
  normalizeTag,
  WORD_PATTERN,
  withoutEscapes,
  wordsOf,
} from '#engine/search/text/analysis.ts';
import { type Language, phoneticCodeOf } from '#engine/search/text/languages.ts';
import { combine, type PatternNode, type QueryNode, type WordNode } from './query.ts';
import { type QueryScanner, requireFlag } from './query-scanner.ts';

const QUOTED = /"((?:[^"\\]|\\.)*)"/sy;
const WILDCARDS = /w'((?:[^'\\]|\\.)*)'/sy;
const WORD = new RegExp(WORD_PATTERN, 'y');
/** A `*` is part of a tag unless it comes last. */
const TAG = /(?:[^|{}*\\]|\\.|\*(?! *[|}]))+/sy;
const ATTACHED_STAR = /(?<! )\*/y;
const MAX_PATTERN_BYTES = 1024;

export interface TextOptions {
  readonly stopWords: ReadonlySet<string>;
  readonly isVerbatim: boolean;
  readonly language: Language;
  /** Some documents may be stemmed in another language. */
  readonly mixesLanguages: boolean;
  readonly synonyms: SynonymGroups;
}

type Pattern = Omit<PatternNode, 'kind' | 'field'>;

/** Reads a term with optional `*` at its ends. Returns a string if it has none. */
function readAffixed(
  scanner: QueryScanner,
  literal: RegExp,
  normalize: (text: string) => string,
): Pattern | string {
  if (scanner.sees("w'")) return readWildcards(scanner, normalize);
  const hasLeadingStar = scanner.accept('*');
  const parameter = scanner.parameter();
  const given = parameter ?? scanner.match(QUOTED)?.[1] ?? scanner.require(literal, 'a term')[0];
  // Text loses its escapes when it is indexed, and a tag does not.
  const text = normalize(parameter !== null && literal === TAG ? given : withoutEscapes(given));
  const hasTrailingStar = scanner.match(ATTACHED_STAR) !== null;
  if (!hasLeadingStar && !hasTrailingStar) return text;
  checkPatternLength(scanner, text);
  if (!hasLeadingStar) return { mode: 'prefix', text, edits: 0 };
  return { mode: hasTrailingStar ? 'infix' : 'suffix', text, edits: 0 };
}

function readWildcards(scanner: QueryScanner, normalize: (text: string) => string): Pattern {
  const given = scanner.require(WILDCARDS, 'a closing quote')[1];
  const text = normalize(/^\$\w+$/.test(given) ? scanner.parameterNamed(given.slice(1)) : given);
  checkPatternLength(scanner, text);
  return { mode: 'wildcard', text, edits: 0 };
}

function readFuzzy(scanner: QueryScanner): Pattern | null {
  const marks = scanner.match(/%{1,3}/y)?.[0];
  if (marks === undefined) return null;
  const text = lowerCase(scanner.parameter() ?? scanner.name());
  checkPatternLength(scanner, text);
  scanner.expect(marks);
  return { mode: 'fuzzy', text, edits: marks.length };
}

function checkPatternLength(scanner: QueryScanner, text: string): void {
  if (text.length > MAX_PATTERN_BYTES)
    throw scanner.error(`pattern exceeds ${MAX_PATTERN_BYTES} bytes`);
}

/** Parses a list of tags, or `({a} | {b} …)`, which LangChain.js sends. */
export function parseTags(scanner: QueryScanner, field: TagField): QueryNode {
  if (!scanner.accept('(')) return parseTagList(scanner, field);
  const lists = [parseTagList(scanner, field)];
  while (scanner.accept('|')) lists.push(parseTagList(scanner, field));
  scanner.expect(')');
  return combine('or', lists);
}

/** Parses `{tag | tag …}`. */
function parseTagList(scanner: QueryScanner, field: TagField): QueryNode {
  const tags: string[] = [];
  const children: QueryNode[] = [];
  scanner.expect('{');
  do {
    scanner.countTerms(1);
    const term = readAffixed(scanner, TAG, (tag) => normalizeTag(tag, field));
    if (term === '') requireFlag(field, 'INDEXEMPTY');
    if (typeof term === 'string') tags.push(term);
    else children.push({ kind: 'pattern', field, ...term });
  } while (scanner.accept('|'));
  scanner.expect('}');
  if (tags.length > 0) children.unshift({ kind: 'tags', field, tags });
  return combine('or', children);
}

/** Parses a word, phrase or pattern that any of the fields may contain. Returns null for stop words. */
export function parseText(
  scanner: QueryScanner,
  fields: readonly TextField[],
  options: TextOptions,
): QueryNode | null {
  if (scanner.sees('"') || scanner.sees("''")) return parsePhrase(scanner, fields, options);
  const term = readFuzzy(scanner) ?? readAffixed(scanner, WORD, lowerCase);
  if (typeof term !== 'string') {
    scanner.countTerms(fields.length);
    return combine(
      'or',
      fields.map((field) => ({ kind: 'pattern', field, ...term })),
    );
  }
  const words = (options.language.segment?.(term) ?? [term]).filter(
    (word) => !options.stopWords.has(word),
  );
  const children = words.map((word) => {
    const equivalents = options.isVerbatim ? [word] : withSynonyms(word, options.synonyms);
    scanner.countTerms(fields.length * equivalents.length);
    return combine(
      'or',
      fields.flatMap((field) => equivalents.flatMap((one) => expand(one, field, options))),
    );
  });
  return children.length === 0 ? null : combine('and', children);
}

/** The groups of each word, computed once for each version of the catalog. */
const groupsByWord = new WeakMap<SynonymGroups, Map<string, (readonly string[])[]>>();

function withSynonyms(word: string, synonyms: SynonymGroups): string[] {
  if (synonyms.length === 0) return [word];
  let groups = groupsByWord.get(synonyms);
  if (groups === undefined) {
    groups = new Map();
    groupsByWord.set(synonyms, groups);
    for (const [, words] of synonyms)
      for (const one of words)
        if (groups.get(one)?.push(words) === undefined) groups.set(one, [words]);
  }
  return [...new Set([word, ...(groups.get(word) ?? []).flat()])];
}

function expand(word: string, field: TextField, options: TextOptions): WordNode[] {
  const nodeOf = (reduce: WordNode['reduce']): WordNode => ({
    kind: 'word',
    field,
    text: reduce?.(word) ?? word,
    reduce,
  });
  if (options.isVerbatim) return [nodeOf(null)];
  const nodes = [nodeOf(field.flags.has('NOSTEM') ? null : options.language.stem)];
  // In a document of another language, the same word has another stem.
  if (options.mixesLanguages && nodes[0].text !== word) nodes.push(nodeOf(null));
  if (field.phonetic !== '' && phoneticCodeOf(word) !== word) nodes.push(nodeOf(phoneticCodeOf));
  return nodes;
}

function parsePhrase(
  scanner: QueryScanner,
  fields: readonly TextField[],
  options: TextOptions,
): QueryNode | null {
  const text = scanner.match(/''/y) === null ? scanner.require(QUOTED, 'a closing quote')[1] : '';
  if (text === '' && fields.length === 1) requireFlag(fields[0], 'INDEXEMPTY');
  const words = text === '' ? [''] : wordsOf(text, options.stopWords, options.language);
  if (words.length === 0) return null;
  scanner.countTerms(fields.length * words.length);
  return combine(
    'or',
    fields.map((field) => ({ kind: 'phrase', field, words })),
  );
}
