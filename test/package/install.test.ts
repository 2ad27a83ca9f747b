/**
 * Installs and runs the npm package as a user would, with this machine's Node or the Node that the package depends on.
 * Takes minutes and 1 GB of disk, because npm installs the build dependencies when it installs from a Git repository.
 */
import { execFile, execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { choosePorts } from '#local/ports.ts';
import manifest from '../../package.json' with { type: 'json' };
import { lineOf, withReal } from '../docs/excerpts.ts';

const ROOT = join(import.meta.dirname, '../..');
const MINUTES = 60_000;

/** The fields of the `npm pack --json` output that the tests use. */
interface Packed {
  readonly filename: string;
  readonly files: readonly { readonly path: string }[];
}

let folder: string;
/** A Git repository with the files of this checkout, including uncommitted changes. */
let repository: string;
let packed: Packed;

/** Returns the environment of a new user's shell, without this repository's programs and settings. */
function environment(): NodeJS.ProcessEnv {
  const ours = /^(?:npm_(?!config_)|NODE_|VITEST)/;
  const kept = Object.entries(process.env).filter(([name]) => !ours.test(name));
  const paths = (process.env['PATH'] ?? '').split(delimiter);
  return {
    ...Object.fromEntries(kept),
    PATH: paths.filter((path) => !path.includes('node_modules')).join(delimiter),
    XDG_CACHE_HOME: join(folder, 'cache'),
    npm_config_prefer_offline: 'true',
  };
}

async function run(cwd: string, program: string, ...args: string[]): Promise<string> {
  const options = { cwd, env: environment(), maxBuffer: 2 ** 26 };
  const { stdout } = await promisify(execFile)(program, args, options);
  return stdout;
}

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'holdfast-package-'));
  repository = join(folder, 'repository');
  const list = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  const files = execFileSync('git', list, { cwd: ROOT, encoding: 'utf8' }).split('\0');
  for (const file of files) {
    // A file may be deleted but not yet committed.
    if (file !== '' && existsSync(join(ROOT, file))) {
      cpSync(join(ROOT, file), join(repository, file));
    }
  }
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@localhost'];
  await run(repository, 'git', 'init', '--quiet');
  await run(repository, 'git', 'add', '--all');
  await run(repository, 'git', ...author, 'commit', '--quiet', '--message', 'as it is');
  // Compile the interpreter only once. This leaves a copy in the cache folder.
  await run(ROOT, join(ROOT, 'node_modules/.bin/node'), 'tools/build/wasm/main.ts');
  // As in a fresh clone, nothing is installed yet.
  const output = await run(repository, 'npm', 'pack', '--json', '--pack-destination', folder);
  [packed] = JSON.parse(output.slice(output.indexOf('[\n'))) as [Packed];
}, 15 * MINUTES);

afterAll(async () => {
  await rm(folder, { recursive: true, force: true });
}, 5 * MINUTES);

test('the package contains the files that users need, and no tests', () => {
  const tops = new Set(packed.files.map(({ path }) => path.split('/')[0]));
  expect([...tops].sort()).toEqual(
    ['LICENSE', 'README.md', 'bin', 'crds', 'dist', 'docs', 'examples', 'package.json'].sort(),
  );
  expect(packed.files.map(({ path }) => path)).toContain('dist/console/static/index.html');
  // Manual pages may be about tests or benchmarks.
  const files = packed.files.filter(({ path }) => !/^docs\/.*\.md$/.test(path));
  expect(files.filter(({ path }) => /test|bench/i.test(path))).toEqual([]);
});

test('the package runs a cluster from a project folder, installed from a tarball or a Git repository', {
  timeout: 20 * MINUTES,
}, async () => {
  const project = join(folder, 'my project');
  mkdirSync(project);
  const installed = join(project, 'node_modules/holdfast');
  await run(project, 'npm', 'install', join(folder, packed.filename));
  const before = readdirSync(installed, { recursive: true });
  const [{ client: port }] = await choosePorts(['data', 'data', 'log'], 0);
  const paste = (line: string): Promise<string> => run(project, 'sh', '-c', line);
  const local = lineOf('docs/how-to/local-mode.md', 'npx holdfast local');
  const output = await paste(`${local} --once --base-port ${port}`);
  expect(output).toContain('quickstart: ready after');
  expect(output).toContain(`127.0.0.1:${port}`);
  expect(existsSync(join(project, '.data/quickstart'))).toBe(true);
  // The package must not write to its own folder, which another user may own.
  expect(readdirSync(installed, { recursive: true })).toEqual(before);

  const packages = await run(project, 'npm', 'ls', '--all', '--long', '--parseable');
  expect(
    packages.match(/:(?:request|jsonpath-plus|@kubernetes\/client-node)@\d+/g)?.sort(),
  ).toEqual([':@kubernetes/client-node@2', ':jsonpath-plus@10']);

  // Every program loads, and the tour passes, on the oldest Node that the package declares.
  const oldest = join(folder, 'oldest');
  const version = manifest.engines.node.replace('>=', '');
  await run(folder, 'npm', 'install', '--prefix', oldest, `node-linux-${process.arch}@${version}`);
  const withOldest = (line: string): Promise<string> =>
    paste(`PATH='${oldest}/node_modules/.bin':$PATH; ${line}`);
  expect(await withOldest('node --version')).toBe(`v${version}\n`);
  expect(await withOldest(`node '${installed}/dist/operator/main.js' --version`)).toContain(
    manifest.version,
  );
  expect(await withOldest(`node '${installed}/dist/backup/main.js' 2>&1 || true`)).toMatch(
    /^missing argument/,
  );
  expect(await withOldest(`'${installed}/bin/holdfast' quickstart --once`)).toContain(
    'still there',
  );

  const install = lineOf('docs/how-to/local-mode.md', 'npm install git+');
  await paste(withReal(install, { '/path/to/holdfast': repository }));
  const tour = lineOf('docs/how-to/local-mode.md', 'npx holdfast quickstart');
  expect(await paste(`${tour} --once`)).toContain('still there');
});
