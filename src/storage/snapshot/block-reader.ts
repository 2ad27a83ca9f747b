/**
 * Assembles the blocks of a snapshot file from input of any size, and accepts only blocks that are complete, have a
 * valid checksum and are in the right position.
 *
 * Invariant: the buffer grows only with the bytes received, never because of a length field alone.
 */
import { invariant } from '#base/invariant.ts';
import { xxh32 } from './checksum.ts';
import {
  BLOCK_DATA,
  BLOCK_HEAD,
  BLOCK_HEADER_BYTES,
  BLOCK_TRAILER,
  checksumSeed,
  FORMAT_VERSION,
  MAGIC,
  MAY_BE_SKIPPED,
  MAX_HEAD_BYTES,
  MAX_PAYLOAD_BYTES,
  PREAMBLE_BYTES,
  readVersion,
  SnapshotCorruptError,
  TRAILER_BYTES,
} from './format.ts';

export class BlockReader {
  /** Whether a block is ready. Its `kind` and its payload, bytes[start, end), are valid until the next `take`. */
  complete = false;
  kind = 0;
  bytes = new Uint8Array(BLOCK_HEADER_BYTES + MAX_PAYLOAD_BYTES);
  view = new DataView(this.bytes.buffer);
  readonly start = BLOCK_HEADER_BYTES;
  end = 0;
  /** The file's format version. */
  version = 0;
  /** The file offset of bytes[0]. */
  offset = 0;
  #stage: 'preamble' | 'header' | 'payload' = 'preamble';
  #have = 0;
  #need = PREAMBLE_BYTES;
  #ordinal = 0;
  #salt = 0;

  /**
   * Consumes bytes from `at` until a block is complete or the input ends. Returns the offset after the consumed bytes.
   */
  take(source: Uint8Array, at: number): number {
    if (this.complete) {
      invariant(this.kind !== BLOCK_TRAILER, 'no bytes may be read after the trailer');
      this.#next();
    }
    let from = at;
    while (from < source.length && !this.complete) {
      const count = Math.min(this.#need - this.#have, source.length - from);
      this.#reserve(this.#have + count);
      this.bytes.set(source.subarray(from, from + count), this.#have);
      this.#have += count;
      from += count;
      if (this.#have === this.#need) this.#advance();
    }
    return from;
  }

  #next(): void {
    this.offset += this.#have;
    this.#have = 0;
    this.#need = BLOCK_HEADER_BYTES;
    this.#stage = 'header';
    this.complete = false;
  }

  #advance(): void {
    if (this.#stage === 'preamble') {
      this.#checkPreamble();
      this.#next();
    } else if (this.#stage === 'header') {
      this.#checkHeader();
    } else {
      this.#checkPayload();
    }
  }

  #checkPreamble(): void {
    if (MAGIC.some((byte, i) => this.bytes[i] !== byte))
      this.#corrupt('not a Holdfast snapshot file');
    this.version = readVersion(this.bytes);
    if (this.version < 1 || this.version > FORMAT_VERSION) {
      this.#corrupt(
        `unsupported format version ${this.version}; this release reads versions 1 to ${FORMAT_VERSION}`,
      );
    }
  }

  #checkHeader(): void {
    const length = this.view.getUint32(0, true);
    const kind = this.view.getUint32(8, true);
    const isHead = this.#ordinal === 0;
    if (isHead ? kind !== BLOCK_HEAD : !this.#mayFollow(kind)) {
      this.#corrupt(`unexpected block of kind ${kind}`);
    }
    if (length < 1 || length > (isHead ? MAX_HEAD_BYTES : MAX_PAYLOAD_BYTES)) {
      this.#corrupt('invalid block length');
    }
    if (kind === BLOCK_TRAILER && length !== TRAILER_BYTES) this.#corrupt('invalid trailer length');
    this.kind = kind;
    this.#need = BLOCK_HEADER_BYTES + length;
    this.#stage = 'payload';
  }

  /** Whether a block of this kind is allowed after the head. */
  #mayFollow(kind: number): boolean {
    if (kind === BLOCK_DATA || kind === BLOCK_TRAILER) return true;
    return this.version > 1 && kind > MAY_BE_SKIPPED && kind < 2 * MAY_BE_SKIPPED;
  }

  #checkPayload(): void {
    const length = this.#have - BLOCK_HEADER_BYTES;
    const seed = checksumSeed(this.#salt, this.#ordinal, length);
    const sum = this.view.getUint32(4, true);
    if (xxh32(this.view, 8, this.#have, seed) !== sum) this.#corrupt('block checksum mismatch');
    if (this.#ordinal === 0) this.#salt = sum;
    this.#ordinal++;
    this.end = this.#have;
    this.complete = true;
  }

  #reserve(count: number): void {
    if (count <= this.bytes.length) return;
    const grown = new Uint8Array(Math.min(count * 2, BLOCK_HEADER_BYTES + MAX_HEAD_BYTES));
    grown.set(this.bytes.subarray(0, this.#have));
    this.bytes = grown;
    this.view = new DataView(grown.buffer);
  }

  #corrupt(what: string): never {
    throw new SnapshotCorruptError(this.offset, what);
  }
}
