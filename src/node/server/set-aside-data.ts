/**
 * Deletes the data that earlier members of this volume have set aside (`#node/log/identity.ts`), once the current member
 * needs the space. A rebuilt member grows to the size of its predecessor, and a volume need not hold both.
 *
 * Invariant: the data stays while the shard has no majority, unless the member could not even open its log.
 */
import { readdirSync, rmSync, statSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Logger } from 'pino';
import { SET_ASIDE_PREFIX } from '#node/log/identity.ts';

/** The free space that the member keeps for its rebuild, as a multiple of the data that is set aside. */
const NEEDED_COPIES = 2;
const REMOVAL = { recursive: true, force: true };
const FAILURE = 'cannot free the space of a removed member';

interface Folder {
  readonly path: string;
  readonly sizeBytes: number;
  readonly changedMs: number;
}

export class SetAsideData {
  readonly #logger: Logger;
  /** Oldest first. */
  #folders: Folder[] = [];
  #isDeleting = false;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Finds the folders, and deletes them as far as the volume has less than `minFreeBytes`. */
  open(dataDir: string, freeBytes: number, minFreeBytes: number): void {
    try {
      const names = readdirSync(dataDir).filter((name) => name.startsWith(SET_ASIDE_PREFIX));
      const folders = names.map((name) => measure(join(dataDir, name)));
      this.#folders = folders.sort((a, b) => a.changedMs - b.changedMs);
      for (let bytes = freeBytes; bytes < minFreeBytes && !this.isEmpty;) {
        const { path, sizeBytes } = this.#takeOldest();
        rmSync(path, REMOVAL);
        bytes += sizeBytes;
      }
    } catch (error) {
      this.#logger.error({ error: String(error) }, FAILURE);
    }
  }

  get isEmpty(): boolean {
    return this.#folders.length === 0;
  }

  /**
   * Deletes the oldest folder if the space is short. Call it regularly while the shard has a majority. Never rejects.
   * @param spareBytes the free space beyond the member's reserve and its next snapshot.
   */
  async check(spareBytes: number): Promise<void> {
    const sizeBytes = Math.max(0, ...this.#folders.map((folder) => folder.sizeBytes));
    if (this.isEmpty || this.#isDeleting || spareBytes >= NEEDED_COPIES * sizeBytes) return;
    this.#isDeleting = true;
    await rm(this.#takeOldest().path, REMOVAL).catch((error: unknown) =>
      this.#logger.error({ error: String(error) }, FAILURE),
    );
    this.#isDeleting = false;
  }

  #takeOldest(): Folder {
    const [folder] = this.#folders.splice(0, 1);
    const { path, sizeBytes } = folder;
    this.#logger.warn({ path, sizeBytes }, 'deleting the data of a removed member to free space');
    return folder;
  }
}

function measure(path: string): Folder {
  const names = readdirSync(path, { recursive: true, encoding: 'utf8' });
  const sizeBytes = names.reduce((sum, name) => sum + statSync(join(path, name)).blocks * 512, 0);
  return { path, sizeBytes, changedMs: statSync(path).mtimeMs };
}
