/** Writes the pages that this folder generates. `npm run generate` runs it, and a test checks that they are current. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { KINDS } from '#api/kinds.ts';
import { renderAdminApi } from './admin-api.ts';
import { renderCommands } from './commands.ts';
import { renderHelmValues, VALUES_FILE } from './helm-values.ts';
import { pagePathOf, renderKind, renderResourceIndex } from './resources.ts';

const ROOT = join(import.meta.dirname, '../..');

/** Reads a file by its path relative to the project root. */
export function read(path: string): string {
  return readFileSync(join(ROOT, path), 'utf8');
}

/** The function that renders each page, by the path of the page. */
export const PAGES: Readonly<Record<string, () => string>> = {
  'docs/reference/resources.md': renderResourceIndex,
  ...Object.fromEntries(
    Object.values(KINDS).map((kind) => [
      `docs/reference/${pagePathOf(kind)}`,
      () => renderKind(kind),
    ]),
  ),
  'docs/reference/commands.md': renderCommands,
  'docs/reference/helm-values.md': () => renderHelmValues(read(VALUES_FILE)),
  'docs/internals/admin-api.md': renderAdminApi,
};

if (import.meta.main) {
  for (const [path, render] of Object.entries(PAGES)) writeFileSync(join(ROOT, path), render());
}
