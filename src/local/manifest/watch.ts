/**
 * Detects changes to manifest files by polling their content. Unlike file system events, polling also detects renames
 * over a file, retargeted links, and changes in folders that are shared with a container.
 *
 * Invariant: content is reported only after two consecutive polls return it, and only once. A file that is still being
 * written is therefore ignored.
 */
import { statSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { type ManifestFile, readManifestFiles } from './manifest.ts';

/** The polling interval. A file must stay unchanged for this long before it is applied. */
export const WATCH_MS = 500;

/** Standard input and pipes can be read only once. */
export function canWatch(paths: readonly string[]): boolean {
  return paths.every((path) => {
    const found = path === '-' ? undefined : statSync(path, { throwIfNoEntry: false });
    return found !== undefined && (found.isFile() || found.isDirectory());
  });
}

/** Reports the content of manifest files each time that it has changed and settled. */
export class FileWatch {
  readonly #paths: readonly string[];
  #seen: readonly ManifestFile[] | null = null;
  #isReported = false;

  constructor(paths: readonly string[]) {
    this.#paths = paths;
  }

  /** Returns null if there is nothing new. */
  poll(): readonly ManifestFile[] | null {
    const files = readManifestFiles(this.#paths);
    if (!isDeepStrictEqual(files, this.#seen)) {
      this.#seen = files;
      this.#isReported = false;
      return null;
    }
    if (this.#isReported) return null;
    this.#isReported = true;
    return files;
  }
}
