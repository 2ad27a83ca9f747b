/**
 * Builds the WebAssembly programs that are missing or outdated; run it with `node tools/build/wasm/main.ts`. The build
 * is reproducible: each program's SHA256SUMS lists the required checksums of the output and of every source file. A
 * copy is kept in the user's cache folder for other checkouts.
 *
 * After changing the sources of a program, use `--update lua` or `--update vectors` to compile it and rewrite its
 * SHA256SUMS. With `--optional`, a failure is reported but the exit code is 0. The failed build is then not repeated
 * until its settings change or `npm run setup` deletes the record, because a download can take long to fail.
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
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { compile } from './compiler.ts';
import { proxyVariables } from './download.ts';
import { sha256 } from './lua-sources.ts';
import {
  cachedPath,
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

async function update(program: Program, scratch: string): Promise<void> {
  const made = await compile(await readSources(program, scratch), program.file, scratch);
  writeAtomically(pathOf(program, program.file), made);
  writeAtomically(cachedPath(program, sha256(made)), made);
  const own = [program.file, ...ownSources(program)];
  const theirs = [...readSums(program)].filter(([path]) => path.startsWith(REDIS_PREFIX));
  const lines = [
    ...own.map((path) => `${sha256(readFileSync(pathOf(program, path)))}  ${path}`),
    ...theirs.map(([path, sum]) => `${sum}  ${path}`),
  ];
  writeFileSync(pathOf(program, 'SHA256SUMS'), `${lines.join('\n')}\n`);
}

/** Runs `build`, unless it has already failed with the same checksums and download settings. */
async function unlessFailedBefore(program: Program, build: () => Promise<void>): Promise<void> {
  const record = join(import.meta.dirname, '../../../.cache', `${program.file}.failed`);
  const source = process.env['HOLDFAST_REDIS_SOURCE'];
  const settings = sha256(JSON.stringify([[...readSums(program)], source, proxyVariables()]));
  if (existsSync(record) && readFileSync(record, 'utf8') === settings) {
    throw new Error('an earlier attempt failed. Run `npm run setup` to try again.');
  }
  try {
    await build();
  } catch (error) {
    writeAtomically(record, Buffer.from(settings));
    throw error;
  }
}

async function provide(program: Program, scratch: string, isOptional: boolean): Promise<void> {
  const sum = readSums(program).get(program.file) ?? '';
  const target = pathOf(program, program.file);
  const copy = cachedPath(program, sum);
  if (hasSum(target, sum)) {
    if (!existsSync(copy)) writeAtomically(copy, readFileSync(target));
    return;
  }
  if (hasSum(copy, sum)) {
    writeAtomically(target, readFileSync(copy));
    return;
  }
  const build = async (): Promise<void> => {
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
  };
  await (isOptional ? unlessFailedBefore(program, build) : build());
}

const { values } = parseArgs({
  options: { update: { type: 'string' }, optional: { type: 'boolean' } },
});
const folder = mkdtempSync(join(tmpdir(), 'holdfast-wasm-'));
for (const program of PROGRAMS) {
  try {
    if (values.update === program.module) await update(program, folder);
    else await provide(program, folder, values.optional === true);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    process.stderr.write(
      `Could not build ${program.file}, so ${program.feature} are unavailable: ${reason}\n`,
    );
    if (!values.optional) process.exitCode = 1;
  }
}
rmSync(folder, { recursive: true, force: true });
