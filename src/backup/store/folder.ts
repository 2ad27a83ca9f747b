/**
 * Stores backups in a folder on a volume or a local disk. Each object is a file of the same name, written under a
 * hidden temporary name first.
 *
 * Invariant: the folder may hold unrelated files. The store deletes only regular files that the caller names, and its
 * own temporary files in the folder of the cluster that it writes for.
 */
import { randomBytes } from 'node:crypto';
import { link, lstat, mkdir, open, opendir, rename, stat, unlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { FOLDER_MODE, readFrom, writeWhole } from './bulk-file.ts';
import {
  checkName,
  isObjectName,
  type ObjectSize,
  type Store,
  StoreError,
  type StoreErrorCode,
  type StoredObject,
} from './store.ts';

const ENTRIES_PER_READ = 1024;
/** Longer than writing one object can take. */
const ABANDONED_MS = 2 * 86_400_000;

const CODES: Readonly<Record<string, StoreErrorCode>> = {
  EEXIST: 'Exists',
  ENOENT: 'Missing',
  ENOSPC: 'Full',
  EDQUOT: 'Full',
  EFBIG: 'Full',
  EACCES: 'Denied',
  EPERM: 'Denied',
  EROFS: 'Denied',
  ENOTDIR: 'NoPlace',
  ETIMEDOUT: 'Unreachable',
  ESTALE: 'Unreachable',
};
/** Error codes of file systems that do not support hard links. */
const NO_LINKS = new Set(['EPERM', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS', 'EMLINK']);

const TEMPORARY = /\/\.holdfast-[0-9a-f]{16}\.tmp$/;
/** Older versions used a less distinctive name, which counts as ours only in a folder of parts. */
const OLD_TEMPORARY = /^[^/]+\/[^/]+\/[^/]+\/[0-9a-f]{12}\/\.[0-9a-f]{16}$/;
/** Belongs to the file system, and only root can read it. */
const LOST_AND_FOUND = 'lost+found';

export class FolderStore implements Store {
  readonly location: string;
  readonly keyId = '';
  readonly #swept = new Set<string>();

  /** @param path is created if it does not exist. */
  constructor(path: string) {
    this.location = path;
  }

  async create(name: string, size: ObjectSize, content: AsyncIterable<Uint8Array>): Promise<void> {
    const path = this.#pathOf(name);
    const folder = dirname(path);
    const temporary = join(folder, `.holdfast-${randomBytes(8).toString('hex')}.tmp`);
    try {
      await mkdir(folder, { recursive: true, mode: FOLDER_MODE });
      try {
        await writeWhole(temporary, size, content);
        await giveName(temporary, path);
      } finally {
        await unlink(temporary).catch(() => undefined);
      }
      await syncFolder(folder);
    } catch (error) {
      throw this.#describe(error, `write ${name}`);
    }
    // The object is durable, so a failed cleanup must not fail the write.
    await this.#sweep(name).catch(() => undefined);
  }

  async *read(name: string, from = 0): AsyncIterable<Uint8Array> {
    try {
      yield* readFrom(this.#pathOf(name), from);
    } catch (error) {
      throw this.#describe(error, `read ${name}`);
    }
  }

  async *list(prefix: string, onSkipped?: (name: string) => void): AsyncIterable<StoredObject> {
    const names = await Array.fromAsync(this.#entries(prefix, onSkipped));
    yield* this.#objects(names.sort(), onSkipped);
  }

  scan(prefix: string): AsyncIterable<StoredObject> {
    return this.#objects(this.#entries(prefix));
  }

  async *#objects(
    names: Iterable<string> | AsyncIterable<string>,
    onSkipped?: (name: string) => void,
  ): AsyncIterable<StoredObject> {
    for await (const name of names) {
      if (name.includes('/.') || name.startsWith('.')) {
        onSkipped?.(name);
        continue;
      }
      const found = await stat(join(this.location, name)).catch(() => null);
      if (found?.isDirectory() === true) onSkipped?.(`${name}/`);
      else if (found?.isFile() !== true || !isObjectName(name)) onSkipped?.(name);
      else yield { name, sizeBytes: found.size, modifiedMs: found.mtimeMs };
    }
  }

  async remove(names: readonly string[]): Promise<void> {
    for (const name of names) {
      try {
        const path = this.#pathOf(name);
        if ((await lstat(path)).isFile()) await unlink(path);
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code === 'ENOENT') continue;
        throw this.#describe(error, `remove ${name}`);
      }
    }
  }

  close(): void {
    // No file stays open between calls.
  }

  /** Deletes the temporary files that killed writers left in the cluster folder that holds `written`. */
  async #sweep(written: string): Promise<void> {
    const [cluster, id, ...rest] = written.split('/');
    const folder = `${cluster}/${id}/`;
    if (rest.length === 0 || this.#swept.has(folder)) return;
    this.#swept.add(folder);
    const beforeMs = Date.now() - ABANDONED_MS;
    for await (const name of this.#entries(folder)) {
      if (!TEMPORARY.test(name) && !OLD_TEMPORARY.test(name)) continue;
      const path = join(this.location, name);
      const found = await lstat(path);
      if (found.isFile() && found.mtimeMs < beforeMs) await unlink(path);
    }
  }

  /**
   * Yields the names that start with `prefix`, of everything except folders. Reads only folders that can hold such
   * names. Below the folder that `prefix` names, it enters no hidden folder and follows no symbolic link.
   */
  async *#entries(prefix: string, onSkipped?: (name: string) => void): AsyncIterable<string> {
    const top = prefix.slice(0, prefix.lastIndexOf('/') + 1);
    if (top !== '') checkName(top.slice(0, -1));
    const folders = [top];
    for (let folder = folders.pop(); folder !== undefined; folder = folders.pop()) {
      try {
        const path = join(this.location, folder);
        for await (const entry of await opendir(path, { bufferSize: ENTRIES_PER_READ })) {
          const name = folder + entry.name;
          if (!name.startsWith(prefix) || entry.name === LOST_AND_FOUND) continue;
          if (!entry.isDirectory()) yield name;
          else if (!entry.name.startsWith('.')) folders.push(`${name}/`);
        }
      } catch (error) {
        const { code = '' } = error as NodeJS.ErrnoException;
        if (folder !== top && CODES[code] === 'Denied') onSkipped?.(folder);
        else if (code !== 'ENOENT') throw this.#describe(error, 'list objects');
      }
    }
  }

  #pathOf(name: string): string {
    checkName(name);
    return join(this.location, ...name.split('/'));
  }

  #describe(error: unknown, what: string): unknown {
    if (error instanceof StoreError) return error;
    // Errors from the caller's content stream are passed on unchanged.
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === undefined || !(error as object).hasOwnProperty('errno')) return error;
    const reason =
      code === 'EISDIR'
        ? 'it is a folder; end the name of a folder with "/", or name a time to restore an archived cluster'
        : message;
    const text = `cannot ${what} in ${this.location}: ${reason}`;
    return new StoreError(CODES[code] ?? 'Failed', text, { cause: error });
  }
}

/** Gives the file its final name. A hard link fails if the name exists, whereas a rename would replace the file. */
async function giveName(temporary: string, path: string): Promise<void> {
  try {
    await link(temporary, path);
  } catch (error) {
    if (!NO_LINKS.has((error as NodeJS.ErrnoException).code ?? '')) throw error;
    const taken = await stat(path).catch(() => null);
    if (taken !== null) throw new StoreError('Exists', `${path} already exists`);
    await rename(temporary, path);
  }
}

async function syncFolder(path: string): Promise<void> {
  const folder = await open(path, 'r');
  try {
    await folder.sync();
  } finally {
    await folder.close();
  }
}
