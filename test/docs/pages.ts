/** Extracts the code blocks and inline commands of the README and the manual. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

export const ROOT = join(import.meta.dirname, '../..');

export interface CodeBlock {
  /** The nearest heading above the block. */
  readonly heading: string;
  /** The language of the fence; '' for a diagram, and `console` for an indented block. */
  readonly language: string;
  readonly text: string;
}

/** Returns the code blocks of a Markdown text, in order. */
export function codeBlocks(markdown: string): readonly CodeBlock[] {
  const blocks: { heading: string; language: string; lines: string[] }[] = [];
  let heading = '';
  let before = '';
  let state: 'text' | 'fenced' | 'indented' = 'text';
  for (const line of markdown.split('\n')) {
    const [, language] = /^```(\w*)$/.exec(line) ?? [];
    const [indent] = /^ {4,}(?=\S)/.exec(line) ?? [''];
    if (state === 'indented' && indent === '') state = 'text';
    if (language !== undefined) {
      state = state === 'fenced' ? 'text' : 'fenced';
      if (state === 'fenced') blocks.push({ heading, language, lines: [] });
    } else if (state === 'text' && indent !== '' && before === '') {
      state = 'indented';
      blocks.push({ heading, language: 'console', lines: [] });
    } else if (state === 'text') {
      heading = /^#+ (.+)$/.exec(line)?.[1] ?? heading;
    }
    if (state === 'fenced' && language === undefined) blocks.at(-1)?.lines.push(line);
    if (state === 'indented') blocks.at(-1)?.lines.push(line);
    before = line;
  }
  return blocks.map(({ lines, ...block }) => ({ ...block, text: withoutIndent(lines) }));
}

function withoutIndent(lines: readonly string[]): string {
  const least = Math.min(...lines.filter((line) => line !== '').map((line) => line.search(/\S/)));
  return lines.map((line) => `${line.slice(least)}\n`).join('');
}

/** Returns the code spans that start with a known program. Example names replace placeholders such as `<cluster>`. */
function commandsIn(markdown: string): readonly string[] {
  const text = markdown.replace(/^```[^]*?^```$/gm, '');
  const spans = text.matchAll(
    /`((?:kubectl|helm|npm|npx|redis-cli|(?:bin\/)?holdfast|source) [^`]+)`/g,
  );
  const names: Readonly<Record<string, string>> = {
    cluster: 'shop',
    member: 'shop-0001-001',
    pod: 'shop-0001-001-0',
  };
  return [...spans].map(([, command]) =>
    command.replaceAll('\\|', '|').replaceAll(/<(\w+)>/g, (_, what: string) => names[what] ?? what),
  );
}

export interface Page {
  readonly path: string;
  readonly markdown: string;
  readonly blocks: readonly CodeBlock[];
  readonly commands: readonly string[];
}

const files = readdirSync(join(ROOT, 'docs'), { recursive: true, encoding: 'utf8' }).filter(
  (name) => name.endsWith('.md'),
);

export const PAGES: readonly Page[] = ['README.md', ...files.map((name) => `docs/${name}`)].map(
  (path) => {
    const markdown = readFileSync(join(ROOT, path), 'utf8');
    return { path, markdown, blocks: codeBlocks(markdown), commands: commandsIn(markdown) };
  },
);

/** Returns a block's input. If the block also shows output, the input is the lines that start with `$`. */
export function typedIn({ text }: CodeBlock): string {
  const typed = text.match(/^\$ .+\n/gm);
  return typed === null ? text : typed.map((line) => line.slice(2)).join('');
}
