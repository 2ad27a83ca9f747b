/** Checks the GitHub workflows without running them. */
import { spawnSync } from 'node:child_process';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import manifest from '../../package.json' with { type: 'json' };
import { ROOT } from '../../tools/release/run.ts';

const ACTIONLINT = join(ROOT, 'node_modules/.servers/actionlint/bin/actionlint');
const WORKFLOWS = globSync(join(ROOT, '.github/workflows/*.yaml'));

test.skipIf(!existsSync(ACTIONLINT))('actionlint accepts the workflows', () => {
  const { status, stdout } = spawnSync(ACTIONLINT, WORKFLOWS, { cwd: ROOT, encoding: 'utf8' });
  expect({ status, stdout }).toEqual({ status: 0, stdout: '' });
});

test('the workflows run every test tier and the release through the scripts of the package', () => {
  const text = WORKFLOWS.map((path) => readFileSync(path, 'utf8')).join('\n');
  const scripts = [...text.matchAll(/npm (?:run )?([\w:]+)/g)].map(([, name]) => name);
  expect(scripts.toSorted()).toEqual(['e2e', 'release', 'test', 'test:system']);
  expect(Object.keys(manifest.scripts)).toEqual(expect.arrayContaining(scripts));
});
