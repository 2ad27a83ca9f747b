/**
 * Builds the WebAssembly programs that are missing or outdated; run it with `node tools/build/wasm/main.ts`. The build
 * is reproducible: each program's SHA256SUMS lists the required checksums of the output and of every source file. A
 * copy is kept in the user's cache folder for other checkouts.
 *
 * After changing the sources of a program, use `--update lua` or `--update vectors` to compile it and rewrite its
 * SHA256SUMS. With `--optional`, a failure is reported but the exit code is 0.
 */
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { compile } from './compiler.ts';
import { sha256 } from './lua-sources.ts';
import {
  ownSources,
  pathOf,
  type Program,
  PROGRAMS,
  readSources,
  readSums,
  REDIS_PREFIX,
} from './programs.ts';

function hasSum(path: string, sum: string | undefined): boolean {
  return existsSync(path) && sha256(readFileSync(path)) === sum;
}

/** Writes a file atomically. */
function writeAtomically(path: string, bytes: Uint8Array): void {
  const temporary = `${path}.${process.pid}`;
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(temporary, bytes);
  renameSync(temporary, path);
}

function cached({ module }: Program, sum: string): string {
  const caches = process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache');
  return join(caches, 'holdfast', `${module}-${sum.slice(0, 16)}.wasm`);
}

async function update(program: Program, scratch: string): Promise<void> {
  const made = await compile(await readSources(program, scratch), program.file, scratch);
  writeAtomically(pathOf(program, program.file), made);
  writeAtomically(cached(program, sha256(made)), made);
  const own = [program.file, ...ownSources(program)];
  const theirs = [...readSums(program)].filter(([path]) => path.startsWith(REDIS_PREFIX));
  const lines = [
    ...own.map((path) => `${sha256(readFileSync(pathOf(program, path)))}  ${path}`),
    ...theirs.map(([path, sum]) => `${sum}  ${path}`),
  ];
  writeFileSync(pathOf(program, 'SHA256SUMS'), `${lines.join('\n')}\n`);
}

async function provide(program: Program, scratch: string): Promise<void> {
  const sum = readSums(program).get(program.file) ?? '';
  const target = pathOf(program, program.file);
  const copy = cached(program, sum);
  if (hasSum(target, sum)) {
    if (!existsSync(copy)) writeAtomically(copy, readFileSync(target));
    return;
  }
  if (hasSum(copy, sum)) {
    writeAtomically(target, readFileSync(copy));
    return;
  }
  process.stderr.write(
    `Compiling ${program.file}. This is needed only once and can take a minute.\n`,
  );
  const made = await compile(await readSources(program, scratch), program.file, scratch);
  if (sha256(made) !== sum) {
    throw new Error(
      `it does not match SHA256SUMS. If you changed its sources, run with --update ${program.module}.`,
    );
  }
  writeAtomically(target, made);
  writeAtomically(copy, made);
}

const { values } = parseArgs({
  options: { update: { type: 'string' }, optional: { type: 'boolean' } },
});
const folder = mkdtempSync(join(tmpdir(), 'holdfast-wasm-'));
for (const program of PROGRAMS) {
  try {
    await (values.update === program.module ? update : provide)(program, folder);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    process.stderr.write(
      `Could not build ${program.file}, so ${program.feature} are unavailable: ${reason}\n`,
    );
    if (!values.optional) process.exitCode = 1;
  }
}
rmSync(folder, { recursive: true, force: true });
