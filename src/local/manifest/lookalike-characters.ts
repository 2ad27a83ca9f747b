/**
 * What looks right on the screen and is not YAML: it comes along when text is copied from a web page, a chat or a
 * word processor. Inside of a value it may be meant, so it is only named for a file that has something wrong.
 */

const SPACE = String.raw`[\u00a0\u2000-\u200b\u202f\u205f\u3000\ufeff]`;

const ODD: readonly { readonly pattern: RegExp; readonly advice: string }[] = [
  { pattern: /^\s*(?:```|~~~)/, advice: 'is Markdown: remove it' },
  {
    pattern: new RegExp(`^\\s*(?:- +)*[^\\s:#'"]+:${SPACE}|^ *${SPACE}|^\\s*-${SPACE}`),
    advice: 'has a no-break or other special space where YAML needs a plain one: type it anew',
  },
  { pattern: /[“”„‟‘’‚‛]/, advice: 'has typographic quotes: type " or \' instead' },
];

export interface OddLine {
  /** From 1. */
  readonly line: number;
  readonly advice: string;
}

/** The first line of each kind. */
export function oddLines(text: string): OddLine[] {
  const lines = text.split('\n');
  return ODD.flatMap(({ pattern, advice }) => {
    const at = lines.findIndex((line) => pattern.test(line));
    return at === -1 ? [] : [{ line: at + 1, advice }];
  });
}
