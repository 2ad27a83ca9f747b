/** Lists the WebAssembly programs, and reads their sources and checksums. */
import { readdirSync, readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { basename, join } from 'node:path';
import { findSources } from './lua-sources.ts';
import { applyPatch } from './patch.ts';

export interface Program {
  /** The module in src/engine that has the program and its SHA256SUMS. */
  readonly module: string;
  readonly file: string;
  /** The module's subfolder with Holdfast's own sources and patches. */
  readonly sources: string;
  /** The feature that needs the program, for messages. */
  readonly feature: string;
}

export const PROGRAMS: readonly Program[] = [
  { module: 'lua', file: 'lua.wasm', sources: 'shim', feature: 'scripts' },
  { module: 'vectors', file: 'vectors.wasm', sources: 'kernel', feature: 'vector indexes' },
];

/** In SHA256SUMS, the prefix of the sources that come from Redis. */
export const REDIS_PREFIX = 'lua/';

export function pathOf(program: Program, path: string): string {
  return join(import.meta.dirname, '../../../src/engine', program.module, path);
}

/** Returns the path of the copy that all checkouts of a user share. */
export function cachedPath(
  { module }: Program,
  sum: string,
  caches: string = process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'),
): string {
  return join(caches, 'holdfast', `${module}-${sum.slice(0, 16)}.wasm`);
}

/** Returns the pinned checksums by path. */
export function readSums(program: Program): Map<string, string> {
  const lines = readFileSync(pathOf(program, 'SHA256SUMS'), 'utf8').trimEnd().split('\n');
  return new Map(lines.map((line) => [line.slice(66), line.slice(0, 64)]));
}

/** Returns the paths of Holdfast's own sources, relative to the module. */
export function ownSources(program: Program): string[] {
  return readdirSync(pathOf(program, program.sources))
    .sort()
    .map((name) => `${program.sources}/${name}`);
}

/** Returns the text of all patched sources by file name. Downloads go to the folder `scratch`. */
export async function readSources(program: Program, scratch: string): Promise<Map<string, string>> {
  const wanted = [...readSums(program)].filter(([path]) => path.startsWith(REDIS_PREFIX));
  const sums = new Map(wanted.map(([path, sum]) => [basename(path), sum]));
  const files = sums.size > 0 ? await findSources(sums, scratch) : new Map<string, string>();
  for (const path of ownSources(program)) {
    const text = readFileSync(pathOf(program, path), 'latin1');
    if (path.endsWith('.patch')) applyPatch(files, text);
    else files.set(basename(path), text);
  }
  return files;
}
