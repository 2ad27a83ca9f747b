/**
 * Implements `npm run docs`, which builds the manual as a static site in .cache/site/dist. The arguments go to
 * VitePress. It is installed on first use and is not in package.json, so that the quickstart does not download it.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { collectPages } from './pages.ts';

const ROOT = join(import.meta.dirname, '../../..');
const SITE = join(ROOT, '.cache/site');
const PACKAGE = { private: true, type: 'module', dependencies: { vitepress: '1.6.4' } };
const CONFIG = `import { siteConfig } from ${JSON.stringify(join(import.meta.dirname, 'config.ts'))};
export default siteConfig(${JSON.stringify(join(ROOT, 'docs/README.md'))});`;

function write(path: string, content: string | Uint8Array): void {
  mkdirSync(dirname(join(SITE, path)), { recursive: true });
  writeFileSync(join(SITE, path), content);
}

write('package.json', JSON.stringify(PACKAGE));
write('.vitepress/config.js', CONFIG);
rmSync(join(SITE, 'pages'), { recursive: true, force: true });
for (const [path, content] of collectPages(ROOT)) write(join('pages', path), content);

const options = { cwd: SITE, stdio: 'inherit' } as const;
const flags = ['--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error'];
execFileSync('npm', ['install', '--prefix', SITE, ...flags], options);
const words = process.argv.length > 2 ? process.argv.slice(2) : ['build'];
process.exitCode = spawnSync('node_modules/.bin/vitepress', words, options).status ?? 1;
