/**
 * Reads an RDB file that may be compressed. The content determines the format, not the name. gzip and zstd are
 * decompressed as a stream. Other compressed files and archives are refused with the command that unpacks them.
 */
import { pipeline, Readable, type Transform } from 'node:stream';
import { constants, createGunzip, createZstdDecompress } from 'node:zlib';
import { RDB_HEADER } from '#backup/convert/rdb/signatures.ts';
import { type Store, StoreError } from '#backup/store/store.ts';
import { ChunkReader } from '#backup/job/chunk-reader.ts';
import { BackupJobError } from '#backup/job/errors.ts';
import { zstdFrames } from './zstd-frames.ts';

/** Includes the magic number of a tar header. */
const START_BYTES = 512;
const TAR_MAGIC_AT = 257;
const CHUNK_BYTES = 256 * 1024;
/** A file can be compressed twice by accident, for example by a backup script and again by an upload tool. */
const MAX_LAYERS = 3;
/** The window of `zstd --long=31`. */
const MAX_WINDOW_LOG = 31;

interface Format {
  readonly name: string;
  /** The possible first bytes, one character for each byte. */
  readonly magic: readonly string[];
  /** The command that unpacks a file, without the file's name. */
  readonly command: string;
  readonly decompress?: (input: ChunkReader) => AsyncIterable<Uint8Array>;
}

const TAR: Format = { name: 'a tar archive', magic: [], command: 'tar -xf' };
const FORMATS: readonly Format[] = [
  { name: 'a gzip file', magic: ['\x1f\x8b'], command: 'gzip -dk', decompress: gunzip },
  {
    name: 'a zstd file',
    // pzstd starts with a skippable frame.
    magic: ['\x28\xb5\x2f\xfd', '\x50\x2a\x4d\x18'],
    command: 'zstd -d',
    decompress: unzstd,
  },
  { name: 'a bzip2 file', magic: ['BZh'], command: 'bzip2 -dk' },
  { name: 'an xz file', magic: ['\xfd7zXZ\0'], command: 'xz -dk' },
  { name: 'an lzma file', magic: ['\x5d\0\0'], command: 'xz --format=lzma -dk' },
  { name: 'an lz4 file', magic: ['\x04\x22\x4d\x18', '\x02\x21\x4c\x18'], command: 'lz4 -d' },
  { name: 'an lzop file', magic: ['\x89LZO'], command: 'lzop -d' },
  { name: 'an lzip file', magic: ['LZIP'], command: 'lzip -dk' },
  { name: 'a Snappy file', magic: ['\xff\x06\0\0sNaPpY'], command: 'snzip -dk' },
  { name: 'a compress (.Z) file', magic: ['\x1f\x9d'], command: 'uncompress' },
  { name: 'a zip archive', magic: ['PK\x03\x04'], command: 'unzip' },
  { name: 'a 7z archive', magic: ['7z\xbc\xaf\x27\x1c'], command: '7z x' },
  { name: 'a RAR archive', magic: ['Rar!\x1a\x07'], command: 'unrar x' },
  { name: 'a base64 file', magic: ['UkVESVMw', 'VkFMS0VZ'], command: 'base64 -d' },
];

/** Whether a file that starts with these bytes is compressed or an archive. */
export function isPacked(start: string): boolean {
  return formatOf(start) !== undefined;
}

/** Yields the decompressed content of an object. Rejects with the store's errors, `Damaged` and `UnsupportedSource`. */
export function readUnpacked(store: Store, name: string): AsyncIterable<Uint8Array> {
  return unpack(store.read(name), name, store.location, MAX_LAYERS);
}

async function* unpack(
  content: AsyncIterable<Uint8Array>,
  name: string,
  location: string,
  layersLeft: number,
): AsyncGenerator<Uint8Array> {
  const input = new ChunkReader(content);
  try {
    const format = formatOf((await input.peek(START_BYTES)).toString('latin1'));
    if (format === undefined) {
      yield* input.take();
      return;
    }
    if (format.decompress === undefined || layersLeft === 0) {
      const isInner = layersLeft < MAX_LAYERS;
      // tar detects the compression by itself.
      const first = isInner && format !== TAR ? 'decompress it, then ' : '';
      throw new BackupJobError(
        'UnsupportedSource',
        `${name} in ${location} ${isInner ? 'contains' : 'is'} ${format.name}: ` +
          `${first}unpack it with "${format.command} ${name}" and restore the RDB file`,
      );
    }
    try {
      yield* unpack(format.decompress(input), name, location, layersLeft - 1);
    } catch (error) {
      if (error instanceof StoreError || error instanceof BackupJobError) throw error;
      const fault = error instanceof Error ? error.message : String(error);
      throw new BackupJobError(
        'Damaged',
        `${name} in ${location} is ${format.name} that cannot be decompressed (${fault}): ` +
          `copy it again, or unpack it with "${format.command} ${name}" and restore the RDB file`,
      );
    }
  } finally {
    await input.close();
  }
}

function formatOf(start: string): Format | undefined {
  if (start.startsWith('ustar', TAR_MAGIC_AT) && !RDB_HEADER.test(start)) return TAR;
  return FORMATS.find(({ magic }) => magic.some((bytes) => start.startsWith(bytes)));
}

function gunzip(input: ChunkReader): AsyncIterable<Uint8Array> {
  return transformed(input.take(), createGunzip({ chunkSize: CHUNK_BYTES }));
}

async function* unzstd(input: ChunkReader): AsyncGenerator<Uint8Array> {
  const params = { [constants.ZSTD_d_windowLogMax]: MAX_WINDOW_LOG };
  for await (const frame of zstdFrames(input)) {
    yield* transformed(frame, createZstdDecompress({ chunkSize: CHUNK_BYTES, params }));
  }
}

function transformed(source: AsyncIterable<Uint8Array>, by: Transform): AsyncIterable<Uint8Array> {
  // An error destroys the transform, so its reader receives the error.
  return pipeline(Readable.from(source, { objectMode: false }), by, () => undefined);
}
