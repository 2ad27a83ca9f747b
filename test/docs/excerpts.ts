/**
 * How a test takes from a page what it runs: by words that only one block, or one line, has. all-run.test.ts finds
 * these calls in the sources, so both arguments are written out, in single quotes.
 */
import { type CodeBlock, PAGES, typedIn } from './pages.ts';

export interface Line {
  readonly path: string;
  readonly block: CodeBlock;
  readonly text: string;
}

/** All that is typed, of all blocks but drawings. */
export const LINES: readonly Line[] = PAGES.flatMap(({ path, blocks }) =>
  blocks
    .filter(({ language }) => language !== '')
    .flatMap((block) =>
      typedIn(block)
        .trimEnd()
        .split('\n')
        .map((text) => ({ path, block, text })),
    ),
);

export type Extent = 'block' | 'line';

/** The one line of a page that has these words, or the lines of the one block. `$` is the end of a line. */
export function excerpt(extent: Extent, page: string, words: string): readonly Line[] {
  const found = LINES.filter(({ path, text }) => path === page && `${text}$`.includes(words));
  const count = extent === 'line' ? found.length : new Set(found.map(({ block }) => block)).size;
  if (count !== 1) throw new Error(`${page} has ${count} ${extent}s with "${words}"`);
  return extent === 'line' ? found : LINES.filter(({ block }) => block === found[0].block);
}

export function blockOf(page: string, words: string): string {
  return typedIn(excerpt('block', page, words)[0].block);
}

/** Without its comment, so that options can follow. */
export function lineOf(page: string, words: string): string {
  return excerpt('line', page, words)[0].text.replace(/ {2,}# .*/, '');
}

/** With other words in place of some that are examples. */
export function withReal(text: string, instead: Readonly<Record<string, string>>): string {
  let result = text;
  for (const [example, real] of Object.entries(instead)) {
    if (!result.includes(example)) throw new Error(`there is no "${example}" in ${text}`);
    result = result.replace(example, () => real);
  }
  return result;
}
