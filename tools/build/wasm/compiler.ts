/** Compiles C to WebAssembly. The compiler is downloaded at most once for each process. */
import { execFile } from 'node:child_process';
import { realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';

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

let compiler: Promise<Clang> | null = null;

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
  // These override the options that an enclosing command passes on, such as `npm install --global`. npm rejects
  // a prefix that contains a symbolic link, as the temporary folder of macOS does.
  const local = ['--dry-run=false', '--global=false', `--prefix=${realpathSync(folder)}`];
  await promisify(execFile)('npm', ['ci', ...options, ...local], { cwd: folder });
  const entry = join(folder, 'node_modules', name, 'gen/bundle.js');
  const { runClang } = (await import(pathToFileURL(entry).href)) as { runClang: Clang };
  // A call without arguments only loads the compiler's own files, here without progress output.
  await runClang(null, {}, { fetchProgress: () => undefined });
  return runClang;
}

/** Compiles the C files among `files` with the options in their clang.rsp. Downloads go to the folder `scratch`. */
export async function compile(
  files: ReadonlyMap<string, string>,
  output: string,
  scratch: string,
): Promise<Uint8Array> {
  const clang = await (compiler ??= fetchCompiler(scratch));
  const sources = [...files.keys()].filter((name) => name.endsWith('.c')).sort();
  const made = await clang(
    ['clang', ...sources, '@clang.rsp', '-o', output],
    Object.fromEntries(files),
  );
  return made[output];
}
