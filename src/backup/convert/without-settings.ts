/**
 * Removes the settings (users, password hashes and parameters) from a snapshot file as it streams into a backup. The
 * result is an ordinary snapshot file with the same records and digest.
 *
 * The settings are in the file's first block, the head. The head's checksum seeds the checksums of all other blocks
 * (rule S2 in src/storage/snapshot/FORMAT.md), so every block gets a new checksum although only the head's content
 * changes.
 */
import { ByteWriter } from '#base/bytes.ts';
import { BlockReader } from '#storage/snapshot/block-reader.ts';
import { BlockWriter } from '#storage/snapshot/block-writer.ts';
import {
  BLOCK_DATA,
  BLOCK_HEAD,
  BLOCK_TRAILER,
  decodeHead,
  encodeHead,
  MAGIC,
  PREAMBLE_BYTES,
  SnapshotCorruptError,
} from '#storage/snapshot/format.ts';

export interface SizedFile {
  readonly sizeBytes: number;
  /** The next chunk may overwrite the previous one. */
  readonly bytes: AsyncIterable<Uint8Array>;
}

/**
 * Reads the file up to the end of its head, which determines the new size. A damaged file causes a
 * {@link SnapshotCorruptError}, either here or while the result is read.
 */
export async function withoutSettings(file: SizedFile): Promise<SizedFile> {
  const filter = new SettingsFilter();
  async function* filtered(): AsyncGenerator<Uint8Array, void> {
    for await (const piece of file.bytes) {
      const output = filter.push(piece);
      if (output.length > 0) yield output;
    }
    filter.end();
  }
  const rest = filtered();
  const first = await rest.next();
  async function* bytes(): AsyncGenerator<Uint8Array> {
    if (first.done !== true) yield first.value;
    yield* rest;
  }
  return { sizeBytes: file.sizeBytes - filter.removedBytes, bytes: bytes() };
}

class SettingsFilter {
  /** Known once the filter has produced output. */
  removedBytes = 0;
  readonly #reader = new BlockReader();
  readonly #writer = new BlockWriter((bytes) => this.#output.raw(bytes), BLOCK_DATA);
  readonly #output = new ByteWriter(0);
  #offset = 0;
  #isComplete = false;

  /** Returns the blocks that `piece` completes. They are valid until the next call. */
  push(piece: Uint8Array): Uint8Array {
    this.#output.length = 0;
    for (let at = 0; at < piece.length;) {
      if (this.#isComplete)
        throw new SnapshotCorruptError(this.#offset + at, 'unexpected data after the trailer');
      at = this.#reader.take(piece, at);
      if (this.#reader.complete) this.#copyBlock();
    }
    this.#offset += piece.length;
    return this.#output.written;
  }

  end(): void {
    if (!this.#isComplete) throw new SnapshotCorruptError(this.#offset, 'unexpected end of file');
  }

  #copyBlock(): void {
    const { kind, view, start, end } = this.#reader;
    if (kind === BLOCK_HEAD) {
      this.#copyHead();
      return;
    }
    this.#writer.setKind(kind);
    this.#writer.view(view, start, end);
    this.#writer.flush();
    this.#isComplete = kind === BLOCK_TRAILER;
  }

  #copyHead(): void {
    const { bytes, start, end, version, offset } = this.#reader;
    const head = decodeHead(bytes.subarray(start, end), version);
    if (typeof head === 'string') throw new SnapshotCorruptError(offset, head);
    const payload = encodeHead({ ...head, settings: new Uint8Array(0) });
    this.removedBytes = end - start - payload.length;
    const preamble = new Uint8Array(PREAMBLE_BYTES);
    preamble.set(MAGIC);
    new DataView(preamble.buffer).setUint32(MAGIC.length, version, true);
    this.#output.raw(preamble);
    this.#writer.head(payload, BLOCK_HEAD);
  }
}
