/** Tests `npm run krew` with a one-line stub program. Building and packing the real program would take a minute. */
import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { cpSync, mkdirSync, mkdtempSync, readFileSync } from 'node:fs';
import { rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';

test('the krew manifest matches the archive, and the program detects which link invoked it', () => {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-krew-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const at = (path: string): string => join(folder, path);
  const env = { ...process.env, XDG_CACHE_HOME: at('cache') };
  const run = (program: string, ...args: string[]): string =>
    execFileSync(program, args, { cwd: folder, env, encoding: 'utf8' });
  for (const path of ['bin', 'LICENSE']) {
    cpSync(join(import.meta.dirname, '../..', path), at(path), { recursive: true });
  }
  mkdirSync(at('dist/cli'), { recursive: true });
  const program = 'console.log(process.env.HOLDFAST_CALLED ?? process.argv[2])';
  writeFileSync(at('dist/cli/main.js'), program);
  writeFileSync(at('package.json'), '{"name": "holdfast", "version": "1.2.3"}');
  writeFileSync(at('package-lock.json'), '{"lockfileVersion": 3, "packages": {"": {}}}');

  expect(run('sh', 'bin/krew')).toMatch(/^kubectl krew install --manifest=.* --archive=/);
  const archive = at('.cache/krew/holdfast.tar.gz');
  const platform = { sha256: hash('sha256', readFileSync(archive)), bin: 'bin/holdfast' };
  expect(parse(readFileSync(at('.cache/krew/holdfast.yaml'), 'utf8'))).toMatchObject({
    metadata: { name: 'holdfast' },
    spec: { version: 'v1.2.3', platforms: [platform] },
  });

  mkdirSync(at('store'));
  run('tar', '-xzf', archive, '-C', 'store');
  expect(readFileSync(at('store/LICENSE'), 'utf8')).toContain('Apache');
  symlinkSync(at(`store/${platform.bin}`), at('kubectl-holdfast'));
  symlinkSync('kubectl-holdfast', at('kubectl_complete-holdfast'));
  expect(run(at('kubectl-holdfast'))).toBe('kubectl holdfast\n');
  expect(run(at('kubectl_complete-holdfast'))).toBe('__complete\n');
}, 120_000);
