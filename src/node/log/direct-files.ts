/**
 * Implements the log's files with direct I/O and the native module's writer thread. An append goes from the buffer in
 * which its batch was encoded to the disk, without the page cache and without Node's thread pool.
 *
 * Invariant: from its first append until it is closed, a file is also read directly, so that no cached page can be
 * older than the disk. A file from an earlier start is read through the page cache, which reads ahead for recovery.
 */
import fs from 'node:fs';
import { promisify } from 'node:util';
import { systemError } from '#node/io/native/binding.ts';
import type { NativeModule } from '#node/io/native/module.ts';
import { FILE_MODE, type Files, nodeFiles } from './files.ts';
import { alignUp, BATCH_ALIGNMENT } from './format.ts';

const MEMORY_ALIGNMENT = 4096;
/** The largest direct read. */
const READ_BYTES = 1 << 20;
const { O_CREAT, O_DIRECT, O_RDONLY, O_RDWR, O_TRUNC } = fs.constants;
const openAsync = promisify(fs.open);
const readAsync = promisify(fs.read);

interface PendingAppend {
  bytes: Uint8Array | null;
  length: number;
  done: (error: Error | null) => void;
}

export class DirectFiles {
  readonly #module: NativeModule;
  readonly #direct = new Set<number>();
  /** An aligned buffer that no read is using. */
  #spare: Uint8Array | null = null;
  /** The append in progress. The reference to its bytes keeps them allocated. */
  readonly #pending: PendingAppend = { bytes: null, length: 0, done: () => undefined };

  private constructor(module: NativeModule) {
    this.#module = module;
  }

  /**
   * Returns the files for the volume of `existingFile`, which must not be empty. Returns an error if the volume has no
   * direct I/O or has sectors above 512 bytes, which are too large for the log's format.
   */
  static probe(module: NativeModule, existingFile: string): Files | Error {
    const direct = new DirectFiles(module);
    try {
      const file = fs.openSync(existingFile, O_RDONLY | O_DIRECT);
      try {
        fs.readSync(file, direct.#allocate(BATCH_ALIGNMENT), 0, BATCH_ALIGNMENT, 0);
      } finally {
        fs.closeSync(file);
      }
    } catch (error) {
      return error as Error;
    }
    const status = module.binding.startWriter();
    return status < 0 ? systemError(status, 'pthread_create') : direct.#files();
  }

  #files(): Files {
    return {
      ...nodeFiles,
      isDirect: true,
      allocate: (length) => this.#allocate(length),
      openUncached: (path) => fs.openSync(path, O_RDONLY | O_DIRECT),
      close: (file) => {
        this.#direct.delete(file);
        nodeFiles.close(file);
      },
      read: (file, into, start, length, position) =>
        this.#direct.has(file)
          ? this.#read(file, into.subarray(start, start + length), position)
          : nodeFiles.read(file, into, start, length, position),
      // A read that waits in the thread pool must be aligned, because its file can become direct meanwhile.
      readAsync: (file, into, length, position) =>
        this.#readAsync(file, into.subarray(0, length), position),
      append: (file, bytes, length, position, done) =>
        this.#append(file, bytes, length, position, done),
      createAsync: (path) => openAsync(path, O_RDWR | O_CREAT | O_TRUNC | O_DIRECT, FILE_MODE),
    };
  }

  #allocate(length: number): Uint8Array {
    const whole = new Uint8Array(length + MEMORY_ALIGNMENT);
    const start = MEMORY_ALIGNMENT - this.#module.binding.misalignment(whole, MEMORY_ALIGNMENT);
    return whole.subarray(start, start + length);
  }

  #append(
    file: number,
    bytes: Uint8Array,
    length: number,
    position: number,
    done: (error: Error | null) => void,
  ): void {
    const module = this.#module;
    let status = this.#direct.has(file) ? 0 : module.binding.makeDirect(file);
    if (status === 0) this.#direct.add(file);
    if (status === 0 && module.onWritten !== null) {
      // Another log of this process is using the writer thread.
      nodeFiles.append(file, bytes, length, position, done);
      return;
    }
    if (status === 0) status = module.binding.writeFile(file, bytes, length, position);
    if (status !== 0) {
      setImmediate(done, systemError(status, 'write'));
      return;
    }
    this.#pending.bytes = bytes;
    this.#pending.length = length;
    this.#pending.done = done;
    module.onWritten = this.#written;
  }

  readonly #written = (result: number): void => {
    const { length, done } = this.#pending;
    this.#pending.bytes = null;
    if (result === length) done(null);
    else if (result < 0) done(systemError(result, 'write'));
    else done(shortWrite(result, length));
  };

  #read(file: number, into: Uint8Array, position: number): number {
    const buffer = this.#takeBuffer();
    const read = new AlignedRead(buffer, into, position);
    while (!read.isDone) read.took(fs.readSync(file, buffer, 0, read.length, read.position));
    this.#spare = buffer;
    return read.count;
  }

  async #readAsync(file: number, into: Uint8Array, position: number): Promise<number> {
    const isAligned =
      into.length % BATCH_ALIGNMENT === 0 &&
      position % BATCH_ALIGNMENT === 0 &&
      this.#module.binding.misalignment(into, MEMORY_ALIGNMENT) === 0;
    if (isAligned) return await readSectors(file, into, position);
    const buffer = this.#takeBuffer();
    const read = new AlignedRead(buffer, into, position);
    while (!read.isDone) {
      read.took((await readAsync(file, buffer, 0, read.length, read.position)).bytesRead);
    }
    this.#spare = buffer;
    return read.count;
  }

  #takeBuffer(): Uint8Array {
    const buffer = this.#spare ?? this.#allocate(READ_BYTES);
    this.#spare = null;
    return buffer;
  }
}

/** Reads without a copy. A result that ends within a sector has reached the end of the file. */
async function readSectors(file: number, into: Uint8Array, position: number): Promise<number> {
  let count = 0;
  while (count < into.length && count % BATCH_ALIGNMENT === 0) {
    const { bytesRead } = await readAsync(file, into, count, into.length - count, position + count);
    if (bytesRead === 0) break;
    count += bytesRead;
  }
  return count;
}

/** Fills an array from any file position with a series of reads of whole sectors into an aligned buffer. */
class AlignedRead {
  /** The bytes copied so far. */
  count = 0;
  isDone: boolean;
  readonly #buffer: Uint8Array;
  readonly #into: Uint8Array;
  readonly #from: number;

  constructor(buffer: Uint8Array, into: Uint8Array, from: number) {
    this.#buffer = buffer;
    this.#into = into;
    this.#from = from;
    this.isDone = into.length === 0;
  }

  /** The file position of the next read. */
  get position(): number {
    return this.#from + this.count - this.#skippedBytes;
  }

  /** The length of the next read. */
  get length(): number {
    const wanted = this.#skippedBytes + this.#into.length - this.count;
    return Math.min(this.#buffer.length, alignUp(wanted, BATCH_ALIGNMENT));
  }

  /** Copies the result of the next read. */
  took(readBytes: number): void {
    const start = this.#skippedBytes;
    const useful = Math.max(0, Math.min(readBytes - start, this.#into.length - this.count));
    this.#into.set(this.#buffer.subarray(start, start + useful), this.count);
    this.count += useful;
    this.isDone = useful === 0 || this.count === this.#into.length;
  }

  get #skippedBytes(): number {
    return (this.#from + this.count) % BATCH_ALIGNMENT;
  }
}

function shortWrite(count: number, length: number): Error {
  const message = `the disk accepted only ${count} of ${length} bytes of a log write`;
  return Object.assign(new Error(message), { code: 'EIO' });
}
