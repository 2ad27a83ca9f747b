/** Tests that `bin/holdfast` starts the CLI, and that it and `bin/setup` refuse a Node that is too old. */
import { execFileSync, spawnSync } from 'node:child_process';
import {
  chmodSync,
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import manifest from '../../package.json' with { type: 'json' };

const LAUNCHER = join(import.meta.dirname, '../../bin/holdfast');
let folder: string;

beforeEach(() => {
  folder = realpathSync(mkdtempSync(join(tmpdir(), 'holdfast launcher ')));
});

afterEach(() => {
  rmSync(folder, { recursive: true, force: true });
});

/**
 * Creates a fake Node that reports `version`. When it is asked to run a program, it prints its own path and its
 * arguments.
 */
function plantNode(path: string, version: string): string {
  const file = join(folder, path);
  mkdirSync(dirname(file), { recursive: true });
  const script = `#!/bin/sh\n[ "$1" != --version ] || { echo ${version}; exit; }\necho "$0" "$@"\n`;
  writeFileSync(file, script);
  chmodSync(file, 0o755);
  return file;
}

function plantPackage(path: string): string {
  const file = join(folder, path, 'bin/holdfast');
  mkdirSync(dirname(file), { recursive: true });
  copyFileSync(LAUNCHER, file);
  return file;
}

/** Runs the launcher with only a few shell tools and `programs/`, which may contain a Node, on PATH. */
function run(launcher: string): { readonly stdout: string; readonly stderr: string } {
  const tools = join(folder, 'tools');
  mkdirSync(tools);
  for (const tool of ['sh', 'dirname', 'readlink']) {
    const found = execFileSync('sh', ['-c', `command -v ${tool}`], { encoding: 'utf8' }).trim();
    symlinkSync(found, join(tools, tool));
  }
  const env = { PATH: `${join(folder, 'programs')}:${tools}`, HOME: folder };
  return spawnSync(launcher, ['local', 'a b.yaml'], { env, encoding: 'utf8' });
}

const INSTALLED = 'project/node_modules/holdfast';

test.each([`v${manifest.engines.node.replace('>=', '')}`, 'v100.1.0'])(
  'the launcher uses Node %s from PATH',
  (version) => {
    const launcher = plantPackage(INSTALLED);
    plantNode('programs/node', version);
    const main = join(folder, INSTALLED, 'dist/cli/main.js');
    expect(run(launcher).stdout).toBe(`${folder}/programs/node ${main} local a b.yaml\n`);
  },
);

test('when invoked as kubectl-holdfast, the launcher sets HOLDFAST_CALLED', () => {
  const launcher = plantPackage(INSTALLED);
  const file = plantNode('programs/node', 'v26.0.0');
  writeFileSync(file, `${readFileSync(file, 'utf8')}echo "$HOLDFAST_CALLED"\n`);
  const plugin = join(folder, 'programs/kubectl-holdfast');
  symlinkSync(launcher, plugin);
  expect(run(plugin).stdout).toMatch(/ local a b\.yaml\nkubectl holdfast\n$/);
});

test.each(
  ['holdfast', 'setup'].flatMap((script) =>
    ['none', 'v8.17.0', 'v18.20.8', 'v25.9.0'].map((version) => [script, version]),
  ),
)('bin/%s prints one error and does nothing else if the Node on PATH is %s', (script, version) => {
  const file = plantPackage('checkout');
  copyFileSync(join(LAUNCHER, '..', script), file);
  chmodSync(file, 0o755);
  if (version !== 'none') plantNode('programs/node', version);
  expect(run(file)).toMatchObject({
    status: 1,
    stdout: '',
    stderr: `Holdfast needs Node 26 or newer on PATH (found: ${version}). Install it from https://nodejs.org.\n`,
  });
});
