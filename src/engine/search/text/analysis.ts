/** Turns text and tags into terms, in the same way for documents and queries. Strings hold one byte per character. */
import { fromLatin1, latin1, text, utf8 } from '#base/bytes.ts';
import type { IndexSchema, TagField } from '#engine/search/schema/schema.ts';
import type { Language } from './languages.ts';

/** A backslash makes the next character part of the word. */
export const WORD_PATTERN = String.raw`(?:[\w\x80-\xff]|\\[^])+`;
const WORDS = new RegExp(WORD_PATTERN, 'g');
const NOT_ASCII = /[\x80-\xff]/;

const DEFAULT_STOP_WORDS: ReadonlySet<string> = new Set(
  `a an and are as at be but by for if in into is it no not of on or such that the their then there
  these they this to was will with`.split(/\s+/),
);

export function stopWordsOf({ stopWords }: IndexSchema): ReadonlySet<string> {
  return stopWords === null ? DEFAULT_STOP_WORDS : new Set(stopWords.map(lowerCase));
}

/** Converts all of valid UTF-8, and only the ASCII letters of other bytes. */
function convertCase(bytes: string, convert: (text: string) => string): string {
  if (!NOT_ASCII.test(bytes)) return convert(bytes);
  const decoded = text(fromLatin1(bytes));
  if (decoded.includes('\ufffd')) return bytes.replace(/[A-Za-z]+/g, convert);
  return latin1(utf8(convert(decoded)));
}

export function lowerCase(bytes: string): string {
  return convertCase(bytes, (one) => one.toLowerCase());
}

export function upperCase(bytes: string): string {
  return convertCase(bytes, (one) => one.toUpperCase());
}

export function withoutEscapes(escaped: string): string {
  return escaped.includes('\\') ? escaped.replace(/\\(.)/gs, '$1') : escaped;
}

/** Strips ASCII whitespace. `String.trim` would also strip 0xa0, which occurs inside UTF-8 characters. */
export function trim(bytes: string, characters = ' \t\r\n'): string {
  let start = 0;
  let end = bytes.length;
  while (start < end && characters.includes(bytes[start])) start++;
  while (end > start && characters.includes(bytes[end - 1])) end--;
  return bytes.slice(start, end);
}

export function wordsOf(
  value: string,
  stopWords: ReadonlySet<string>,
  { segment }: Language,
): string[] {
  const runs = (lowerCase(value).match(WORDS) ?? []).map(withoutEscapes);
  return (segment === undefined ? runs : runs.flatMap(segment)).filter(
    (word) => !stopWords.has(word),
  );
}

export function normalizeTag(tag: string, field: TagField): string {
  return trim(field.flags.has('CASESENSITIVE') ? tag : lowerCase(tag));
}

export function tagsOf(value: string, field: TagField): string[] {
  const parts = field.separator === '' ? [value] : value.split(field.separator);
  const tags = parts.map((tag) => normalizeTag(tag, field));
  return field.flags.has('INDEXEMPTY') ? tags : tags.filter((tag) => tag !== '');
}

/** True if at most `edits` insertions, deletions and replacements of bytes turn `a` into `b`. Takes 3^edits passes. */
export function isWithinEdits(a: string, b: string, edits: number): boolean {
  if (edits === 0) return a === b;
  if (Math.abs(a.length - b.length) > edits) return false;
  let at = 0;
  while (at < a.length && a[at] === b[at]) at++;
  if (at === a.length || at === b.length) return true;
  return (
    isWithinEdits(a.slice(at + 1), b.slice(at + 1), edits - 1) ||
    isWithinEdits(a.slice(at + 1), b.slice(at), edits - 1) ||
    isWithinEdits(a.slice(at), b.slice(at + 1), edits - 1)
  );
}

/** Tests a term against a pattern in which `*` matches any bytes, `?` one byte, and a backslash escapes. */
export function matchesWildcards(term: string, pattern: string): boolean {
  let afterStar = -1;
  let starEnd = 0;
  let at = 0;
  for (let i = 0; i < term.length;) {
    const width = pattern[at] === '\\' ? 2 : 1;
    if (pattern[at] === '*') {
      afterStar = ++at;
      starEnd = i;
    } else if (pattern[at] === '?' || pattern[at + width - 1] === term[i]) {
      at += width;
      i++;
    } else if (afterStar < 0) {
      return false;
    } else {
      at = afterStar;
      i = ++starEnd;
    }
  }
  while (pattern[at] === '*') at++;
  return at >= pattern.length;
}
