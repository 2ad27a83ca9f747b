/** Provides a temporary folder for a replayed backup inside the data folder, because /tmp may be too small. */
import { randomUUID } from 'node:crypto';
import { mkdirSync, rmSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { Access } from '#protocol/backup/task.ts';
import { removeIfEmpty, sharedFiles } from '#local/files.ts';

export class ScratchFolder {
  readonly path: string;
  /** The outermost folder that did not exist before; null while nothing is created. */
  #created: string | null = null;

  constructor(directory: string) {
    this.path = resolve(sharedFiles(directory).jobs, randomUUID());
  }

  /** Creates the folder, and returns it as a backup location with the encryption of `source`. */
  open(source: Access): Access {
    if (this.#created === null) {
      this.#created = mkdirSync(this.path, { recursive: true }) ?? this.path;
      process.once('exit', this.remove);
    }
    return { ...source, store: { kind: 'folder', path: this.path } };
  }

  /** Deletes the folder, and the empty parents that were created for it. It also runs when the process exits. */
  readonly remove = (): void => {
    const created = this.#created;
    if (created === null) return;
    this.#created = null;
    process.off('exit', this.remove);
    rmSync(this.path, { recursive: true, force: true });
    for (let path = dirname(this.path); path.startsWith(created); path = dirname(path)) {
      removeIfEmpty(path);
    }
  };
}
