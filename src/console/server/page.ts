/** Serves the built page from memory, so that no request path reaches the file system. */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { getMimeType } from 'hono/utils/mime';
import { ManagementError } from '#management/errors.ts';

const INDEX = 'index.html';

/** File contents by relative path. */
export type Page = ReadonlyMap<string, Buffer>;

export function loadPage(
  folder = dirname(fileURLToPath(import.meta.resolve('#console/static/index.html'))),
): Page {
  if (!existsSync(join(folder, INDEX))) {
    const message = `the console's page is not built: run "npm run setup" to create ${folder}`;
    throw new ManagementError('failed', message);
  }
  return new Map(
    readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .filter((path) => statSync(join(folder, path)).isFile())
      .map((path) => [path, readFileSync(join(folder, path))]),
  );
}

/** Returns null if the page has no such file. */
export function serveFile(page: Page, path: string, nonce: string): Response | null {
  const name = path || INDEX;
  const bytes = page.get(name);
  if (bytes === undefined) return null;
  const body = name === INDEX ? bytes.toString().replaceAll('CSP_NONCE', nonce) : bytes;
  const type = getMimeType(name) ?? 'application/octet-stream';
  return new Response(body, { headers: { 'content-type': type } });
}
