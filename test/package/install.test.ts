/**
 * Installs and runs the npm package with the oldest supported Node. Takes minutes and 2 GB of disk, because npm installs
 * the build dependencies when it installs from a Git repository.
 */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { choosePorts } from '#local/ports.ts';
import manifest from '../../package.json' with { type: 'json' };
import { lineOf, withReal } from '../docs/excerpts.ts';
import { Machine } from './machine.ts';

const MINUTES = 60_000;

/** The fields of the `npm pack --json` output that the tests use. */
interface Packed {
  readonly filename: string;
  readonly files: readonly { readonly path: string }[];
}

let machine: Machine;
let packed: Packed;

beforeAll(async () => {
  machine = new Machine();
  await machine.prepare();
  await machine.cacheWasm();
  machine.env['npm_config_prefer_offline'] = 'true';
  // As in a fresh clone, nothing is installed yet.
  const output = await machine.run(machine.repository, 'npm pack --json --pack-destination ..');
  [packed] = JSON.parse(output.slice(output.indexOf('[\n'))) as [Packed];
}, 15 * MINUTES);

afterAll(() => machine.remove(), 5 * MINUTES);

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
  const { folder, repository } = machine;
  const project = join(folder, 'my project');
  await machine.run(folder, "mkdir 'my project'");
  const paste = (line: string): Promise<string> => machine.run(project, line);
  const installed = join(project, 'node_modules/holdfast');
  await paste(`npm install ../${packed.filename}`);
  const before = readdirSync(installed, { recursive: true });
  const [{ client: port }] = await choosePorts(['data', 'data', 'log'], 0);
  const local = lineOf('docs/how-to/local-mode.md', 'npx holdfast local');
  const output = await paste(`${local} --once --base-port ${port}`);
  expect(output).toContain('quickstart: ready after');
  expect(output).toContain(`127.0.0.1:${port}`);
  expect(existsSync(join(project, '.data/quickstart'))).toBe(true);
  // The package must not write to its own folder, which another user may own.
  expect(readdirSync(installed, { recursive: true })).toEqual(before);

  const packages = await paste('npm ls --all --long --parseable');
  expect(
    packages.match(/:(?:request|jsonpath-plus|@kubernetes\/client-node)@\d+/g)?.sort(),
  ).toEqual([':@kubernetes/client-node@2']);

  // The other programs load too.
  expect(await paste(`node '${installed}/dist/operator/main.js' --version`)).toContain(
    manifest.version,
  );
  expect(await paste(`node '${installed}/dist/backup/main.js' 2>&1 || true`)).toMatch(
    /^missing argument/,
  );

  const install = lineOf('docs/how-to/local-mode.md', 'npm install git+');
  await paste(withReal(install, { '/path/to/holdfast': repository }));
  const tour = lineOf('docs/how-to/local-mode.md', 'npx holdfast quickstart');
  expect(await paste(`${tour} --once`)).toContain('still there');
});
