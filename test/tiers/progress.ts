/**
 * Stores the result of each finished part of the full run, so that an interrupted run resumes. A result counts only for
 * the sources that produced it.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { PartResult } from './results.ts';

export function digestOf(root: string, files: readonly string[]): string {
  const hash = createHash('sha256');
  for (const file of files) hash.update(`${file}\0`).update(readFileSync(join(root, file)));
  return hash.digest('hex');
}

export class Progress {
  readonly #folder: string;
  readonly #sources: string;

  /** @param sources the digest of the current sources */
  constructor(folder: string, sources: string) {
    this.#folder = folder;
    this.#sources = sources;
  }

  /** Returns the parts that have already passed. If all have, it forgets them, so that a new run begins. */
  resume(names: readonly string[]): PartResult[] {
    const passed = names.flatMap((name) => this.#passed(name) ?? []);
    if (passed.length < names.length) return passed;
    for (const name of names) rmSync(this.#pathOf(name));
    return [];
  }

  record(result: PartResult): void {
    const path = this.#pathOf(result.name);
    mkdirSync(this.#folder, { recursive: true });
    writeFileSync(`${path}.new`, JSON.stringify({ sources: this.#sources, result }));
    renameSync(`${path}.new`, path);
  }

  #passed(name: string): PartResult | null {
    const path = this.#pathOf(name);
    if (!existsSync(path)) return null;
    const { sources, result } = JSON.parse(readFileSync(path, 'utf8')) as {
      readonly sources: string;
      readonly result: PartResult;
    };
    return sources === this.#sources && result.failures.length === 0 ? result : null;
  }

  #pathOf(name: string): string {
    return join(this.#folder, `${name}.json`);
  }
}
