/**
 * Stores the result of each finished part of the full run, so that an interrupted run resumes. A result counts only for
 * the inputs that produced it.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { PartResult } from './results.ts';

/** @param settings the definition of the part, including its seed */
export function digestOf(root: string, files: readonly string[], settings: object = {}): string {
  const hash = createHash('sha256').update(JSON.stringify(settings));
  for (const file of files) hash.update(`${file}\0`).update(readFileSync(join(root, file)));
  return hash.digest('hex');
}

export class Progress {
  readonly #folder: string;
  readonly #inputs: ReadonlyMap<string, string>;

  /** @param inputs the digest of each part's inputs at the start of the run, by name */
  constructor(folder: string, inputs: ReadonlyMap<string, string>) {
    this.#folder = folder;
    this.#inputs = inputs;
  }

  /** Returns the parts that have already passed. */
  resume(): PartResult[] {
    return [...this.#inputs.keys()].flatMap((name) => this.#passed(name) ?? []);
  }

  record(result: PartResult): void {
    const path = this.#pathOf(result.name);
    mkdirSync(this.#folder, { recursive: true });
    writeFileSync(`${path}.new`, JSON.stringify({ inputs: this.#inputs.get(result.name), result }));
    renameSync(`${path}.new`, path);
  }

  #passed(name: string): PartResult | null {
    const path = this.#pathOf(name);
    if (!existsSync(path)) return null;
    const { inputs, result } = JSON.parse(readFileSync(path, 'utf8')) as {
      readonly inputs: string;
      readonly result: PartResult;
    };
    return inputs === this.#inputs.get(name) && result.failures.length === 0 ? result : null;
  }

  #pathOf(name: string): string {
    return join(this.#folder, `${name}.json`);
  }
}
