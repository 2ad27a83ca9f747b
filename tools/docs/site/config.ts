/** Configures VitePress to read the pages as GitHub does. The search runs in the browser. */
import { readFileSync } from 'node:fs';
import { sidebarOf } from './pages.ts';

interface MarkdownParser {
  readonly renderer: {
    render: (...inputs: unknown[]) => string;
    readonly rules: Record<string, unknown>;
  };
  disable(rule: string): void;
}

/** Returns the anchor that GitHub gives a heading. */
export function anchorOf(heading: string): string {
  const words = heading.toLowerCase().replaceAll(/[^\p{L}\p{N}\s_-]/gu, '');
  return words.trim().replaceAll(' ', '-');
}

function configureParser(parser: MarkdownParser): void {
  const { renderer } = parser;
  // Key names contain words between colons.
  parser.disable('emoji');
  // The theme has no style for indented code.
  renderer.rules['code_block'] = renderer.rules['fence'];
  // Vue would evaluate text in double braces, such as the templates of alerts.
  const render = renderer.render.bind(renderer);
  renderer.render = (...inputs) => render(...inputs).replaceAll('{{', '&#123;&#123;');
}

export function siteConfig(indexFile: string): object {
  return {
    title: 'Holdfast',
    description: 'A durable Redis-compatible database for Kubernetes',
    srcDir: 'pages',
    outDir: 'dist',
    markdown: {
      html: false,
      linkify: false,
      attrs: { disable: true },
      anchor: { slugify: anchorOf },
      config: configureParser,
    },
    themeConfig: {
      search: { provider: 'local' },
      outline: [2, 3],
      nav: [{ text: 'All pages', link: '/docs/' }],
      sidebar: sidebarOf(readFileSync(indexFile, 'utf8')),
    },
  };
}
