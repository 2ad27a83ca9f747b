/**
 * Finds the code block or line of a page that a test runs, by text that occurs in only that block or line. Both
 * arguments of `blockOf` and `lineOf` must be single-quoted literals (see excerpt-calls.ts).
 */
import { type Extent, logCall } from './excerpt-calls.ts';
import { type CodeBlock, PAGES, typedIn } from './pages.ts';

export interface Line {
  readonly path: string;
  readonly block: CodeBlock;
  readonly text: string;
}

/** Every input line of every code block, except diagrams. */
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

/** Returns the only line that contains `words`, or all lines of the only such block. `$` matches the end of a line. */
export function excerpt(extent: Extent, page: string, words: string): readonly Line[] {
  const found = LINES.filter(({ path, text }) => path === page && `${text}$`.includes(words));
  const count = extent === 'line' ? found.length : new Set(found.map(({ block }) => block)).size;
  if (count !== 1) throw new Error(`${page} has ${count} ${extent}s with "${words}"`);
  return extent === 'line' ? found : LINES.filter(({ block }) => block === found[0].block);
}

export function blockOf(page: string, words: string): string {
  logCall({ extent: 'block', page, words });
  return typedIn(excerpt('block', page, words)[0].block);
}

/** Returns the line without its trailing comment, so that the caller can append options. */
export function lineOf(page: string, words: string): string {
  logCall({ extent: 'line', page, words });
  return excerpt('line', page, words)[0].text.replace(/ {2,}# .*/, '');
}

/** Replaces example values with real ones. Throws if an example value is missing. */
export function withReal(text: string, instead: Readonly<Record<string, string>>): string {
  let result = text;
  for (const [example, real] of Object.entries(instead)) {
    if (!result.includes(example)) throw new Error(`there is no "${example}" in ${text}`);
    result = result.replace(example, () => real);
  }
  return result;
}
