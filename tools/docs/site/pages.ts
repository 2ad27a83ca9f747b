/** Collects the pages of the site: the README, and every file or folder of the repository that links reach from it. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, extname, join, relative } from 'node:path';

/** Matches code, which stays unchanged, or else a comment, or a link with its relative path and its anchor. */
const MARKUP = /```[^]*?```|`[^`\n]*`|(<!--[^]*?-->)|\]\(([^\s:#)]+)(#[^\s)]*)?\)/g;
const IMAGE = /\.(png|svg)$/;

/** Returns the content of each source file of the site, by its path. */
export function collectPages(root: string): Map<string, string | Uint8Array> {
  const pages = new Map<string, string | Uint8Array>();
  const paths = new Set(['README.md']);
  for (const path of paths) {
    const rewrite = (all: string, comment?: string, link?: string, anchor = ''): string => {
      if (link === undefined) return comment === undefined ? all : '';
      const target = relative(root, join(root, dirname(path), link));
      paths.add(target);
      return `](./${relative(dirname(path), sitePathOf(target))}${anchor})`;
    };
    const file = join(root, path);
    if (IMAGE.test(path)) pages.set(path, readFileSync(file));
    else pages.set(sitePathOf(path), markdownOf(file, path).replace(MARKUP, rewrite));
  }
  return pages;
}

/** A page must not end in another file extension, because the browser would request it as that file. */
export function sitePathOf(path: string): string {
  if (IMAGE.test(path) || path.endsWith('.md')) return path.replace(/README\.md$/, 'index.md');
  return `${path.replaceAll('.', '-')}.md`;
}

function markdownOf(file: string, path: string): string {
  if (path.endsWith('.md')) return readFileSync(file, 'utf8');
  const body = statSync(file).isDirectory()
    ? readdirSync(file).map((name) => `- [${name}](${basename(path)}/${name})`)
    : ['```' + extname(path).slice(1), readFileSync(file, 'utf8').trimEnd(), '```'];
  return ['---', 'search: false', '---', `# ${path}`, '', ...body].join('\n');
}

export interface SidebarSection {
  readonly text: string;
  readonly collapsed: boolean;
  readonly items: readonly { readonly text: string; readonly link: string }[];
}

/** Derives the navigation from the sections and links of docs/README.md. */
export function sidebarOf(index: string): readonly SidebarSection[] {
  return index
    .split(/^## /m)
    .slice(1)
    .map((section, at) => ({
      text: section.slice(0, section.indexOf('\n')),
      collapsed: at > 0,
      items: [...section.matchAll(/\[([^\]]+)\]\(([^\s:#)]+)\)/g)].map(([, text, link]) => ({
        text: text[0].toUpperCase() + text.slice(1),
        link: sitePathOf(join('/docs', link)),
      })),
    }));
}
