/**
 * Builds the programs before a run that starts members. Built programs, which the image also contains, start in a third
 * of the time of the sources. A run that names only files in `src` skips the build.
 */
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'rolldown';
import { buildsInto } from '../rolldown.config.ts';

const ROOT = join(import.meta.dirname, '..');

/**
 * Builds all programs inside `folder`, and returns the value for HOLDFAST_PROGRAMS.
 * @param replaced the text to use instead of some source files, by URL.
 */
export async function buildPrograms(
  folder: string,
  replaced: ReadonlyMap<string, string> = new Map(),
): Promise<string> {
  cpSync(join(ROOT, 'package.json'), join(folder, 'package.json'));
  const programs = join(folder, 'dist');
  const replace = { name: 'replace', load: (id: string) => replaced.get(pathToFileURL(id).href) };
  for (const options of buildsInto(programs, 'optional')) {
    await build({ ...options, plugins: [replaced.size > 0 && replace, options.plugins] });
  }
  const page = join(ROOT, 'src/console/static');
  if (existsSync(page)) cpSync(page, join(programs, 'console/static'), { recursive: true });
  return programs;
}

export async function setup(): Promise<(() => void) | undefined> {
  // Vitest calls this function once for each project.
  if (process.env['HOLDFAST_PROGRAMS'] !== undefined) return undefined;
  const named = process.argv.filter((word) => /^(src|test|bench)\b/.test(word));
  if (named.length > 0 && named.every((word) => word.startsWith('src'))) return undefined;
  const caches = join(ROOT, 'node_modules', '.cache');
  mkdirSync(caches, { recursive: true });
  // Each run has its own folder, because a concurrent run may have other sources.
  const folder = mkdtempSync(join(caches, 'test-'));
  process.env['HOLDFAST_PROGRAMS'] = await buildPrograms(folder);
  process.env['NODE_COMPILE_CACHE'] ??= join(folder, 'compiled');
  return () => rmSync(folder, { recursive: true, force: true });
}
