/**
 * Finds characters that look correct but break YAML, as often happens in text copied from a web page, a chat or a word
 * processor. They may be intended inside a value, so they are reported only for a file that has errors.
 */

const SPACE = String.raw`[\u00a0\u2000-\u200b\u202f\u205f\u3000\ufeff]`;

const ODD: readonly { readonly pattern: RegExp; readonly advice: string }[] = [
  { pattern: /^\s*(?:```|~~~)/, advice: 'is Markdown: remove it' },
  {
    pattern: new RegExp(`^\\s*(?:- +)*[^\\s:#'"]+:${SPACE}|^ *${SPACE}|^\\s*-${SPACE}`),
    advice: 'has a no-break or other special space where YAML needs a plain one: retype it',
  },
  { pattern: /[“”„‟‘’‚‛]/, advice: 'has typographic quotes: type " or \' instead' },
];

export interface OddLine {
  /** Counted from 1. */
  readonly line: number;
  readonly advice: string;
}

/** Returns the first line with each kind of lookalike character. */
export function oddLines(text: string): OddLine[] {
  const lines = text.split('\n');
  return ODD.flatMap(({ pattern, advice }) => {
    const at = lines.findIndex((line) => pattern.test(line));
    return at === -1 ? [] : [{ line: at + 1, advice }];
  });
}
