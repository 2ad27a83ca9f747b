/**
 * Encodes log entries for the change feed. Archives store these bytes unchanged, so the format is permanent.
 *
 * A frame is `[payload length u32][kind u8][index f64][term f64][payload]`, little-endian. Frames follow each other
 * without padding, so two sequences can be concatenated. A settings entry has no payload here, because its payload
 * contains password hashes.
 */
import { ByteWriter } from '#base/bytes.ts';
import type { Entry } from '#protocol/log/entry.ts';
import { xxh32 } from '#storage/snapshot/checksum.ts';
import { FeedError } from './errors.ts';
import { EFFECTS_HEADER_BYTES, KIND_EFFECTS, KIND_SETTINGS } from './payload.ts';
import type { Position } from './position.ts';

export const FRAME_HEADER_BYTES = 21;

export function writeFrame(into: ByteWriter, { index, term, kind, payload }: Entry): void {
  const length = kind === KIND_SETTINGS ? 0 : payload.length;
  into.uint32(length);
  into.uint8(kind);
  into.float64(index);
  into.float64(term);
  if (length === 0) return;
  // `raw` would put each payload into the cache of views that commands use.
  into.reserve(length);
  into.bytes.set(payload, into.length);
  into.length += length;
}

export function encodeFrames(entries: readonly Entry[]): Uint8Array {
  let sizeBytes = 0;
  for (const { payload } of entries) sizeBytes += FRAME_HEADER_BYTES + payload.length;
  const writer = new ByteWriter(sizeBytes);
  for (const entry of entries) writeFrame(writer, entry);
  return writer.written;
}

export function positionOf(entry: Entry): Position {
  const cursor = new FrameCursor(encodeFrames([entry]));
  cursor.next();
  return cursor.position();
}

/** Iterates over frames. Only {@link payload} and {@link position} allocate. */
export class FrameCursor implements Entry {
  readonly bytes: Uint8Array;
  index = 0;
  term = 0;
  kind = 0;
  /** The current frame is bytes[start, end). */
  start = 0;
  end = 0;
  readonly #view: DataView;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
    this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  }

  /**
   * Moves to the next frame. At the end, it returns false and stays on the last frame. Throws {@link FeedError} if the
   * frame is truncated or out of order.
   */
  next(): boolean {
    const view = this.#view;
    const start = this.end;
    if (start === view.byteLength) return false;
    const availableBytes = view.byteLength - start - FRAME_HEADER_BYTES;
    if (availableBytes < 0 || view.getUint32(start, true) > availableBytes) {
      throw new FeedError('FEED_DAMAGED', `the entry at byte ${start} is truncated`);
    }
    const index = view.getFloat64(start + 5, true);
    if (start > 0 && index !== this.index + 1) {
      throw new FeedError('FEED_DAMAGED', `entry ${index} follows entry ${this.index}`);
    }
    this.kind = view.getUint8(start + 4);
    this.index = index;
    this.term = view.getFloat64(start + 13, true);
    this.start = start;
    this.end = start + FRAME_HEADER_BYTES + view.getUint32(start, true);
    return true;
  }

  /** A view of {@link bytes}. */
  get payload(): Uint8Array {
    return this.bytes.subarray(this.start + FRAME_HEADER_BYTES, this.end);
  }

  /** The shard time of an effects entry, in milliseconds since the Unix epoch; 0 for other entries. */
  get timeMs(): number {
    const at = this.start + FRAME_HEADER_BYTES;
    const hasTime = this.kind === KIND_EFFECTS && this.end - at >= EFFECTS_HEADER_BYTES;
    return hasTime ? this.#view.getFloat64(at, true) : 0;
  }

  /** Computes the checksum of the current frame. */
  position(): Position {
    const { index, term } = this;
    return { index, term, checksum: xxh32(this.#view, this.start, this.end, 0) };
  }
}
