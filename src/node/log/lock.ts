/**
 * Locks a directory so that only one process can use it.
 *
 * Node has no flock, but its built-in SQLite takes kernel record locks (fcntl) on a database file. An open transaction
 * on an empty database is therefore a lock that
 * - the kernel releases however the process exits, so there are no stale locks or reused PIDs;
 * - works between containers on one machine, which have separate PID namespaces;
 * - works between machines on file systems with shared locks (NFS v4).
 * It does not work between machines on other file systems. There, the volume must be attached to one machine at a time
 * (ReadWriteOnce).
 *
 * The `…-holder` file next to the lock names the holder for error messages. No logic depends on it.
 */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { DirectoryLockedError, LockUnavailableError } from './errors.ts';

const SQLITE_BUSY = 5;
/** SQLITE_CORRUPT and SQLITE_NOTADB: the lock was free, but the file, which should be empty, contains garbage. */
const SQLITE_DAMAGE: ReadonlySet<number | undefined> = new Set([11, 26]);

/**
 * Locks the existing directory that contains `file`, and returns a function that releases the lock. Throws
 * {@link DirectoryLockedError} immediately if the lock is held, even by this process. Throws
 * {@link LockUnavailableError} if the file system does not support locks.
 */
export function takeLock(file: string): () => void {
  const directory = path.dirname(file);
  const holderFile = `${file}-holder`;
  let database: DatabaseSync | null = null;
  try {
    database = new DatabaseSync(file, { timeout: 0 });
    // A journal file would need disk space. Node runs SQLite in defensive mode, which ignores the journal mode OFF.
    database.exec('PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE');
  } catch (error) {
    database?.close();
    const { errcode } = error as { errcode?: number };
    if (errcode === SQLITE_BUSY) throw new DirectoryLockedError(directory, holderOf(holderFile));
    if (SQLITE_DAMAGE.has(errcode) && fs.statSync(file).size > 0) {
      fs.truncateSync(file);
      return takeLock(file);
    }
    throw new LockUnavailableError(directory, error);
  }
  const held = database;
  try {
    fs.writeFileSync(holderFile, `pid ${process.pid} on ${os.hostname()}`);
  } catch {
    // A full disk must not prevent the log from opening. The lock is held without recording the holder.
  }
  return () => held.close();
}

function holderOf(file: string): string {
  try {
    return fs.readFileSync(file, 'utf8') || 'unknown';
  } catch {
    return 'unknown';
  }
}
