/** Compiles the native I/O module with the system's C compiler, for the Node that runs this program. */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';

const ROOT = join(import.meta.dirname, '../../..');
export const SOURCE_FOLDER = join(ROOT, 'src/node/io/native/c');
export const MODULE_PATH = join(ROOT, 'src/node/io/native/io.node');

/** A newer compiler may find more to warn about, so only tests make these errors. */
export const WARNINGS = [
  '-Wall',
  '-Wextra',
  '-Wconversion',
  '-Wshadow',
  '-Wformat=2',
  '-Wundef',
  '-Wvla',
];
/** With `nodelete`, the code stays mapped when a thread that loaded it ends. */
const LIBRARY = ['-shared', '-fPIC', '-fvisibility=hidden', '-Wl,-z,relro,-z,nodelete'];
const RELEASE = ['-O2', '-U_FORTIFY_SOURCE', '-D_FORTIFY_SOURCE=2', '-fstack-protector-strong'];

const COMPILER = process.env['CC'] ?? 'cc';

export function hasCompiler(): boolean {
  return spawnSync(COMPILER, ['--version']).error === undefined;
}

export function sourceFiles(): string[] {
  const names = readdirSync(SOURCE_FOLDER).filter((name) => name.endsWith('.c'));
  return names.map((name) => join(SOURCE_FOLDER, name));
}

/** The options that a compiler or a linter needs to read the sources. Throws if Node's headers are missing. */
export function languageOptions(): string[] {
  // Node's own builds have the headers beside the program. Some distributions put them into a separate package.
  const headers = join(process.execPath, '../../include/node');
  if (!existsSync(join(headers, 'node_api.h')))
    throw new Error(`Node's headers are not in ${headers}; install Node's development package`);
  // C23, by the name that Debian 12's GCC, which builds the image, also accepts.
  return ['-std=gnu2x', '-D_GNU_SOURCE', '-isystem', headers];
}

/** Writes `output` atomically. Throws with the compiler's messages. */
export function compile(output: string, options: readonly string[] = RELEASE): void {
  const temporary = `${output}.${process.pid}`;
  const words = [...languageOptions(), ...WARNINGS, ...LIBRARY, ...options, ...sourceFiles()];
  try {
    execFileSync(COMPILER, [...words, '-o', temporary], { stdio: 'pipe' });
  } catch (error) {
    const { code, stderr } = error as NodeJS.ErrnoException & { stderr?: Buffer };
    const reason =
      code === 'ENOENT' ? `there is no C compiler (${COMPILER})` : String(stderr).trim();
    throw new Error(reason, { cause: error });
  }
  renameSync(temporary, output);
}
