/**
 * Splits zstd data into its frames (RFC 8878). `pzstd` and concatenated files have several frames, and Node's
 * decompressor stops after the first.
 */
import type { ChunkReader } from '#backup/job/chunk-reader.ts';

const FRAME_MAGIC = 0xfd2fb528;
/** The low four bits of this magic number can have any value. */
const SKIPPABLE_MAGIC = 0x184d2a50;
/** The magic number and the next four bytes. No frame is shorter. */
const START_BYTES = 8;
const BLOCK_HEADER_BYTES = 3;
const RLE_BLOCK = 1;

/** Yields each data frame. The caller must read a frame completely before it requests the next. */
export async function* zstdFrames(input: ChunkReader): AsyncGenerator<AsyncIterable<Uint8Array>> {
  for (;;) {
    const start = await input.peek(START_BYTES);
    const magic = start.length === START_BYTES ? start.readUInt32LE(0) : 0;
    if (magic === FRAME_MAGIC) {
      yield frame(input, start[4]);
    } else if (magic >>> 4 === SKIPPABLE_MAGIC >>> 4) {
      for await (const _ of input.take(START_BYTES + start.readUInt32LE(4)));
    } else {
      // The RDB reader reports a truncated file if this is not the end of the data.
      return;
    }
  }
}

/** @param descriptor the first byte of the frame header, whose bits give the sizes of the optional fields. */
async function* frame(input: ChunkReader, descriptor: number): AsyncGenerator<Uint8Array> {
  const isSingleSegment = (descriptor & 0x20) !== 0;
  const windowBytes = isSingleSegment ? 0 : 1;
  const dictionaryBytes = [0, 1, 2, 4][descriptor & 3];
  const contentSizeBytes = [1 - windowBytes, 2, 4, 8][descriptor >>> 6];
  const checksumBytes = (descriptor & 4) === 0 ? 0 : 4;
  yield* input.take(5 + windowBytes + dictionaryBytes + contentSizeBytes);
  for (let isLast = false; !isLast;) {
    const bytes = await input.peek(BLOCK_HEADER_BYTES);
    if (bytes.length < BLOCK_HEADER_BYTES) return;
    const header = bytes.readUIntLE(0, BLOCK_HEADER_BYTES);
    isLast = (header & 1) !== 0;
    const contentBytes = ((header >>> 1) & 3) === RLE_BLOCK ? 1 : header >>> 3;
    yield* input.take(BLOCK_HEADER_BYTES + contentBytes + (isLast ? checksumBytes : 0));
  }
}
