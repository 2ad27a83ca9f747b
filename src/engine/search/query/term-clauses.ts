/** Parses the conditions on TEXT and TAG fields. */
import type { TagField, TextField } from '#engine/search/schema/schema.ts';
import {
  lowerCase,
  normalizeTag,
  stemOf,
  WORD_PATTERN,
  withoutEscapes,
  wordsOf,
} from '#engine/search/text/analysis.ts';
import { combine, type PatternNode, type QueryNode } from './query.ts';
import { type QueryScanner, requireFlag } from './query-scanner.ts';

const QUOTED = /"((?:[^"\\]|\\.)*)"/sy;
const WORD = new RegExp(WORD_PATTERN, 'y');
/** A `*` is part of a tag unless it comes last. */
const TAG = /(?:[^|{}*\\]|\\.|\*(?! *[|}]))+/sy;
const ATTACHED_STAR = /(?<! )\*/y;
const MAX_PATTERN_BYTES = 1024;

export interface TextOptions {
  readonly stopWords: ReadonlySet<string>;
  readonly isVerbatim: boolean;
}

type Pattern = Omit<PatternNode, 'kind' | 'field'>;

/** Reads a term with optional `*` at its ends. Returns a string if it has none. */
function readAffixed(
  scanner: QueryScanner,
  literal: RegExp,
  normalize: (text: string) => string,
): Pattern | string {
  if (scanner.sees("w'"))
    throw scanner.error("w'' wildcards are not supported; use a prefix, suffix or infix");
  const hasLeadingStar = scanner.accept('*');
  const text = normalize(
    scanner.parameter() ??
      withoutEscapes(scanner.match(QUOTED)?.[1] ?? scanner.require(literal, 'a term')[0]),
  );
  const hasTrailingStar = scanner.match(ATTACHED_STAR) !== null;
  if (!hasLeadingStar && !hasTrailingStar) return text;
  checkPatternLength(scanner, text);
  if (!hasLeadingStar) return { mode: 'prefix', text, edits: 0 };
  return { mode: hasTrailingStar ? 'infix' : 'suffix', text, edits: 0 };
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

/** Parses `{tag | tag …}`. */
export function parseTags(scanner: QueryScanner, field: TagField): QueryNode {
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
  if (scanner.sees('"')) return parsePhrase(scanner, fields, options);
  const term = readFuzzy(scanner) ?? readAffixed(scanner, WORD, lowerCase);
  if (typeof term === 'string' && options.stopWords.has(term)) return null;
  scanner.countTerms(fields.length);
  const children = fields.map((field): QueryNode => {
    if (typeof term !== 'string') return { kind: 'pattern', field, ...term };
    const isStemmed = !options.isVerbatim && !field.flags.has('NOSTEM');
    return { kind: 'word', field, text: isStemmed ? stemOf(term) : term, isStemmed };
  });
  return combine('or', children);
}

function parsePhrase(
  scanner: QueryScanner,
  fields: readonly TextField[],
  options: TextOptions,
): QueryNode | null {
  const text = scanner.require(QUOTED, 'a closing quote')[1];
  if (text === '' && fields.length === 1) requireFlag(fields[0], 'INDEXEMPTY');
  const words = text === '' ? [''] : wordsOf(text, options.stopWords);
  if (words.length === 0) return null;
  scanner.countTerms(fields.length * words.length);
  return combine(
    'or',
    fields.map((field) => ({ kind: 'phrase', field, words })),
  );
}
