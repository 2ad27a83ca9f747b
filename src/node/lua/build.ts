/**
 * Builds lua.wasm if it is missing or outdated; run it with `node src/node/lua/build.ts`. It compiles Redis' Lua
 * interpreter and libraries to WebAssembly, together with Holdfast's glue code and patches in `shim/`. The build is
 * reproducible: SHA256SUMS lists the required checksums of the output and of every source file. A copy is kept in the
 * user's cache folder for other checkouts.
 *
 * After changing `shim/`, use `--update` to compile and rewrite SHA256SUMS. With `--optional`, a failure is reported
 * but the exit code is 0.
 */
import { execFile } from 'node:child_process';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { applyPatch } from './patch.ts';
import { findSources, sha256 } from './sources.ts';

const HERE = import.meta.dirname;
const SHIM = join(HERE, 'shim');
const SUMS = join(HERE, 'SHA256SUMS');
const PROGRAM = 'lua.wasm';

/** clang, itself compiled to WebAssembly. It is 105 MB, so it is downloaded for the build and then deleted. */
const COMPILER = {
  name: '@yowasp/clang',
  version: '22.0.0-git20542-10',
  integrity:
    'sha512-V31/z9GrJECKeACTDUyvg2llbEUiFi3bxtL5HSg7H/6sydSxdI/AoVAD9F5ozrfLjotWl0B9rghR87m+DUM/zg==',
} as const;

type Clang = (
  args: readonly string[] | null,
  files?: Record<string, string>,
  options?: { fetchProgress: () => void },
) => Promise<Record<string, Uint8Array>>;

/** Returns the checksums by path: lua.wasm, shim/…, and lua/… for the sources from Redis. */
function readSums(): Map<string, string> {
  const lines = readFileSync(SUMS, 'utf8').trimEnd().split('\n');
  return new Map(lines.map((line) => [line.slice(66), line.slice(0, 64)]));
}

function hasSum(path: string, sum: string | undefined): boolean {
  return existsSync(path) && sha256(readFileSync(path)) === sum;
}

async function fetchCompiler(folder: string): Promise<Clang> {
  const { name, version, integrity } = COMPILER;
  const dependencies = { [name]: version };
  const packages = { '': { dependencies }, [`node_modules/${name}`]: { version, integrity } };
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ dependencies }));
  writeFileSync(
    join(folder, 'package-lock.json'),
    JSON.stringify({ lockfileVersion: 3, requires: true, packages }),
  );
  const options = ['--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error'];
  await promisify(execFile)('npm', ['ci', ...options], { cwd: folder });
  const entry = join(folder, 'node_modules', name, 'gen/bundle.js');
  const { runClang } = (await import(pathToFileURL(entry).href)) as { runClang: Clang };
  // A call without arguments only loads the compiler's own files, here without progress output.
  await runClang(null, {}, { fetchProgress: () => undefined });
  return runClang;
}

async function compile(sums: ReadonlyMap<string, string>): Promise<Uint8Array> {
  const folder = mkdtempSync(join(tmpdir(), 'holdfast-lua-'));
  try {
    const wanted = [...sums].filter(([path]) => path.startsWith('lua/'));
    const names = new Map(wanted.map(([path, sum]) => [path.slice('lua/'.length), sum]));
    const files = await findSources(names, folder);
    for (const name of readdirSync(SHIM).sort()) {
      const text = readFileSync(join(SHIM, name), 'latin1');
      if (name.endsWith('.patch')) applyPatch(files, text);
      else files.set(name, text);
    }
    const clang = await fetchCompiler(folder);
    const sources = [...files.keys()].filter((name) => name.endsWith('.c')).sort();
    const made = await clang(
      ['clang', ...sources, '@clang.rsp', '-o', PROGRAM],
      Object.fromEntries(files),
    );
    return made[PROGRAM];
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Writes a file atomically. */
function writeAtomically(path: string, bytes: Uint8Array): void {
  const temporary = `${path}.${process.pid}`;
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(temporary, bytes);
  renameSync(temporary, path);
}

function cached(sum: string): string {
  const caches = process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache');
  return join(caches, 'holdfast', `lua-${sum.slice(0, 16)}.wasm`);
}

async function update(): Promise<void> {
  const old = readSums();
  const made = await compile(old);
  const own = readdirSync(SHIM).map((name) => `shim/${name}`);
  const theirs = [...old].filter(([path]) => path.startsWith('lua/'));
  const lines = [
    `${sha256(made)}  ${PROGRAM}`,
    ...own.sort().map((path) => `${sha256(readFileSync(join(HERE, path)))}  ${path}`),
    ...theirs.map(([path, sum]) => `${sum}  ${path}`),
  ];
  writeAtomically(join(HERE, PROGRAM), made);
  writeAtomically(cached(sha256(made)), made);
  writeFileSync(SUMS, `${lines.join('\n')}\n`);
}

async function provide(): Promise<void> {
  const sums = readSums();
  const sum = sums.get(PROGRAM) ?? '';
  const target = join(HERE, PROGRAM);
  if (hasSum(target, sum)) {
    if (!existsSync(cached(sum))) writeAtomically(cached(sum), readFileSync(target));
    return;
  }
  if (hasSum(cached(sum), sum)) {
    copyFileSync(cached(sum), target);
    return;
  }
  process.stderr.write('Compiling Lua. This is needed only once and takes about a minute.\n');
  const made = await compile(sums);
  if (sha256(made) !== sum) {
    throw new Error(
      `${PROGRAM} does not match SHA256SUMS. If you changed the shim, run with --update.`,
    );
  }
  writeAtomically(target, made);
  writeAtomically(cached(sum), made);
}

try {
  await (process.argv.includes('--update') ? update() : provide());
} catch (error) {
  const reason = error instanceof Error ? error.message : String(error);
  process.stderr.write(`Could not build ${PROGRAM}, so scripts are unavailable: ${reason}\n`);
  if (!process.argv.includes('--optional')) process.exitCode = 1;
}
