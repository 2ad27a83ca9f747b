/**
 * Packs the ops of a snapshot file into checksummed blocks, and emits each block when it is full. An op encodes a
 * record or a part of one (§3 of src/storage/snapshot/FORMAT.md). All blocks after the first reuse one buffer, so
 * memory use does not depend on the amount written.
 *
 * Invariant: after `reserve(n)`, the next n bytes fit into the current block. Each op starts with that call, so an op
 * never spans two blocks.
 */
import { copyBytes } from '#base/copy.ts';
import { invariant } from '#base/invariant.ts';
import { writeLeb } from '#base/leb.ts';
import { xxh32 } from './checksum.ts';
import { BLOCK_HEADER_BYTES, checksumSeed, MAX_PAYLOAD_BYTES } from './format.ts';

export class BlockWriter {
  /** The total payload size of all emitted blocks except the head. */
  payloadBytes = 0;
  readonly #emit: (bytes: Uint8Array) => void;
  readonly #bytes = new Uint8Array(BLOCK_HEADER_BYTES + MAX_PAYLOAD_BYTES);
  readonly #view = new DataView(this.#bytes.buffer);
  #extension: Uint8Array | null = null;
  #at = BLOCK_HEADER_BYTES;
  #kind: number;
  #ordinal = 0;
  #salt = 0;

  /** `emit` must copy the bytes that it receives. */
  constructor(emit: (bytes: Uint8Array) => void, kind: number) {
    this.#emit = emit;
    this.#kind = kind;
  }

  /** Emits the head block, which must come first. */
  head(payload: Uint8Array, kind: number): void {
    const bytes = new Uint8Array(BLOCK_HEADER_BYTES + payload.length);
    bytes.set(payload, BLOCK_HEADER_BYTES);
    const view = new DataView(bytes.buffer);
    this.#salt = this.#seal(view, bytes.length, kind);
    this.#emit(bytes);
  }

  /** Emits a block of another kind, which does not count in {@link payloadBytes}. The current block stays open. */
  extension(payload: Uint8Array, kind: number): void {
    invariant(payload.length <= MAX_PAYLOAD_BYTES, 'a payload must fit into one block');
    const bytes = (this.#extension ??= new Uint8Array(this.#bytes.length));
    const end = BLOCK_HEADER_BYTES + payload.length;
    bytes.set(payload, BLOCK_HEADER_BYTES);
    this.#seal(new DataView(bytes.buffer), end, kind);
    this.#emit(bytes.subarray(0, end));
  }

  /** Flushes the current block and sets the kind of the following blocks. */
  setKind(kind: number): void {
    this.flush();
    this.#kind = kind;
  }

  /** The bytes that are left in this block. */
  get left(): number {
    return this.#bytes.length - this.#at;
  }

  /** Where the next byte goes. */
  get at(): number {
    return this.#at;
  }

  /** Ensures that the next `count` bytes fit into one block, flushing the current block if necessary. */
  reserve(count: number): void {
    if (count <= this.left) return;
    this.flush();
    invariant(count <= this.left, 'an op must fit into one block');
  }

  uint8(value: number): void {
    this.#bytes[this.#at++] = value;
  }

  uint16(value: number): void {
    this.setUint16(this.#at, value);
    this.#at += 2;
  }

  setUint16(at: number, value: number): void {
    this.#view.setUint16(at, value, true);
  }

  uint24(value: number): void {
    this.uint16(value & 0xffff);
    this.uint8(value >>> 16);
  }

  uint53(value: number): void {
    this.#view.setUint32(this.#at, value % 2 ** 32, true);
    this.#view.setUint32(this.#at + 4, Math.floor(value / 2 ** 32), true);
    this.#at += 8;
  }

  int32(value: number): void {
    this.#view.setInt32(this.#at, value, true);
    this.#at += 4;
  }

  float64(value: number): void {
    this.#view.setFloat64(this.#at, value, true);
    this.#at += 8;
  }

  /** An integer from 0 to 2^53 - 1, as {@link ByteWriter.leb128}. */
  leb128(value: number): void {
    this.#at = writeLeb(this.#bytes, this.#at, value);
  }

  /** The bytes from `start` to `end` of a view. */
  view(source: DataView, start: number, end: number): void {
    copyBytes(this.#view, this.#at, source, start, end - start);
    this.#at += end - start;
  }

  /** Emits the current block unless it is empty. */
  flush(): void {
    if (this.#at === BLOCK_HEADER_BYTES) return;
    this.payloadBytes += this.#at - BLOCK_HEADER_BYTES;
    this.#seal(this.#view, this.#at, this.#kind);
    this.#emit(this.#bytes.subarray(0, this.#at));
    this.#at = BLOCK_HEADER_BYTES;
  }

  #seal(view: DataView, end: number, kind: number): number {
    const length = end - BLOCK_HEADER_BYTES;
    view.setUint32(0, length, true);
    view.setUint32(8, kind, true);
    const sum = xxh32(view, 8, end, checksumSeed(this.#salt, this.#ordinal++, length));
    view.setUint32(4, sum, true);
    return sum;
  }
}
