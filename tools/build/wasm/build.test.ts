import { createServer } from 'node:http';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterEach, expect, test, vi } from 'vitest';
import { wasmLoader } from '#base/testing/wasm.ts';
import { applyPatch } from './patch.ts';
import { findSources, sha256 } from './lua-sources.ts';
import { ownSources, pathOf, PROGRAMS, readSums, REDIS_PREFIX } from './programs.ts';

afterEach(() => {
  vi.unstubAllEnvs();
});

test.each(PROGRAMS)('SHA256SUMS matches the current sources of $file', (program) => {
  const pinned = [...readSums(program)].filter(
    ([path]) => path !== program.file && !path.startsWith(REDIS_PREFIX),
  );
  const sums = ownSources(program).map((path) => [
    path,
    sha256(readFileSync(pathOf(program, path))),
  ]);
  expect(pinned).toEqual(sums);
});

test.for(PROGRAMS)('SHA256SUMS matches $file', async (program) => {
  const path = pathOf(program, program.file);
  const load = await wasmLoader(path);
  expect(load()).toBeInstanceOf(WebAssembly.Module);
  expect(sha256(readFileSync(path))).toBe(readSums(program).get(program.file));
});

test('a patch applies only to the exact file and lines that it names', () => {
  const patch =
    'why\n--- a.c\n+++ a.c\n@@ -2,2 +2,3 @@\n two\n-three\n+3\n+3½\n@@ -5 +6 @@\n-five\n+5\n';
  const files = new Map([['a.c', 'one\ntwo\nthree\nfour\nfive\n']]);
  applyPatch(files, patch);
  expect(files.get('a.c')).toBe('one\ntwo\n3\n3½\nfour\n5\n');
  expect(() => applyPatch(files, patch)).toThrow('the patch does not match a.c:3');
  expect(() => applyPatch(new Map(), patch)).toThrow('cannot patch a.c: the file does not exist');
});

/** A .tar.gz with these files. */
function pack(files: Readonly<Record<string, string>>): Uint8Array {
  const blocks = Object.entries(files).flatMap(([path, text]) => {
    const header = Buffer.alloc(512);
    header.write(path);
    header.write(text.length.toString(8).padStart(11, '0'), 124);
    const content = Buffer.alloc(Math.ceil(text.length / 512) * 512);
    content.write(text);
    return [header, content];
  });
  return gzipSync(Buffer.concat([...blocks, Buffer.alloc(1024)]));
}

test('sources are read from any archive with matching files, by path or by URL', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-sources-'));
  const archive = pack({
    'any-7/README': 'x',
    'any-7/deps/lua/src/a.c': 'int a;',
    'any-7/src/a.c': '',
  });
  const wanted = new Map([['a.c', sha256('int a;')]]);
  const server = createServer((request, response) => {
    response.statusCode = request.url === '/redis.tar.gz' ? 200 : 404;
    response.end(archive);
  });
  try {
    writeFileSync(join(folder, 'redis.tar.gz'), archive);
    vi.stubEnv('HOLDFAST_REDIS_SOURCE', join(folder, 'redis.tar.gz'));
    expect(await findSources(wanted, folder)).toEqual(new Map([['a.c', 'int a;']]));
    await expect(findSources(new Map([['a.c', sha256('int b;')]]), folder)).rejects.toThrow(
      'deps/lua/src/a.c has the wrong checksum',
    );
    await expect(findSources(new Map([['b.c', '']]), folder)).rejects.toThrow(
      'deps/lua/src/b.c is missing',
    );
    vi.stubEnv('npm_config_noproxy', '127.0.0.1');
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const address = server.address();
    const port = typeof address === 'object' ? address?.port : 0;
    vi.stubEnv('HOLDFAST_REDIS_SOURCE', `http://127.0.0.1:${port}/redis.tar.gz`);
    expect(await findSources(wanted, folder)).toEqual(new Map([['a.c', 'int a;']]));
    vi.stubEnv('HOLDFAST_REDIS_SOURCE', `http://127.0.0.1:${port}/gone.tar.gz`);
    await expect(findSources(wanted, folder)).rejects.toThrow('the server returned status 404');
  } finally {
    server.close();
    rmSync(folder, { recursive: true });
  }
});
