/** Builds the member program of another commit, for `--against`, and adds its servers to a comparison. */
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import type { Ratio } from '#bench/load/comparison.ts';
import type { HoldfastOptions } from './holdfast.ts';

const ROOT = join(import.meta.dirname, '../..');
const WASM_PROGRAMS = ['lua/lua.wasm', 'vectors/vectors.wasm'];

export interface Baseline {
  /** The abbreviated commit hash. */
  readonly commit: string;
  readonly memberProgram: string;
}

/** Returns the abbreviated hash of a Git revision, or null if it names no commit. */
export function commitOf(revision: string): string | null {
  try {
    const name = `${revision}^{commit}`;
    const args = ['rev-parse', '--quiet', '--verify', '--short', '--end-of-options', name];
    return execFileSync('git', args, { cwd: ROOT, encoding: 'utf8' }).trim();
  } catch {
    return null;
  }
}

/**
 * Builds `commit` in `folder`, with this checkout's Node and packages.
 *
 * @param runsScripts false saves a minute on a new machine. The member then gets this checkout's Lua interpreter, and
 * may exit at its first script.
 */
export function buildBaseline(
  commit: string,
  folder: string,
  { runsScripts = true }: { readonly runsScripts?: boolean } = {},
): Baseline {
  mkdirSync(folder, { recursive: true });
  const archive = join(folder, 'source.tar');
  execFileSync('git', ['archive', '--output', archive, commit], { cwd: ROOT });
  execFileSync('tar', ['-xf', archive], { cwd: folder });
  symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
  // Earlier commits have these modules in the member's folder.
  const home = existsSync(join(folder, 'src/engine')) ? 'src/engine' : 'src/node';
  for (const path of WASM_PROGRAMS)
    cpSync(join(ROOT, 'src/engine', path), join(folder, home, path));
  // The commit's own build replaces the copies whose checksums differ from those that it requires.
  const wasmBuild = join(folder, 'tools/build/wasm/main.ts');
  if (runsScripts && existsSync(wasmBuild)) execFileSync(process.execPath, [wasmBuild]);
  const nativeBuild = join(folder, 'tools/build/native/main.ts');
  if (existsSync(nativeBuild)) execFileSync(process.execPath, [nativeBuild]);
  const bundler = join(ROOT, 'node_modules/.bin/rolldown');
  execFileSync(bundler, ['--config', '--logLevel', 'warn'], { cwd: folder });
  return { commit, memberProgram: join(folder, 'dist/node/main.js') };
}

/**
 * Returns each configuration, followed by two copies for the baseline if there is one. The second copy is the control:
 * its ratio to the first shows the noise of the run.
 */
export function withBaseline(
  configurations: readonly HoldfastOptions[],
  baseline: Baseline | null,
): readonly HoldfastOptions[] {
  if (baseline === null) return configurations;
  const { memberProgram } = baseline;
  return configurations.flatMap((options) => [
    options,
    { ...options, title: titleAt(options.title, baseline), memberProgram },
    { ...options, title: controlOf(options.title, baseline), memberProgram },
  ]);
}

/** Returns the columns that divide each configuration by its baseline. */
export function baselineRatios(
  configurations: readonly HoldfastOptions[],
  baseline: Baseline | null,
): Ratio[] {
  if (baseline === null) return [];
  return configurations.flatMap(({ title }) => {
    const theirs = titleAt(title, baseline);
    return [
      { heading: `${title} ÷ ${baseline.commit}`, ours: title, theirs },
      { heading: 'control', ours: controlOf(title, baseline), theirs },
    ];
  });
}

function controlOf(title: string, { commit }: Baseline): string {
  return `${title} (${commit}, control)`;
}

export function titleAt(title: string, { commit }: Baseline): string {
  return `${title} (${commit})`;
}
