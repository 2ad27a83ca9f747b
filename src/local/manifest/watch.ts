/**
 * Notices that manifests were saved. Their bytes are read again and again: unlike events of the file system that also
 * sees renames over a file, links that lead elsewhere, and folders that are shared with a container.
 *
 * Invariant: only what two looks in a row have found is judged, and once. A file that is being written is not.
 */
import { statSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { type ClusterDefinition, defineClusters } from '#local/definition.ts';
import { judgeManifests, ManifestError, type ManifestFile, readManifestFiles } from './manifest.ts';

export type Saved =
  | { readonly definitions: readonly ClusterDefinition[] }
  | { readonly problems: readonly string[] };

/** Standard input and pipes can be read only once. */
export function canWatch(paths: readonly string[]): boolean {
  return paths.every((path) => {
    const found = path === '-' ? undefined : statSync(path, { throwIfNoEntry: false });
    return found !== undefined && (found.isFile() || found.isDirectory());
  });
}

export class ManifestWatch {
  readonly #paths: readonly string[];
  #seen: readonly ManifestFile[] | null = null;
  #isJudged = false;
  #told: Saved;

  /** @param definitions what the files said when they were first read; they may have changed since */
  constructor(paths: readonly string[], definitions: readonly ClusterDefinition[]) {
    this.#paths = paths;
    this.#told = { definitions };
  }

  /** What they say now; null when that is no news. */
  look(): Saved | null {
    const files = readManifestFiles(this.#paths);
    if (!isDeepStrictEqual(files, this.#seen)) {
      this.#seen = files;
      this.#isJudged = false;
      return null;
    }
    if (this.#isJudged) return null;
    this.#isJudged = true;
    const saved = judge(files);
    if (isDeepStrictEqual(saved, this.#told)) return null;
    this.#told = saved;
    return saved;
  }
}

function judge(files: readonly ManifestFile[]): Saved {
  try {
    return { definitions: defineClusters(judgeManifests(files)) };
  } catch (error) {
    if (error instanceof ManifestError) return { problems: error.problems };
    throw error;
  }
}
