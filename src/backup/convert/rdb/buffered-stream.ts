/**
 * Buffers the content of one Redis stream for export to an RDB file. RDB requires entries in ID order, but a snapshot
 * can contain them in any order.
 */
import { ByteRange } from '#base/byte-range.ts';
import { ByteWriter, compareBytes } from '#base/bytes.ts';
import { viewOf } from '#base/copy.ts';
import { PART } from '#storage/data/stream/parts.ts';
import { isPortablePart } from '#storage/rdb/encodings/portability.ts';
import { StreamWriter } from '#storage/rdb/streams/writer.ts';

const ID_BYTES = 16;

export class BufferedStream {
  /** False if some servers could crash on the stream. */
  isPortable = true;
  readonly #writer = new StreamWriter();
  readonly #entries = new ByteWriter();
  /** The start offset of each entry, followed by the end offset of the last one. */
  readonly #starts = [0];
  #isSorted = true;

  add(part: ByteRange): void {
    const { bytes, view, start, end } = part;
    if (bytes[start] !== PART.entry) {
      this.#writer.add(part);
      return;
    }
    this.isPortable &&= isPortablePart(part);
    const entries = this.#entries;
    const starts = this.#starts;
    const at = entries.length;
    entries.view(view, start, end);
    if (starts.length > 1 && this.#compare(starts[starts.length - 2], at) > 0) {
      this.#isSorted = false;
    }
    starts.push(entries.length);
  }

  /** Writes the complete stream. */
  finish(out: ByteWriter): void {
    const { bytes } = this.#entries;
    const view = viewOf(bytes);
    const starts = this.#starts;
    const order = Array.from({ length: starts.length - 1 }, (_, i) => i);
    if (!this.#isSorted) order.sort((a, b) => this.#compare(starts[a], starts[b]));
    const part = new ByteRange();
    for (const i of order) {
      part.set(bytes, view, starts[i], starts[i + 1]);
      this.#writer.add(part);
    }
    this.#writer.finish(out);
  }

  /** Compares the IDs of the entries at offsets `a` and `b`. */
  #compare(a: number, b: number): number {
    const { bytes } = this.#entries;
    return compareBytes(bytes, a + 1, a + 1 + ID_BYTES, bytes, b + 1, b + 1 + ID_BYTES);
  }
}
