/**
 * The file system interface of the log and the snapshots. `nodeFiles` is portable, and direct-files.ts has the
 * native one. Tests use a simulated disk that loses unsynced data, fills up and fails on demand.
 *
 * The log uses blocking calls while it opens and when the member replays entries. All other calls are asynchronous.
 * Failed file operations report the system error with its `code`. A created, renamed or removed directory entry is
 * durable only after `syncDirectory` on its directory.
 */
import fs from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { takeLock } from './lock.ts';

export interface DiskSpace {
  /** Bytes an unprivileged process can still write. */
  readonly freeBytes: number;
  readonly totalBytes: number;
}

export interface Files {
  /** Appends, and writes to a file from {@link createAsync}, bypass the page cache. */
  readonly isDirect?: true;
  /** The unit that the disk writes physically, and that a power cut can therefore destroy: 512 to 4,096 bytes. */
  readonly sectorBytes: number;
  /** Returns zeros. The bytes for {@link append} and {@link writeAsync} must start such an array. */
  allocate(length: number): Uint8Array;
  /** Acquires an inter-process lock on `path`. The returned function releases it. */
  lock(path: string): () => void;
  /** Durably creates the directory and its parents. Does nothing if it exists. */
  makeDirectory(path: string): void;
  /** Returns the names in the directory. */
  list(directory: string): string[];
  /** Creates an empty file, truncating any existing one, and opens it for unsynced writes. */
  create(path: string): number;
  /** Opens an existing file for reading and for {@link append}. */
  open(path: string): number;
  /** Opens an existing file for {@link readAsync} only. Reads bypass the page cache if that is possible. */
  openUncached(path: string): number;
  close(file: number): void;
  sizeBytes(file: number): number;
  /** Fills into[start, start + length) from `position`; returns the bytes read, fewer only at the end. */
  read(file: number, into: Uint8Array, start: number, length: number, position: number): number;
  /** Writes bytes[0, length); not durable before {@link sync}. */
  write(file: number, bytes: Uint8Array, length: number, position: number): void;
  sync(file: number): void;
  rename(from: string, to: string): void;
  remove(path: string): void;
  syncDirectory(path: string): void;
  space(directory: string): DiskSpace;

  /**
   * Writes bytes[0, length) to a file from {@link open}. The data is durable when `done` is called without an error.
   * `length` and `position` are multiples of 512, as for {@link writeAsync} on a file from {@link createAsync}.
   * `done` is never called synchronously. This uses a callback instead of a promise because it runs for every batch.
   */
  append(
    file: number,
    bytes: Uint8Array,
    length: number,
    position: number,
    done: (error: Error | null) => void,
  ): void;
  createAsync(path: string): Promise<number>;
  /** Closes a file from {@link openUncached}. If the file has no name left, this frees its blocks, which takes long. */
  closeAsync(file: number): Promise<void>;
  /** Fills into[0, length) from `position`; resolves to the bytes read, fewer only at the end. */
  readAsync(file: number, into: Uint8Array, length: number, position: number): Promise<number>;
  writeAsync(file: number, bytes: Uint8Array, length: number, position: number): Promise<void>;
  syncAsync(file: number): Promise<void>;
  renameAsync(from: string, to: string): Promise<void>;
  removeAsync(path: string): Promise<void>;
  syncDirectoryAsync(path: string): Promise<void>;
  spaceAsync(directory: string): Promise<DiskSpace>;
}

/**
 * On Linux, O_DSYNC makes a single write call durable. On macOS it does not reach the medium (only F_FULLFSYNC does,
 * which libuv's fsync uses), so on other systems a sync follows each write.
 */
const DSYNC = process.platform === 'linux' ? fs.constants.O_DSYNC : 0;
const { O_RDWR, O_CREAT, O_TRUNC } = fs.constants;
export const FILE_MODE = 0o660;

/** The implementation that uses the local file system. */
export const nodeFiles: Files = {
  sectorBytes: 512,
  allocate(length) {
    return new Uint8Array(length);
  },
  lock(path) {
    return takeLock(path);
  },
  makeDirectory(directory) {
    const first = fs.mkdirSync(directory, { recursive: true, mode: 0o770 });
    if (first === undefined) return;
    for (let made = path.resolve(directory); ; made = path.dirname(made)) {
      syncDirectory(path.dirname(made));
      if (made === path.resolve(first)) return;
    }
  },
  list(directory) {
    return fs.readdirSync(directory);
  },
  create(path) {
    return fs.openSync(path, O_RDWR | O_CREAT | O_TRUNC, FILE_MODE);
  },
  open(path) {
    return fs.openSync(path, O_RDWR | DSYNC);
  },
  openUncached(path) {
    return fs.openSync(path, 'r');
  },
  close(file) {
    fs.closeSync(file);
  },
  sizeBytes(file) {
    return fs.fstatSync(file).size;
  },
  read(file, into, start, length, position) {
    let done = 0;
    while (done < length) {
      const count = fs.readSync(file, into, start + done, length - done, position + done);
      if (count === 0) break;
      done += count;
    }
    return done;
  },
  write(file, bytes, length, position) {
    let done = 0;
    while (done < length) {
      done += fs.writeSync(file, bytes, done, length - done, position + done);
    }
  },
  sync(file) {
    fs.fsyncSync(file);
  },
  rename(from, to) {
    fs.renameSync(from, to);
  },
  remove(path) {
    fs.rmSync(path, { force: true });
  },
  syncDirectory,
  space(directory) {
    return spaceOf(fs.statfsSync(directory));
  },

  append(file, bytes, length, position, done) {
    write(
      file,
      bytes,
      0,
      length,
      position,
      DSYNC === 0 ? (error) => sync(file, error, done) : done,
    );
  },
  createAsync(path) {
    return new Promise((resolve, reject) => {
      fs.open(path, O_RDWR | O_CREAT | O_TRUNC, FILE_MODE, (error, file) => {
        if (error === null) resolve(file);
        else reject(error);
      });
    });
  },
  closeAsync: promisify(fs.close),
  readAsync: readAll,
  writeAsync: writeAll,
  syncAsync,
  renameAsync: fs.promises.rename,
  removeAsync(path) {
    return fs.promises.rm(path, { force: true });
  },
  async syncDirectoryAsync(path) {
    const handle = await fs.promises.open(path, 'r');
    try {
      await handle.sync();
    } finally {
      await handle.close();
    }
  },
  async spaceAsync(directory) {
    return spaceOf(await fs.promises.statfs(directory));
  },
};

function spaceOf(stats: fs.StatsFs): DiskSpace {
  return {
    freeBytes: stats.bavail * stats.bsize,
    totalBytes: stats.blocks * stats.bsize,
  };
}

function syncDirectory(directory: string): void {
  const file = fs.openSync(directory, 'r');
  try {
    fs.fsyncSync(file);
  } finally {
    fs.closeSync(file);
  }
}

function syncAsync(file: number): Promise<void> {
  return new Promise((resolve, reject) => {
    fs.fsync(file, (error) => (error === null ? resolve() : reject(error)));
  });
}

function sync(file: number, error: Error | null, done: (error: Error | null) => void): void {
  if (error === null) fs.fsync(file, done);
  else done(error);
}

async function readAll(
  file: number,
  into: Uint8Array,
  length: number,
  position: number,
): Promise<number> {
  let done = 0;
  while (done < length) {
    const count = await readSome(file, into, done, length - done, position + done);
    if (count === 0) break;
    done += count;
  }
  return done;
}

function readSome(
  file: number,
  into: Uint8Array,
  start: number,
  length: number,
  position: number,
): Promise<number> {
  return new Promise((resolve, reject) => {
    fs.read(file, into, start, length, position, (error, count) => {
      if (error === null) resolve(count);
      else reject(error);
    });
  });
}

function writeAll(
  file: number,
  bytes: Uint8Array,
  length: number,
  position: number,
): Promise<void> {
  return new Promise((resolve, reject) => {
    write(file, bytes, 0, length, position, (error) => (error ? reject(error) : resolve()));
  });
}

/** Writes bytes[start, end). A short write is continued; if an error caused it, the next call reports the error. */
function write(
  file: number,
  bytes: Uint8Array,
  start: number,
  end: number,
  position: number,
  done: (error: Error | null) => void,
): void {
  fs.write(file, bytes, start, end - start, position, (error, count) => {
    if (error !== null) done(error);
    else if (count < end - start) write(file, bytes, start + count, end, position + count, done);
    else done(null);
  });
}
