/**
 * Keeps two processes from running the same clusters. A process that stores objects needs the whole data folder;
 * processes that run only manifests can share a folder if their clusters differ. As for a member's data directory, a
 * lock is an open SQLite transaction, which the kernel releases however the process exits.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { DatabaseSync } from 'node:sqlite';
import { sharedFiles } from './files.ts';

const SQLITE_BUSY = 5;
const EXCLUSIVE = 'PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE';
const SHARED = 'BEGIN; SELECT * FROM sqlite_schema';

type Lock = readonly [file: string, statement: string];

export class FolderLockedError extends Error {
  override readonly name = 'FolderLockedError';
  readonly code = 'FOLDER_LOCKED';

  constructor(directory: string) {
    super(
      `${directory} is in use by another "holdfast local": stop it, or choose another --data folder`,
    );
  }
}

/** Resolves to a function that releases the lock. Rejects with {@link FolderLockedError}. */
export function lockFolder(directory: string): Promise<() => void> {
  return take(directory, [['folder', EXCLUSIVE]]);
}

/** Like {@link lockFolder}, for some clusters of the folder. */
export function lockClusters(directory: string, names: readonly string[]): Promise<() => void> {
  const clusters = names.map((name): Lock => [`cluster-${name}`, EXCLUSIVE]);
  return take(directory, [['folder', SHARED], ...clusters]);
}

async function take(directory: string, locks: readonly Lock[]): Promise<() => void> {
  // Loaded on demand, because some versions of Node print a warning for this module.
  const sqlite = await import('node:sqlite');
  const folder = sharedFiles(directory).locks;
  mkdirSync(folder, { recursive: true });
  const held: DatabaseSync[] = [];
  const release = (): void => {
    for (const database of held.splice(0)) database.close();
  };
  try {
    for (const [file, statement] of locks) {
      const database = new sqlite.DatabaseSync(join(folder, file), { timeout: 0 });
      held.push(database);
      database.exec(statement);
    }
  } catch (error) {
    release();
    const { errcode } = error as { errcode?: number };
    throw errcode === SQLITE_BUSY ? new FolderLockedError(directory) : error;
  }
  return release;
}
