/**
 * Writes and reads the files of a folder store. The disk works on one buffer while the caller works on another. Large
 * files on a local file system bypass the page cache, which would cost more CPU time than the transfer itself.
 */
import { constants } from 'node:fs';
import { type FileHandle, open, statfs } from 'node:fs/promises';
import { cut } from './chunks.ts';
import type { ObjectSize } from './store.ts';

const BUFFER_BYTES = 1 << 20;
/** Smaller files use the page cache. */
const LARGE_BYTES = 16 << 20;
/** The page cache is synced after this many buffers, instead of all at once at the end. */
const SYNC_BUFFERS = 16;
/** ext4 and XFS. Network and FUSE file systems may be slow with direct I/O, or refuse a second descriptor. */
const LOCAL_TYPES: ReadonlySet<number> = new Set([0xef53, 0x58465342]);
const WASM_PAGE_BYTES = 65_536;

/** A descriptor and two buffers that suit it. */
interface Channel {
  readonly file: FileHandle;
  readonly buffers: readonly Buffer[];
}

/** The modes of a member's files. The group has access, because the pods that share a volume can have different users. */
const FILE_MODE = 0o660;
export const FOLDER_MODE = 0o770;

/** Creates the file and makes its content durable. */
export async function writeWhole(
  path: string,
  size: ObjectSize,
  content: AsyncIterable<Uint8Array>,
): Promise<void> {
  const file = await open(path, 'wx', FILE_MODE);
  const expectedBytes = typeof size === 'number' ? size : Infinity;
  const direct = await openDirect(path, constants.O_WRONLY, expectedBytes);
  const { file: bulk, buffers } = direct ?? buffered(file, expectedBytes);
  let writing = Promise.resolve();
  try {
    let count = 0;
    const nextBuffer = (): Promise<Buffer> => Promise.resolve(buffers[count % 2]);
    for await (const piece of cut(content, size, BUFFER_BYTES, nextBuffer)) {
      await writing;
      if (direct === null && count > 0 && count % SYNC_BUFFERS === 0) await file.datasync();
      // Direct I/O cannot write the incomplete last piece.
      writing = writePiece(
        piece.length === BUFFER_BYTES ? bulk : file,
        piece,
        count * BUFFER_BYTES,
      );
      // Prevent an unhandled rejection before the write is awaited.
      writing.catch(() => undefined);
      count += 1;
    }
    await writing;
    await file.sync();
  } finally {
    await writing.catch(() => undefined);
    await Promise.all([direct?.file.close(), file.close()]);
  }
}

async function writePiece(file: FileHandle, piece: Uint8Array, position: number): Promise<void> {
  for (let at = 0; at < piece.length;) {
    at += (await file.write(piece, at, piece.length - at, position + at)).bytesWritten;
  }
}

/** Yields the file's bytes from offset `from`. The next chunk may overwrite the previous one. */
export async function* readFrom(path: string, from: number): AsyncIterable<Uint8Array> {
  const plain = await open(path, 'r');
  let direct: Channel | null = null;
  let reading: Promise<Uint8Array> | null = null;
  try {
    const { size } = await plain.stat();
    if (from % BUFFER_BYTES === 0) direct = await openDirect(path, constants.O_RDONLY, size - from);
    const { file, buffers } = direct ?? buffered(plain, size - from);
    let count = 0;
    const read = async (position: number): Promise<Uint8Array> => {
      const buffer = buffers[count++ % 2];
      return buffer.subarray(0, (await file.read(buffer, 0, buffer.length, position)).bytesRead);
    };
    reading = read(from);
    for (let at = from; reading !== null;) {
      const chunk: Uint8Array = await reading;
      at += chunk.length;
      reading = chunk.length > 0 && at < size ? read(at) : null;
      reading?.catch(() => undefined);
      if (chunk.length > 0) yield chunk;
    }
  } finally {
    await reading?.catch(() => undefined);
    await Promise.all([direct?.file.close(), plain.close()]);
  }
}

/** Small buffers keep the cost of many small files low. */
function buffered(file: FileHandle, sizeBytes: number): Channel {
  const bytes = Math.max(1, Math.min(sizeBytes, BUFFER_BYTES));
  const first = Buffer.allocUnsafeSlow(bytes);
  return { file, buffers: [first, sizeBytes > bytes ? Buffer.allocUnsafeSlow(bytes) : first] };
}

/** Returns null if the file is small, or if the system, the file system or an address space limit rules it out. */
async function openDirect(path: string, flags: number, sizeBytes: number): Promise<Channel | null> {
  if (sizeBytes < LARGE_BYTES || process.platform !== 'linux') return null;
  try {
    if (!LOCAL_TYPES.has((await statfs(path)).type)) return null;
    // Direct I/O needs aligned memory, which ordinary buffers are not.
    const pages = (2 * BUFFER_BYTES) / WASM_PAGE_BYTES;
    const { buffer } = new WebAssembly.Memory({ initial: pages, maximum: pages, shared: false });
    const buffers = [0, BUFFER_BYTES].map((start) => Buffer.from(buffer, start, BUFFER_BYTES));
    return { file: await open(path, flags | constants.O_DIRECT), buffers };
  } catch {
    return null;
  }
}
