/** Finds avoided words in a text, including those inside camelCase, snake_case and kebab-case names. */
import type { Term } from './terms.ts';

export interface Finding {
  /** Starts at 1. */
  readonly line: number;
  readonly found: string;
  readonly use: string;
}

/** One word. The first alternative keeps an escape sequence such as `\n` out of the word after it. */
const WORD = /\\[nrt]|[A-Z]+(?![a-z])|[A-Z]?[a-z]+/g;
/** The text between the words of a phrase. A phrase can continue on the next line of a paragraph or comment. */
const SEPARATOR = /^(?:[-_ ]?|\n[ \t]*(?:(?:\*|\/\/|#) )?)$/;
/** The lists of avoided words in terms.ts. */
const DEFINITION = /\bavoid: \[[^\]\n]*\]/;

/** Returns a function that finds the `terms` in a text, except inside the `allowed` names. */
export function createFinder(
  terms: readonly Term[],
  allowed: readonly string[],
): (text: string) => Finding[] {
  const replacements = new Map(
    terms.flatMap(({ avoid, use }) =>
      avoid.flatMap((words) => [[words, use] as const, [`${words}s`, use] as const]),
    ),
  );
  const phraseStarts = new Set([...replacements.keys()].map((words) => words.split(' ')[0]));
  const exempt = new RegExp([DEFINITION.source, ...allowed.map(patternOf)].join('|'), 'g');
  return (original) => {
    const text = original.replaceAll(exempt, '?');
    const findings: Finding[] = [];
    const report = (words: string, start: number, end: number): void => {
      const use = replacements.get(words);
      if (use === undefined) return;
      const found = text.slice(start, end).replace(/\n\W*/, ' ');
      findings.push({ line: text.slice(0, start).split('\n').length, found, use });
    };
    let previous = '';
    let previousStart = 0;
    for (const { 0: match, index } of text.matchAll(WORD)) {
      const word = match.toLowerCase();
      const end = index + word.length;
      if (
        phraseStarts.has(previous) &&
        SEPARATOR.test(text.slice(previousStart + previous.length, index))
      ) {
        report(`${previous} ${word}`, previousStart, end);
      }
      report(word, index, end);
      previous = word;
      previousStart = index;
    }
    return findings;
  };
}

/** Returns a pattern for an allowed name. It does not match a name that continues with more letters. */
function patternOf(name: string): string {
  const source = name.replaceAll(/[$()+.?[\\\]^{|}]/g, '\\$&').replaceAll('*', '[^/\\n]*');
  const before = /^[a-z]/i.test(name) ? '(?<![A-Za-z])' : '';
  const after = /[a-z]$/i.test(name) ? '(?![A-Za-z])' : '';
  return before + source + after;
}
